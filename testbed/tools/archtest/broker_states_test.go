package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Answers to operators ask the table in cluster/brokerstate, so that none of them can miss a state.
func TestAnswersDoNotCombineTheFlagsOfABroker(t *testing.T) {
	for _, dir := range []string{"analysis/explain", "analysis/verdict", "analysis/whatif", "analysis/balance", "analysis/usage"} {
		for _, place := range flagReads(t, dir, "") {
			t.Errorf("%s: ask BrokerState(id).May instead", place)
		}
	}
	for _, planted := range []string{"d.Broker(1).Leaving", "d.Broker(1).Stalled",
		`d.Brokers[0].Unresponsive != ""`, "slices.Contains(d.Drained, 1)",
		"d.BrokerImage().Suspected(1)", "d.BrokerState(1).Is(1) || d.BrokerState(1).Is(2)", "d.BrokerState(1).Is(1 | 2)"} {
		code := `package p; import ("slices"; "baton/analysis/snapshot"); var d snapshot.Document; var _, _ = slices.Clip(d.Only), ` + planted
		if len(flagReads(t, "none", code)) != 1 {
			t.Errorf("%s is not found", planted)
		}
	}
}

// flagReads returns the places in a package, or in planted code, that decide by the flags of a broker.
func flagReads(t *testing.T, dir, planted string) (places []string) {
	fset, info := token.NewFileSet(), &types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}}
	var files []*ast.File
	parse := func(name string, code any) {
		f, err := parser.ParseFile(fset, name, code, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	if planted != "" {
		parse("planted.go", planted)
	}
	names, _ := filepath.Glob(filepath.Join(repository, dir, "*.go"))
	for _, name := range names {
		if !strings.HasSuffix(name, "_test.go") {
			parse(name, nil)
		}
	}
	imports, err := compiledImports()
	if err == nil {
		_, err = (&types.Config{Importer: imports}).Check(dir, fset, files, info)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		var written ast.Node
		for n := range ast.Preorder(f) {
			if assignment, ok := n.(*ast.AssignStmt); ok {
				written = assignment.Lhs[0]
			}
			if n != written && readsFlag(info, n) {
				places = append(places, fset.Position(n.Pos()).String())
			}
		}
	}
	return places
}

func readsFlag(info *types.Info, n ast.Node) bool {
	selects := func(n ast.Node, of string, names ...string) bool {
		e, _ := n.(*ast.SelectorExpr)
		s := info.Selections[e]
		return s != nil && strings.HasSuffix(s.Recv().String(), of) && slices.Contains(names, e.Sel.Name)
	}
	describes := func(e ast.Expr) bool {
		return slices.ContainsFunc(slices.Collect(ast.Preorder(e)), func(n ast.Node) bool { return selects(n, "brokerstate.State", "Is") })
	}
	switch n := n.(type) {
	case *ast.BinaryExpr:
		return selects(n.X, "snapshot.Broker", "Unresponsive") || describes(n.X) && describes(n.Y)
	case *ast.CallExpr:
		if selects(n.Fun, "brokerstate.State", "Is") {
			_, several := n.Args[0].(*ast.BinaryExpr)
			return several
		}
		return types.ExprString(n.Fun) == "slices.Contains" && selects(n.Args[0], "snapshot.Document", "Drained", "Forgotten", "Unreadable")
	}
	return selects(n, "snapshot.Broker", "Leaving", "Suspected", "Stalled", "Demoted", "Crashing") ||
		selects(n, "cluster.Image", "Drained", "Suspected", "ShuttingDown", "Forgotten", "BeingEmptied")
}
