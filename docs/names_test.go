package docs_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// developerPages name files, packages and Go identifiers; paths begin at the directory behind them.
var developerPages = map[string]string{"ARCHITECTURE.md": ".", "docs/development/testing.md": ".",
	"docs/performance.md": ".", "docs/reference/glossary.md": ".", "testbed/e2e/README.md": "testbed"}

var (
	filePath   = regexp.MustCompile(`^[a-z0-9_]+(/[\w.*-]+)+$|^[\w*]+\.go$`)
	identifier = regexp.MustCompile(`^([a-z0-9]+)\.([A-Za-z]\w*)`)
	firstCell  = regexp.MustCompile(`(?m)^\|([^|]*)\|`)
)

// TestNamedCodeExists: what developers' pages name is where they say.
func TestNamedCodeExists(t *testing.T) {
	all := pages(t)
	for page, from := range developerPages {
		root := filepath.Join("..", from)
		for _, m := range quoted.FindAllStringSubmatch(withoutBlocks(all[page]), -1) {
			name := strings.TrimPrefix(m[1], "./")
			id := identifier.FindStringSubmatch(name)
			switch {
			case filePath.MatchString(name):
				if found, err := filepath.Glob(filepath.Join(root, name)); err != nil || len(found) == 0 {
					t.Errorf("%s: there is no %s", page, name)
				}
			case id != nil:
				dirs := packagesCalled(id[1])
				if len(dirs) > 0 && !slices.ContainsFunc(dirs, func(dir string) bool { return declares(t, dir, id[2]) }) {
					t.Errorf("%s: package %s has no %s", page, id[1], id[2])
				}
			}
		}
		_, table, _ := strings.Cut(all[page], "\n| package |")
		table, _, _ = strings.Cut(table, "\n\n")
		for _, row := range firstCell.FindAllStringSubmatch(table, -1) {
			for _, name := range quoted.FindAllStringSubmatch(row[1], -1) {
				if !isDir(filepath.Join(root, name[1])) {
					t.Errorf("%s: there is no package %s", page, name[1])
				}
			}
		}
	}
}

// packagesCalled returns the directories with a name at the top of the repository, in one of those, or in a folder of the testbed.
func packagesCalled(name string) (dirs []string) {
	for _, parent := range []string{".", "[a-z]*", "testbed/*"} {
		found, _ := filepath.Glob(filepath.Join("..", parent, name))
		dirs = append(dirs, slices.DeleteFunc(found, func(dir string) bool { return !isDir(dir) })...)
	}
	return dirs
}

var fenced = regexp.MustCompile("(?s)```.*?```")

func withoutBlocks(text string) string { return fenced.ReplaceAllString(text, "") }

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// declares reports whether a package has a function, type, variable or constant of that name.
func declares(t *testing.T, dir, name string) bool {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		file, err := parser.ParseFile(token.NewFileSet(), f, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if d.Recv == nil && d.Name.Name == name {
					return true
				}
			case *ast.GenDecl:
				for _, s := range d.Specs {
					switch s := s.(type) {
					case *ast.TypeSpec:
						if s.Name.Name == name {
							return true
						}
					case *ast.ValueSpec:
						for _, n := range s.Names {
							if n.Name == name {
								return true
							}
						}
					}
				}
			}
		}
	}
	return false
}
