package archtest

import (
	"go/ast"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

var linkerFlag = regexp.MustCompile(`-X[ =]baton/([\w/]+)\.(\w+)=`)

// The linker ignores a name that does not exist, and the binary would lack the number of its build.
func TestLinkerFlagsNameAVariable(t *testing.T) {
	for _, file := range []string{"Makefile", "cmd/controller/packaging/dist.sh"} {
		text, err := os.ReadFile(filepath.Join(repository, file))
		if err != nil {
			t.Fatal(err)
		}
		flags := linkerFlag.FindAllStringSubmatch(string(text), -1)
		if len(flags) == 0 {
			t.Errorf("%s does not set the version", file)
		}
		for _, flag := range flags {
			if !slices.Contains(stringVariables(t, flag[1]), flag[2]) {
				t.Errorf("%s has %s, but %s has no var %s string", file, flag[0], flag[1], flag[2])
			}
		}
	}
}

// stringVariables returns the variables of a package that are declared as strings without a value. The linker can set these.
func stringVariables(t *testing.T, dir string) (names []string) {
	t.Helper()
	_, files := productFiles(t, filepath.Join(repository, dir))
	for _, f := range files {
		for _, d := range f.Decls {
			decl, ok := d.(*ast.GenDecl)
			if !ok || decl.Tok != token.VAR {
				continue
			}
			for _, spec := range decl.Specs {
				v := spec.(*ast.ValueSpec)
				if of, ok := v.Type.(*ast.Ident); ok && of.Name == "string" && v.Values == nil {
					for _, name := range v.Names {
						names = append(names, name.Name)
					}
				}
			}
		}
	}
	return names
}
