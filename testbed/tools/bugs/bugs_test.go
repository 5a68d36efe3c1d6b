package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"baton/testbed/kit/tier"
)

// TestPatchesApply checks that the patches still apply. A change of the patched code has to update the patch too.
// Whether the tests find the bugs is checked by make bugs.
func TestPatchesApply(t *testing.T) {
	root := repository(t)
	patches, err := readPatches(filepath.Join(root, patchDir))
	if err != nil {
		t.Fatal(err)
	}
	if len(patches) < 12 {
		t.Errorf("%d bugs, want at least 12", len(patches))
	}
	for _, p := range patches {
		for _, file := range p.targets {
			// Reading the file makes go test run this test again after a change, because it does not notice what git
			// reads.
			if _, err := os.ReadFile(filepath.Join(root, file)); err != nil {
				t.Error(err)
			}
		}
		if out, err := apply(t.Context(), root, p.file, "--check"); err != nil {
			t.Errorf("%s does not apply: update the patch: %v\n%s", p.name, err, out)
		}
		if !strings.HasSuffix(p.comment, ".") || len(p.comment) < 20 {
			t.Errorf("%s: want a sentence that describes the bug, found %q", p.name, p.comment)
		}
	}
}

// TestPatchesMerge checks that each patch changes only what -seeds can turn on and off.
func TestPatchesMerge(t *testing.T) {
	root := repository(t)
	patches, err := readPatches(filepath.Join(root, patchDir))
	if err != nil {
		t.Fatal(err)
	}
	if err := (&tree{root: root, temp: t.TempDir()}).plantAll(t.Context(), patches); err != nil {
		t.Error(err)
	}
}

// repository returns the root directory. It skips the test without git or without a repository, as in a source
// archive.
func repository(t *testing.T) string {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		tier.Missing(t, "git is needed to apply the bugs: %v", err)
	}
	root, err := findRoot(t.Context())
	if err != nil {
		tier.Missing(t, "%v", err)
	}
	return root
}

func TestFirstFailure(t *testing.T) {
	for out, want := range map[string]string{
		"--- FAIL: TestA (0.00s)\n    --- FAIL: TestA/b (0.00s)\n--- FAIL: TestC (0.00s)\n": "TestA/b",
		"panic: oh\n\ngoroutine 1": "panic: oh",
		"panic: test timed out after 1s\n\trunning tests:\n\t\tTestD (1s)\n": "TestD timed out",
		"ok": "",
	} {
		if got := firstFailure(out); got != want {
			t.Errorf("%q: %q, want %q", out, got, want)
		}
	}
}

func TestOrderOfTrials(t *testing.T) {
	const changed = "node/internal/role"
	all := imports{"kafka/channel": {"kafka/channel"}, "node": {"node", changed}, changed: {changed}, "testbed/sim": {"node", changed}}
	for h, want := range map[hint]string{
		{}:                           "unit node/internal/role; unit node; sim sim few; situations sim; crash sim few; sim sim; crash sim",
		{"crash", "testbed/sim", ""}: "crash sim; unit node/internal/role; unit node; sim sim few; situations sim; sim sim",
		{"unit", "node", "TestOld"}:  "unit node TestOld; unit node/internal/role; sim sim few; situations sim; crash sim few; unit node; sim sim; crash sim",
	} {
		p := patch{packages: []string{changed}, hint: h}
		var got []string
		for _, x := range likeliestFirst(all.trials(allLevels(), p.packages), p) {
			got = append(got, hint{x.level.name, strings.TrimPrefix(x.dir, "testbed/"), x.test}.String()+map[bool]string{true: " few"}[x.few])
		}
		if got := strings.Join(got, "; "); got != want {
			t.Errorf("hint %q:\n got %s\nwant %s", h, got, want)
		}
	}
}

func TestStoredHint(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "a.patch")
	if err := os.WriteFile(file, []byte("# A bug\n# in two lines.\n--- a/isr/isr.go\n+++ b/isr/isr.go\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, h := range []hint{{"exhaustive", "isr", "TestAlter"}, {"sim", "sim", ""}} {
		if err := (patch{file: file}).storeHint(h); err != nil {
			t.Fatal(err)
		}
		got, err := readPatches(dir)
		if err != nil || got[0].hint != h || got[0].comment != "A bug in two lines." || !slices.Equal(got[0].packages, []string{"isr"}) {
			t.Errorf("after storing %q: %+v, %v", h, got, err)
		}
	}
}
