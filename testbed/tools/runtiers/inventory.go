package main

// This file reads from the source which tests exist, and which marks they have.

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"baton/testbed/kit/tier"
)

// test is a function that go test runs: a test, a fuzz target, an example or a benchmark.
type test struct {
	name   string
	tier   tier.Tier // the one that it names itself; a helper may need a later one
	marks  []tier.Mark
	traits traits
}

func (t test) isBenchmark() bool       { return strings.HasPrefix(t.name, "Benchmark") }
func (t test) has(mark tier.Mark) bool { return slices.Contains(t.marks, mark) }
func (t test) hasAny(some traits) bool { return t.traits&some != 0 }

// isLeftToSoak reports whether make soak has the run in the last tier for which make test-release has no time.
func (t test) isLeftToSoak() bool { return t.has(tier.Soak) || t.isBenchmark() }

// testPackage is a package with tests.
type testPackage struct {
	dir                string // relative to the root of the module, with slashes
	noRace, background bool   // it has the line //tier:norace or //tier:background
	tests              []test
	bytes              int // of its test files
}

// isE2E reports whether the tests of a package may start real brokers or a browser.
func (p *testPackage) isE2E() bool {
	return strings.HasPrefix(p.dir+"/", "testbed/e2e/") || strings.HasPrefix(p.dir+"/", "testbed/bench/")
}

// sourceFile is a Go file of the repository.
type sourceFile struct {
	path string // relative to the root of the module, with slashes
	*ast.File
	positions *token.FileSet
}

func (f sourceFile) dir() string  { return filepath.ToSlash(filepath.Dir(f.path)) }
func (f sourceFile) isTest() bool { return strings.HasSuffix(f.path, "_test.go") }

// readSources parses the Go files below root, except in hidden directories.
func readSources(root string) (files []sourceFile, err error) {
	positions := token.NewFileSet()
	err = fs.WalkDir(os.DirFS(root), ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != "." && strings.HasPrefix(d.Name(), "."):
			return fs.SkipDir
		case d.IsDir() || !strings.HasSuffix(path, ".go"):
			return nil
		}
		text, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			return err
		}
		parsed, err := parser.ParseFile(positions, path, text, parser.ParseComments|parser.SkipObjectResolution)
		files = append(files, sourceFile{path, parsed, positions})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the tests: %w", err)
	}
	return files, nil
}

// packagesOf returns the packages with tests. Those with the most test code come first, because they tend to run longest.
func packagesOf(files []sourceFile) (all []*testPackage) {
	byDir, used := map[string]*testPackage{}, usesOf(files)
	for _, f := range files {
		if !f.isTest() {
			continue
		}
		p := byDir[f.dir()]
		if p == nil {
			p = &testPackage{dir: f.dir()}
			byDir[p.dir], all = p, append(all, p)
		}
		p.bytes += int(f.FileEnd - f.FileStart)
		for _, group := range f.Comments {
			for _, c := range group.List {
				p.noRace = p.noRace || strings.HasPrefix(c.Text, "//tier:norace ")
				p.background = p.background || strings.HasPrefix(c.Text, "//tier:background ")
			}
		}
		for _, decl := range f.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && isTestFunction(fn) {
				t := readTest(fn)
				t.traits = used.traits[symbol{p.dir, t.name, true}]
				p.tests = append(p.tests, t)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *testPackage) int { return cmp.Compare(b.bytes, a.bytes) })
	return all
}

// untestedOf returns the packages without tests, as arguments of go test.
func untestedOf(files []sourceFile, tested []*testPackage) (dirs []string) {
	for _, f := range files {
		hasTests := slices.ContainsFunc(tested, func(p *testPackage) bool { return p.dir == f.dir() })
		if !hasTests && !ignoredPath.MatchString(f.path) && !slices.Contains(dirs, "./"+f.dir()) {
			dirs = append(dirs, "./"+f.dir())
		}
	}
	return dirs
}

// ignoredPath matches the files that the pattern ./... leaves out.
var ignoredPath = regexp.MustCompile(`(^|/)(testdata/|_|\.)`)

var testName = regexp.MustCompile(`^(Test|Benchmark|Fuzz|Example)($|\P{Ll})`)

func isTestFunction(fn *ast.FuncDecl) bool {
	return fn.Recv == nil && testName.MatchString(fn.Name.Name) && fn.Name.Name != "TestMain"
}

// readTest finds the call of tier.Need among the statements of a test function.
func readTest(fn *ast.FuncDecl) test {
	t := test{name: fn.Name.Name}
	for _, call := range ownNeeds(fn) {
		t.tier = map[string]tier.Tier{"CI": tier.CI, "Release": tier.Release}[tierName(call.Args[1])]
		for _, arg := range call.Args[2:] {
			t.marks = append(t.marks, tier.Mark(tierName(arg)))
		}
	}
	return t
}

// ownNeeds returns the calls of tier.Need that a function makes without a condition.
func ownNeeds(fn *ast.FuncDecl) (calls []*ast.CallExpr) {
	for _, statement := range fn.Body.List {
		if s, ok := statement.(*ast.ExprStmt); ok {
			if call, ok := s.X.(*ast.CallExpr); ok && tierName(call.Fun) == "Need" && len(call.Args) >= 2 {
				calls = append(calls, call)
			}
		}
	}
	return calls
}

// tierName returns X for the expression tier.X, and otherwise nothing.
func tierName(e ast.Expr) string {
	if owner, name := qualified(e); owner == "tier" {
		return name
	}
	return ""
}

// qualified splits an expression such as os.Getenv. The owner is empty unless it is a plain name.
func qualified(e ast.Node) (owner, name string) {
	selector, ok := e.(*ast.SelectorExpr)
	if !ok {
		return "", ""
	}
	if x, ok := selector.X.(*ast.Ident); ok {
		owner = x.Name
	}
	return owner, selector.Sel.Name
}
