package archtest

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// repository is the directory of go.mod.
const repository = "../../.."

const testkit = "internal/testkit"

// groups has the folders of internal, each with the others that it may import.
var groups = map[string][]string{
	// Small helpers that know nothing else of Baton.
	"base": nil,
	// Baton's own terms, without I/O: states of brokers, disks, jobs, stalls, waits and causes.
	"model": {"base"},
	// Who a client is and what it may do: logins, tickets, tokens, principals and ACLs.
	"auth": {"base", "model"},
	// TLS and SASL on connections, and the settings of clients and of ZooKeeper.
	"connect": {"base", "model", "auth"},
	// Sizes and traffic, proposals of where replicas should be, and automatic repair.
	"capacity": {"base", "model"},
	// The facts about a cluster that operators are shown, and the status.
	"report": {"base", "model", "capacity"},
	// Test tools, and the planner's simulation and search.
	"testkit": {"base", "model", "auth", "connect", "capacity", "report"},
}

// testWorlds are built around the controller.
var testWorlds = []string{"dev", "sim", "simbroker", "zkserver", "e2e"}

func groupRules() (rs []rule) {
	for group, allowed := range groups {
		r := rule{[]string{"internal/" + group}, map[string]string{"baton/internal": "the groups of internal import only downwards"}}
		if group == "base" {
			r.banned["baton"] = "every package may import base, so base imports no other"
		}
		for _, other := range append([]string{group}, allowed...) {
			r.banned["baton/internal/"+other] = ""
		}
		rs = append(rs, r)
	}
	return rs
}

func TestGroupsImportDownwards(t *testing.T) {
	entries, err := os.ReadDir(filepath.Join(repository, "internal"))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if _, known := groups[e.Name()]; !known && e.IsDir() {
			t.Errorf("internal/%s belongs into one of the groups %v", e.Name(), slices.Sorted(maps.Keys(groups)))
		}
	}
	checkImports(t, groupRules())
}

// isTestHelper reports whether a package only serves tests. Like them, it may import what it needs.
func isTestHelper(dir string) bool {
	return strings.HasSuffix(dir, "test") || path.Base(dir) == "conformance"
}

func TestOnlyTestsAndTestWorldsImportTestkit(t *testing.T) {
	r := rule{banned: map[string]string{"baton/" + testkit: "test tools are no part of the product"}}
	for _, dir := range packagesIn(t, ".") {
		top, _, _ := strings.Cut(dir, "/")
		if !slices.Contains(testWorlds, top) && !strings.HasPrefix(dir, testkit+"/") && !isTestHelper(dir) {
			r.check(t, dir)
		}
	}
}

// After a package has moved, a rule with its old path would check nothing.
func TestRulesNameOnlyPackagesThatExist(t *testing.T) {
	for _, r := range append(rules(), groupRules()...) {
		for _, dir := range r.missing(t) {
			t.Errorf("a rule names %s, which has no package", dir)
		}
	}
	r := rule{[]string{"planner", "moved"}, map[string]string{"baton/internal/base": "", "baton/internal/moved": "", "net": ""}}
	if got := r.missing(t); !slices.Equal(got, []string{"moved", "internal/moved"}) {
		t.Errorf("found only %v", got)
	}
}

// missing returns the directories that the rule names, and that have no package.
func (r rule) missing(t *testing.T) []string {
	t.Helper()
	dirs := slices.Clone(r.packages)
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
				if !isTestHelper(dir) {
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
