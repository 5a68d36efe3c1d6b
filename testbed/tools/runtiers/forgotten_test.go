package main

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/types"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"baton/testbed/kit/tier"
)

// TestEveryTestRunsInATier fails for a test function of the repository that no step would run. What only shows while a test runs, such as
// a machine that cannot run it, is checked at the end of make test-release or make soak.
func TestEveryTestRunsInATier(t *testing.T) {
	for _, complaint := range forgotten(t, filepath.Join("..", "..", "..")) {
		t.Error(complaint)
	}
}

func TestForgottenTestsAreFound(t *testing.T) {
	const head = "package p\nimport (\"os\"; \"testing\"; \"baton/testbed/kit/tier\")\n"
	for want, files := range map[string]map[string]string{
		"": {"p/p_test.go": head + `func TestA(t *testing.T) { tier.Need(t, tier.Release, tier.Jobs); if old() { tier.Unable(t, "old") } }
			func BenchmarkA(b *testing.B) { tier.Need(b, tier.Release) }
			func TestB(t *testing.T) { tier.Need(t, tier.Release, tier.Soak) }`},
		"which test uses .String":     {"p/p_test.go": head + `func (w world) String() string { return tier.Pick("a", "b", "c") }`},
		"the mark Soak moves nothing": {"p/p_test.go": head + `func TestA(t *testing.T) { tier.Need(t, tier.CI, tier.Soak) }`},
		"KafkaTooOld needs":           {"p/p_test.go": head + `func TestA(t *testing.T) { tier.KafkaTooOld(t, "later") }`},
		"calls Skip;":                 {"p/p_test.go": head + `func TestA(t *testing.T) { t.Skip("later") }`},
		"calls SkipNow;":              {"p/help.go": head + `func need(w *world) { w.t.SkipNow() }`},
		"calls Short;":                {"p/p_test.go": head + `func TestA(t *testing.T) { if testing.Short() { return } }`},
		"needs a condition":           {"p/p_test.go": head + `func TestA(t *testing.T) { tier.Unable(t, "later") }`},
		"a switch of its own":         {"p/p_test.go": head + `func TestA(t *testing.T) { if os.Getenv("X") == "" { tier.Unable(t, "x") } }`},
		"returns unless":              {"p/p_test.go": head + `func TestA(t *testing.T) { if os.Getenv("X") == "" { return }; work() }`},
		"TestB returns unless": {"p/p_test.go": head + `func TestB(t *testing.T) {
			if v := os.Getenv("X"); v == "" { t.Log("x"); return } }`},
		"has a switch": {"p/p_test.go": head + `func TestA(t *testing.T) {
			v := os.Getenv("X"); if v == "" { tier.Unable(t, "x") } }`},
		"no script":                   {"p/p_test.go": head + `func TestA(t *testing.T) { tier.Need(t, tier.Release, tier.Packages) }`},
		"mark Race asks":              {"p/p_test.go": head + `func TestA(t *testing.T) { tier.Need(t, tier.Release, tier.Race) }`},
		"marks only count":            {"p/p_test.go": head + `func help(t *testing.T) { tier.Need(t, tier.CI, tier.EachKafka) }`},
		"build constraints":           {"p/p_test.go": "//go:build slow\n\n" + head + `func TestA(t *testing.T) {}`},
		"TestA: build constraints":    {"p/p_windows_test.go": head + `func TestA(t *testing.T) {}`},
		"TestB: build constraints":    {"p/p_test.go": "//go:build race\n\n" + head + `func TestB(t *testing.T) {}`},
		"does not end with _test.go":  {"p/p.go": head + `func TestA(t *testing.T) {}`},
		"Testa: go test ignores":      {"p/p_test.go": head + `func Testa(t *testing.T) {}`},
		"TestA: go test ignores":      {"p/testdata/p_test.go": head + `func TestA(t *testing.T) {}`},
		"TestB: go test ignores":      {"p/go.mod": "module p", "p/q/q_test.go": head + `func TestB(t *testing.T) {}`},
		"is no line that the runner":  {"p/p_test.go": head + "//tier:norace\nfunc TestA(t *testing.T) {}"},
		"TestA: no step of make test": {"testbed/e2e/p_test.go": head + "func TestA(t *testing.T) { tier.Need(t, tier.Nightly) }"},
	} {
		got := strings.Join(forgotten(t, writeFiles(t, files)), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%v: got %q, want %q", slices.Collect(maps.Values(files)), got, want)
		}
	}
}

