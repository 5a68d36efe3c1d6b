// Command deadcode lists the functions of the product that the program baton never calls, and fails if there are any. Tests of such a
// function prove nothing about Baton. Delete it, or move it into a file or a package for tests.
//
// It follows the calls from main. The command deadcode of x/tools also counts each exported method that reflection could call, which are
// most of them.
package main

import (
	"errors"
	"fmt"
	"go/token"
	"go/types"
	"os"
	"slices"
	"strings"

	"golang.org/x/tools/go/callgraph/rta"
	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/go/ssa"
	"golang.org/x/tools/go/ssa/ssautil"
)

func main() {
	findings, err := check(".", "baton/cmd/controller", kept)
	for _, f := range findings {
		fmt.Println(f)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "deadcode:", err)
	}
	if err != nil || len(findings) > 0 {
		os.Exit(1)
	}
}

// check returns a line for each function of the module in dir that the command does not reach, and for each name in kept that is
// not needed. The functions in kept count as called.
func check(dir, command string, kept []string) (findings []string, err error) {
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.LoadAllSyntax}, "./...")
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(loaded) > 0 {
		return nil, errors.New("the packages do not compile")
	}
	program, built := ssautil.AllPackages(loaded, ssa.InstantiateGenerics)
	program.Build()
	var roots []*ssa.Function
	var declared []*types.Func
	for _, p := range built {
		if p.Pkg.Path() == command {
			roots = []*ssa.Function{p.Func("main"), p.Func("init")}
		}
		if isProduct(p.Pkg.Path()) {
			declared = append(declared, functionsOf(p.Pkg)...)
		}
	}
	if roots == nil {
		return nil, fmt.Errorf("found no package %s", command)
	}
	called := calledFrom(roots)
	for _, name := range kept {
		i := slices.IndexFunc(declared, func(f *types.Func) bool { return f.FullName() == name })
		if i < 0 || called[declared[i].Pos()] {
			findings = append(findings, name+" needs no entry in testbed/tools/deadcode/kept.go")
			continue
		}
		roots = append(roots, program.FuncValue(declared[i]))
	}
	called = calledFrom(roots)
	for _, f := range declared {
		if !called[f.Pos()] && !isMarker(program.FuncValue(f)) {
			findings = append(findings, fmt.Sprintf("%v: only tests can reach %s", program.Fset.Position(f.Pos()), f.FullName()))
		}
	}
	slices.Sort(findings)
	return findings, nil
}

// isProduct leaves out the packages for tests. baton dev links some of them, but needs only a part of what they can do.
func isProduct(path string) bool {
	return !strings.HasPrefix(path, "baton/testbed/") && !strings.HasSuffix(path, "test") && path != "baton/docs"
}

// functionsOf returns the functions and methods that a package declares.
func functionsOf(p *types.Package) (all []*types.Func) {
	for _, name := range p.Scope().Names() {
		switch o := p.Scope().Lookup(name).(type) {
		case *types.Func:
			all = append(all, o)
		case *types.TypeName:
			if named, ok := o.Type().(*types.Named); ok {
				all = slices.AppendSeq(all, named.Methods())
			}
		}
	}
	return all
}

// calledFrom returns the positions of the functions to which calls lead from some roots. All instances of a generic function share one.
func calledFrom(roots []*ssa.Function) map[token.Pos]bool {
	graph := rta.Analyze(roots, true).CallGraph
	called, seen := map[token.Pos]bool{}, map[*ssa.Function]bool{}
	var visit func(f *ssa.Function)
	visit = func(f *ssa.Function) {
		if seen[f] {
			return
		}
		seen[f], called[f.Pos()] = true, true
		for _, call := range graph.CreateNode(f).Out {
			visit(call.Callee.Func)
		}
	}
	for _, f := range roots {
		visit(f)
	}
	return called
}

// isMarker reports whether a method is empty. Such a method only makes its type one of a closed set, such as the planner's events.
func isMarker(f *ssa.Function) bool {
	return f != nil && f.Signature.Recv() != nil && f.Signature.Results().Len() == 0 && len(f.Blocks) == 1 && len(f.Blocks[0].Instrs) == 1
}
