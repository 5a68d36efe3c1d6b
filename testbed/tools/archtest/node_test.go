package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// nodeParts are the packages below node/internal. Each may import only those before it.
var nodeParts = []string{"process", "session", "record", "security", "ensemble", "batons", "brokers", "backups", "crashes", "access",
	"liveness", "history", "comparison", "logstart", "term", "role", "load", "view", "lastday", "repair", "relay", "endpoint", "report",
	"operate"}

const (
	maxNodeFields = 15
	maxNodeLines  = 1000
)

var nodeDir = filepath.Join(repository, "node")

// productFiles parses the files of a directory, without its tests.
func productFiles(t *testing.T, dir string) (*token.FileSet, []*ast.File) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil || len(names) == 0 {
		t.Fatalf("%s has no Go files: %v", dir, err)
	}
	set, files := token.NewFileSet(), []*ast.File(nil)
	for _, name := range slices.DeleteFunc(names, func(n string) bool { return strings.HasSuffix(n, "_test.go") }) {
		f, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	return set, files
}

func TestNodeOnlyWires(t *testing.T) {
	set, files := productFiles(t, nodeDir)
	lines, fields := 0, 0
	for _, f := range files {
		lines += set.File(f.Pos()).LineCount()
		ast.Inspect(f, func(n ast.Node) bool {
			if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.Name == "Node" {
				for _, field := range spec.Type.(*ast.StructType).Fields.List {
					if fields += len(field.Names); len(field.Names) == 0 {
						t.Errorf("%s: an embedded field would hide how much Node has", set.Position(field.Pos()))
					}
				}
			}
			return true
		})
	}
	if fields == 0 || fields > maxNodeFields {
		t.Errorf("Node has %d fields, at most %d are allowed: state belongs to a part below node/internal", fields, maxNodeFields)
	}
	if lines > maxNodeLines {
		t.Errorf("node has %d lines, at most %d are allowed: work belongs to a part below node/internal", lines, maxNodeLines)
	}
}

// No part imports node, so none can hold a *Node.
func TestOrderOfNodeParts(t *testing.T) {
	entries, err := os.ReadDir(filepath.Join(nodeDir, "internal"))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() }) {
		at := slices.Index(nodeParts, e.Name())
		if at < 0 {
			t.Errorf("node/internal/%s is missing in nodeParts, and in the comment of package node", e.Name())
			continue
		}
		_, files := productFiles(t, filepath.Join(nodeDir, "internal", e.Name()))
		for _, f := range files {
			for _, spec := range f.Imports {
				path := strings.Trim(spec.Path.Value, `"`)
				part, isPart := strings.CutPrefix(path, "baton/node/internal/")
				if path == "baton/node" || isPart && !slices.Contains(nodeParts[:at], part) {
					t.Errorf("%s imports %s; a part may import only those before it: %s", e.Name(), path, strings.Join(nodeParts, " < "))
				}
			}
		}
	}
}

// A mutex in a named field that is not exported cannot be locked by another package. Node itself has none.
func TestEachPartLocksOnlyItsOwnState(t *testing.T) {
	for _, part := range append([]string{".."}, nodeParts...) {
		set, files := productFiles(t, filepath.Join(nodeDir, "internal", part))
		for _, f := range files {
			ast.Inspect(f, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.Field:
					if isMutex(n.Type) && (part == ".." || len(n.Names) == 0 || slices.ContainsFunc(n.Names, (*ast.Ident).IsExported)) {
						t.Errorf("%s: this mutex can be locked from outside of its part", set.Position(n.Pos()))
					}
				case *ast.StarExpr:
					if isMutex(n.X) {
						t.Errorf("%s: a pointer to a mutex lets parts share a lock", set.Position(n.Pos()))
					}
				}
				return true
			})
		}
	}
}

func isMutex(e ast.Expr) bool {
	s, ok := e.(*ast.SelectorExpr)
	return ok && slices.Contains([]string{"Mutex", "RWMutex", "Locker"}, s.Sel.Name)
}