// forgotten returns a complaint for each place below root that keeps a test out of the tiers.
func forgotten(t *testing.T, root string) (complaints []string) {
	t.Helper()
	files, err := readSources(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		complain := func(at ast.Node, format string, args ...any) {
			complaints = append(complaints, fmt.Sprintf("%v: %s", f.positions.Position(at.Pos()), fmt.Sprintf(format, args...)))
		}
		checkFunctions(root, f, complain)
		if f.dir() != "testbed/kit/tier" && (f.isTest() || slices.Contains(importNames(f), "testing")) {
			checkSkips(f, complain)
		}
	}
	used := usesOf(files)
	for s, at := range used.direct {
		// A function that a package of helpers exports may have no user.
		if (s.inTest || !ast.IsExported(s.name)) && !reachesATest(used, s, map[symbol]bool{}) {
			complaints = append(complaints, fmt.Sprintf("%v: the runner does not see which test uses %s; ask package tier in the test", at, s.name))
		}
	}
	// Each test has to run in the tier that it names, and not only in a later one.
	steps := allSteps(options{})
	for _, p := range packagesOf(files) {
		for _, x := range p.tests {
			in := x.tier
			if x.isBenchmark() {
				in = max(in, tier.CI)
			}
			needStep := func(target string, is func(step) bool) {
				if !slices.ContainsFunc(steps, func(s step) bool { return is(s) && s.takes(p, x) }) {
					complaints = append(complaints, fmt.Sprintf("%s: %s: no step of make %s runs it", p.dir, x.name, target))
				}
			}
			if in < tier.Release {
				needStep(in.Target(), func(s step) bool { return !s.extra && s.in <= in && s.size >= x.tier })
			}
			if !x.isLeftToSoak() && (in == tier.Release || x.hasAny(needsRelease|mayBeUnable|isFamily)) {
				needStep(tier.Release.Target(), func(s step) bool { return !s.extra && s.size == tier.Release })
			}
			needStep(soakName, func(s step) bool { return s.soak && s.size == tier.Release })
			if x.has(tier.Soak) && x.traits == 0 {
				complaints = append(complaints, fmt.Sprintf("%s: %s: the mark Soak moves nothing, because CI runs all of it", p.dir, x.name))
			}
			for _, mark := range []tier.Mark{tier.Race, tier.NoRace, tier.RealClock, tier.OlderKafka} {
				if x.has(mark) && x.tier > tier.CI {
					complaints = append(complaints, fmt.Sprintf("%s: %s: the mark %s asks for a run in make test-ci", p.dir, x.name, mark))
				}
			}
			if x.has(tier.Packages) && !isInAScript(filepath.Join(root, p.dir), x.name) {
				complaints = append(complaints, fmt.Sprintf("%s: %s: no script in its directory runs it", p.dir, x.name))
			}
		}
	}
	return complaints
}

// reachesATest reports whether a test uses a declaration, in a way that the runner can follow. A method that only the standard library
// calls is an example of another way.
func reachesATest(used *uses, s symbol, seen map[symbol]bool) bool {
	seen[s] = true
	return s.inTest && testName.MatchString(s.name) ||
		slices.ContainsFunc(used.users[s], func(user symbol) bool { return !seen[user] && reachesATest(used, user, seen) })
}

func isInAScript(dir, name string) bool {
	scripts, _ := filepath.Glob(filepath.Join(dir, "*.sh"))
	return slices.ContainsFunc(scripts, func(script string) bool {
		text, _ := os.ReadFile(script)
		return strings.Contains(string(text), "^"+name+"$")
	})
}

type complainer func(at ast.Node, format string, args ...any)

var (
	looksLikeTest = regexp.MustCompile(`^(Test|Benchmark|Fuzz)`)
	validLine     = regexp.MustCompile(`^//tier:(norace|background) \S`)
)

// checkFunctions finds test functions that go test ./... does not see.
func checkFunctions(root string, f sourceFile, complain complainer) {
	for _, group := range f.Comments {
		for _, c := range group.List {
			if strings.HasPrefix(c.Text, "//tier:") && !validLine.MatchString(c.Text) {
				complain(c, "%q is no line that the runner knows; expected //tier:norace or //tier:background, and a reason", c.Text)
			}
		}
	}
	for _, decl := range f.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || fn.Recv != nil || !looksLikeTest.MatchString(fn.Name.Name) || !takesOnlyATest(fn) {
			continue
		}
		switch {
		case !f.isTest():
			complain(fn, "%s: the name of its file does not end with _test.go", fn.Name)
		case !isTestFunction(fn) || ignoredPath.MatchString(f.path) || inOtherModule(root, f.dir()):
			complain(fn, "%s: go test ignores this name, or its directory", fn.Name)
		case !isBuilt(root, f) || !isBuilt(root, f, "race"):
			complain(fn, "%s: build constraints leave out its file on Linux, with or without the race detector", fn.Name)
		}
		for _, call := range ownNeeds(fn) {
			if !slices.Contains([]string{"First", "CI", "Release"}, tierName(call.Args[1])) {
				complain(call, "%s: no step of make test-release knows this tier; expected tier.First, tier.CI or tier.Release", fn.Name)
			}
		}
		for _, statement := range fn.Body.List {
			if s, ok := statement.(*ast.IfStmt); ok && onlyReturns(s.Body) && readsSwitch(s.Cond, fn) {
				complain(s, "%s returns unless a switch of its own is set; call tier.Need", fn.Name)
			}
		}
	}
}

