package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"baton/testbed/kit/tier"
)

func TestMutants(t *testing.T) {
	const before, after = "package p\n\nfunc f() {\n", "\n}\n"
	for code, want := range map[string][]string{
		"x := a < b":         {"x := a <= b"},
		"x := a && b && c":   {"x := a && b && (true || c)", "x := (true || a) && b && c", "x := a && (true || b) && c"},
		"x := a || b":        {"x := (false && (a)) || b", "x := a || (false && (b))"},
		"if a { return }":    {"if !(a) { return }"},
		"x = min(a, b)":      {"if false { x = min(a, b) }", "x = max(a, b)"},
		"for { g(); break }": {"for { if false { g() }; break }", "for { g(); continue }"},
		`x := "a < b" // c`:  nil,
	} {
		mutants, err := mutantsOf("p/p.go", before+code+after)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, m := range mutants {
			got = append(got, strings.TrimSuffix(strings.TrimPrefix(applyAll([]mutant{m})[m.file], before), after))
			if m.place() != "p/p.go:4" {
				t.Errorf("%s: want line 4", m)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", code, got, want)
		}
	}
}

func TestSeedDecidesTheDraw(t *testing.T) {
	packages := []goPackage{{dir: ".", files: []string{"mutate.go"}}}
	drawn := func(seed uint64) []mutant {
		mutants, err := draw(options{root: ".", seed: seed, in: []string{"."}}, packages)
		if err != nil {
			t.Fatal(err)
		}
		return mutants[:10]
	}
	if first := drawn(1); !slices.Equal(first, drawn(1)) || slices.Equal(first, drawn(2)) {
		t.Error("want the same mutants from the same seed, and other mutants from another seed")
	}
}

func TestMutantsTogether(t *testing.T) {
	mutants, err := mutantsOf("p.go", "package p\nvar a, b = 1 < 2, true == true")
	if err != nil {
		t.Fatal(err)
	}
	less, equal, first := mutants[0], mutants[1], mutants[2]
	if got := applyAll([]mutant{less, first})["p.go"]; overlap([]mutant{less, first}) || got != "package p\nvar a, b = 1 <= 2, false == true" {
		t.Errorf("two separate mutants: %q", got)
	}
	if !overlap([]mutant{less, equal, first}) {
		t.Error("an expression overlaps with its operand")
	}
}

func TestPackagesBelow(t *testing.T) {
	packages := []goPackage{
		{dir: "node", files: []string{"a"}}, {dir: "node/internal/role", files: []string{"b"}}, {dir: "nodes", files: []string{"c"}},
	}
	for in, want := range map[string]string{"node": "a", "node/...": "ab", "node/internal/...": "b", "nod/...": ""} {
		if files, err := filesIn([]string{in}, packages); strings.Join(files, "") != want || (err != nil) != (want == "") {
			t.Errorf("-in %s: %v, %v", in, files, err)
		}
	}
}

// TestRun measures a small module, in which the only test of package low is in package high.
func TestRun(t *testing.T) {
	tier.Need(t, tier.CI) // it compiles a module several times
	const low = `package low

func Adult(age int) bool { return age >= 18 }
func Child(age int) bool { return age < 14 }
func Greet(name string) string { return "hello " + name }
`
	test := func(fails string) string {
		return `package high; import ("testing"; "m/low"); func TestAdult(t *testing.T) { if ` + fails + ` { t.Fail() } }`
	}
	o := options{root: t.TempDir(), n: 10, in: []string{"low"}, depth: allTests}
	write := func(file, text string) {
		file = filepath.Join(o.root, file)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("go.mod", "module m\n\ngo 1.27\n")
	write("low/low.go", low)
	write("high/high_test.go", test("!low.Adult(18)"))
	var out strings.Builder
	if err := run(t.Context(), o, &out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"(high: TestAdult)", "found 1 of 2 mutants.\nsurvived: low/low.go:4: <= instead of < in `age < 14`\n"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %q in\n%s", want, &out)
		}
	}
	if text, _ := os.ReadFile(filepath.Join(o.root, "low/low.go")); string(text) != low {
		t.Errorf("the checkout has changed:\n%s", text)
	}

	// Depth 1 leaves out the tests of other packages, but not those of a package above the mutant's.
	write("high/internal/inner/inner.go", "package inner\n\nfunc Even(n int) bool { return n%2 == 0 }\n")
	write("high/even_test.go", `package high; import ("testing"; "m/high/internal/inner")
func TestEven(t *testing.T) { if inner.Even(1) { t.Fail() } }`)
	out.Reset()
	err := run(t.Context(), options{root: o.root, n: 10, in: []string{"low", "high/..."}, depth: quickTests}, &out)
	if err != nil || !strings.Contains(out.String(), "(high: TestEven)") || !strings.Contains(out.String(), "The tests found 1 of 3 mutants") {
		t.Errorf("depth 1: %v\n%s", err, &out)
	}

	write("high/high_test.go", test("!low.Adult(17)"))
	if err := run(t.Context(), o, &out); err == nil || !strings.Contains(err.Error(), "fail without a mutant") {
		t.Errorf("a test that always fails must not find mutants: %v", err)
	}
}
