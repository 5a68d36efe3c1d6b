package main

import (
	"go/format"
	"strings"
	"testing"
)

const unpatched = `package p

type T struct{ n int }

func (t *T) Add(n int) { t.n += n }

func Name(s string) (name string) {
	return s
}
`

func TestMerge(t *testing.T) {
	lower := strings.NewReplacer("package p\n", "package p\n\nimport \"strings\"\n", "return s", "return strings.ToLower(s)")
	upper := strings.NewReplacer("package p\n", "package p\n\nimport \"strings\"\n", "return s", "return strings.ToUpper(s)", "+=", "-=")
	merged, err := merge(unpatched, "bug", []variant{{"lower", lower.Replace(unpatched)}, {"upper", upper.Replace(unpatched)}})
	if err != nil {
		t.Fatal(err)
	}
	got, err := format.Source([]byte(merged))
	if err != nil {
		t.Fatalf("%v\n%s", err, merged)
	}
	const want = `package p
		import plantedOS "os"
		import "strings"
		type T struct{ n int }
		func (t *T) Add(n int) {
			if bug == "upper" { func() { t.n -= n }() return }
			t.n += n
		}
		func Name(s string) (name string) {
			if bug == "lower" { return func() (name string) { return strings.ToLower(s) }() }
			if bug == "upper" { return func() (name string) { return strings.ToUpper(s) }() }
			return s
		}
		var bug = plantedOS.Getenv("BATON_PLANTED_BUG")`
	if words := func(s string) string { return strings.Join(strings.Fields(s), " ") }; words(string(got)) != words(want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestMergeRejectsOtherChanges(t *testing.T) {
	for _, c := range []struct{ from, to, want string }{
		{"struct{ n int }", "struct{ n, m int }", `changes the declaration "type T`},
		{"Add(n int)", "Add(n int8)", `changes the declaration "func (t *T) Add`},
		{"func Name", "func f() {}\n\nfunc Name", "adds or removes a declaration"},
		{"func Name", "// Name has a comment.\nfunc Name", "changes no function"},
	} {
		_, err := merge(unpatched, "bug", []variant{{"odd", strings.Replace(unpatched, c.from, c.to, 1)}})
		if err == nil || !strings.HasPrefix(err.Error(), "odd: ") || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %v, want %q", c.to, err, c.want)
		}
	}
}