// onlyReturns reports whether a block returns, and at most logs before that.
func onlyReturns(block *ast.BlockStmt) (returns bool) {
	works := false
	ast.Inspect(block, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ReturnStmt:
			returns = true
		case *ast.CallExpr:
			_, name := qualified(n.Fun)
			works = works || !strings.HasPrefix(name, "Log")
		}
		return true
	})
	return returns && !works
}

func takesOnlyATest(fn *ast.FuncDecl) bool {
	if fn.Type.Params.NumFields() != 1 || fn.Type.Results != nil {
		return false
	}
	pointer, ok := fn.Type.Params.List[0].Type.(*ast.StarExpr)
	if !ok {
		return false
	}
	owner, name := qualified(pointer.X)
	return owner == "testing" && name != "M"
}

func inOtherModule(root, dir string) bool {
	for ; dir != "."; dir = path.Dir(dir) {
		if _, err := os.Stat(filepath.Join(root, dir, "go.mod")); err == nil {
			return true
		}
	}
	return false
}

func isBuilt(root string, f sourceFile, tags ...string) bool {
	linux := build.Default
	linux.GOOS, linux.GOARCH, linux.BuildTags, linux.ToolTags = "linux", "amd64", tags, nil
	built, err := linux.MatchFile(filepath.Join(root, f.dir()), path.Base(f.path))
	return built && err == nil
}

// checkSkips finds tests that skip themselves in another way than package tier offers.
func checkSkips(f sourceFile, complain complainer) {
	var own []*ast.CallExpr
	for _, decl := range f.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok && isTestFunction(fn) {
			own = append(own, ownNeeds(fn)...)
		}
	}
	ast.PreorderStack(f.File, nil, func(n ast.Node, around []ast.Node) bool {
		owner, name := qualified(n)
		var call *ast.CallExpr // of n
		if name != "" {
			if c, ok := around[len(around)-1].(*ast.CallExpr); ok && c.Fun == n {
				call = c
			}
		}
		switch {
		case owner == "testing" && name == "Short":
			complain(n, "the test calls Short; call tier.Need, tier.Has or tier.Pick")
		case name == "Skipf" || name == "SkipNow" || name == "Skip" && call != nil && !slices.Contains(importNames(f), owner):
			complain(n, "the test calls %s; call tier.Need, tier.Missing or tier.Unable", name)
		case owner == "tier" && name == "Need":
			if call != nil && len(call.Args) > 2 && !slices.Contains(own, call) {
				complain(n, "marks only count among the statements of the test function itself")
			}
		case owner == "tier" && (name == "Unable" || name == "KafkaTooOld"):
			fn, _ := around[1].(*ast.FuncDecl)
			if condition := innermostCondition(around); condition == nil {
				complain(n, "tier.%s needs a condition, or the test never runs", name)
			} else if fn != nil && !readTest(fn).has(tier.Packages) && readsSwitch(condition, fn) {
				complain(n, "the test has a switch of its own; call tier.Need")
			}
		}
		return true
	})
}

func innermostCondition(around []ast.Node) ast.Expr {
	for _, n := range slices.Backward(around) {
		switch s := n.(type) {
		case *ast.IfStmt:
			return s.Cond
		case *ast.CaseClause:
			if len(s.List) > 0 {
				return s.List[0]
			}
		}
	}
	return nil
}

// readsSwitch reports whether a condition is true, or depends on the environment or on the pointer of a flag, also through a variable of
// its function.
func readsSwitch(condition ast.Expr, fn *ast.FuncDecl) bool {
	switches := map[string]bool{}
	reads := func(e ast.Node) (found bool) {
		ast.Inspect(e, func(n ast.Node) bool {
			_, name := qualified(n)
			variable, _ := n.(*ast.Ident)
			found = found || name == "Getenv" || name == "LookupEnv" || variable != nil && switches[variable.Name]
			return true
		})
		return found
	}
	ast.Inspect(fn, func(n ast.Node) bool {
		if s, ok := n.(*ast.AssignStmt); ok && s.Pos() < condition.Pos() {
			for _, left := range s.Lhs {
				if variable, ok := left.(*ast.Ident); ok {
					switches[variable.Name] = slices.ContainsFunc(s.Rhs, func(e ast.Expr) bool { return reads(e) })
				}
			}
		}
		return true
	})
	text := types.ExprString(condition)
	return text == "true" || strings.HasPrefix(strings.TrimPrefix(text, "!"), "*") || reads(condition)
}

func importNames(f sourceFile) (names []string) {
	for _, spec := range f.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		names = append(names, path.Base(imported))
	}
	return names
}
