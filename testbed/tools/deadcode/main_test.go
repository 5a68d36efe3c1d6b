package main

//tier:background The test only reads source files.

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestFindsWhatOnlyTestsReach(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":      "module baton\ngo 1.27\n",
		"cmd/main.go": "package main\nimport \"baton/lib\"\nfunc main() { lib.Run(lib.T{}); lib.Generic(1) }",
		"lib/lib.go": `package lib
			type T struct{}
			func Run(x interface{ Called() }) { x.Called() }
			func (T) Called() { helper() }
			func (T) Exported() { onlyFromExported() }
			func (T) marker() {}
			func Generic[V any](V) {}
			func helper() {}
			func onlyFromExported() {}
			func Tested() {}
			func Kept() { onlyFromKept() }
			func onlyFromKept() {}`,
		"lib/lib_test.go":     "package lib\nfunc init() { Tested(); T{}.Exported() }",
		"lib/libtest/help.go": "package libtest\nfunc Help() {}",
		"testbed/sim/sim.go":  "package sim\nimport \"baton/lib\"\nfunc World() { lib.Tested() }",
	} {
		os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755)
		os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)
	}
	got, err := check(dir, "baton/cmd", []string{"baton/lib.Kept", "baton/lib.Run", "baton/lib.Deleted"})
	want := []string{"reach (baton/lib.T).Exported", "reach baton/lib.onlyFromExported", "reach baton/lib.Tested",
		"baton/lib.Run needs no entry", "baton/lib.Deleted needs no entry"}
	for _, w := range want {
		if err != nil || len(got) != len(want) || !slices.ContainsFunc(got, func(f string) bool { return strings.Contains(f, w) }) {
			t.Fatalf("want %q among %d findings, got %v and\n%s", w, len(want), err, strings.Join(got, "\n"))
		}
	}
}
