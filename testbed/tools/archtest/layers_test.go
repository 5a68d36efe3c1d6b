package archtest

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// repository is the directory of go.mod.
const repository = "../../.."

// layers are the folders at the top. Each imports only folders in the rows below it.
var layers = [][]string{
	{"cmd", "docs"},
	{"testbed"},
	{"node"},
	{"admin"},
	{"kafka", "zkstore", "analysis"},
	{"controller", "config"},
	{"cluster"},
	{"partition"},
	{"isr"},
	{"epoch"},
	{"internal"},
}

func layerRules() (rs []rule) {
	for i, row := range layers {
		for _, folder := range row {
			r := in(folder).ban("a folder imports only those below it in the table of layers", "baton").allow("baton/" + folder)
			for _, below := range slices.Concat(layers[i+1:]...) {
				r = r.allow("baton/" + below)
			}
			rs = append(rs, r)
		}
	}
	return rs
}

func TestFoldersImportDownwards(t *testing.T) {
	for _, dir := range packagesIn(t, ".") {
		if top, _, _ := strings.Cut(dir, "/"); !slices.Contains(slices.Concat(layers...), top) {
			t.Errorf("%s belongs into one of the layers %v", dir, layers)
		}
	}
	checkImports(t, layerRules())
}

// isTestHelper reports whether a package only serves tests. Like them, it may import what it needs.
func isTestHelper(dir string) bool {
	return strings.HasSuffix(dir, "test") || path.Base(dir) == "conformance"
}

// After a package has moved, a rule with its old path would check nothing.
func TestRulesNameOnlyPackagesThatExist(t *testing.T) {
	for _, r := range append(rules(), layerRules()...) {
		for _, dir := range r.missing(t) {
			t.Errorf("a rule names %s, which has no package", dir)
		}
	}
	r := in("controller", "moved").allow("baton/internal/clock", "baton/internal/moved", "net")
	if got := r.missing(t); !slices.Equal(got, []string{"moved", "internal/moved"}) {
		t.Errorf("found only %v", got)
	}
}

// missing returns the directories that the rule names, and that have no package.
func (r rule) missing(t *testing.T) []string {
	t.Helper()
	dirs := slices.Concat(r.packages, r.except)
	for imp := range r.banned {
		if dir, ours := strings.CutPrefix(imp, "baton/"); ours {
			dirs = append(dirs, dir)
		}
	}
	return slices.DeleteFunc(dirs, func(dir string) bool { return len(packagesIn(t, dir)) > 0 })
}

// packagesIn returns the directories with Go files that are a directory of the repository, or below it.
func packagesIn(t *testing.T, top string) (dirs []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(repository), top, func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && name != top && (e.Name() == "testdata" || e.Name()[0] == '.' || name == "testbed/e2e/logs"):
			return fs.SkipDir
		case path.Ext(name) == ".go" && !slices.Contains(dirs, path.Dir(name)):
			dirs = append(dirs, path.Dir(name))
		}
		return nil
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return dirs
}

func checkImports(t *testing.T, rs []rule) {
	t.Helper()
	for _, r := range rs {
		for _, top := range r.packages {
			for _, dir := range packagesIn(t, top) {
				isWithin := func(other string) bool { return strings.HasPrefix(dir+"/", other+"/") }
				if !isTestHelper(dir) && !slices.ContainsFunc(r.except, isWithin) {
					r.check(t, dir)
				}
			}
		}
	}
}

func (r rule) check(t *testing.T, dir string) {
	t.Helper()
	for file, imports := range importsOf(t, filepath.Join(repository, dir)) {
		for _, imp := range imports {
			if why := r.forbids(imp); why != "" {
				t.Errorf("%s imports %s: %s", file, imp, why)
			}
		}
	}
}
