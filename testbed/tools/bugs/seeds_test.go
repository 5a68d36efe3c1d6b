package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestStoredFigures(t *testing.T) {
	const diff = "--- a/isr/isr.go\n+++ b/isr/isr.go\n"
	dir, coresim, sim := t.TempDir(), allSimulations()[0], allSimulations()[1]
	p := patch{file: filepath.Join(dir, "a.patch")}
	old := "# A bug.\n# Seeds: coresim none\n# Replay: coresim TestGaps 9\n# Replay: sim TestSeeds 70\n"
	seeds := []figure{{"coresim", "TestJobs", 12}, {simulation: "sim"}}
	if err := errors.Join(os.WriteFile(p.file, []byte(old+diff), 0o600), p.storeFigures(seedsPrefix, coresim, seeds[0]),
		p.storeFigures(replayPrefix, coresim), p.storeFigures(seedsPrefix, sim, seeds[1])); err != nil {
		t.Fatal(err)
	}
	want := "# A bug.\n# Seeds: coresim TestJobs 12\n# Replay: sim TestSeeds 70\n# Seeds: sim none\n" + diff
	if text, _ := os.ReadFile(p.file); string(text) != want {
		t.Errorf("got\n%s\nwant\n%s", text, want)
	}
	got, err := readPatches(dir)
	if err != nil || got[0].comment != "A bug." || !slices.Equal(got[0].seeds, seeds) ||
		!slices.Equal(got[0].replays, []figure{{"sim", "TestSeeds", 70}}) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestInvalidFigures(t *testing.T) {
	for _, line := range []string{"# Seeds: sim", "# Seeds: search none", "# Seeds: sim TestJobs 1", "# Seeds: sim TestSeeds 0",
		"# Seeds: sim TestSeeds many", "# Replay: sim none"} {
		if err := new(patch).parse(line); err == nil {
			t.Errorf("%q was accepted", line)
		}
	}
}

func TestLowestFailure(t *testing.T) {
	for _, c := range []struct {
		out      string
		subtests bool
		want     string
	}{
		{"--- FAIL: TestSeeds/3 (0.1s)\n  a_test.go:1: seed 7: lost\n  a_test.go:1: seed 5: stuck\n", false, "5-5 stuck"},
		{"--- FAIL: TestJobs (0.1s)\n  a_test.go:1: seed 4 took 6s\n  a_test.go:2: never seen: job\n", false, ""},
		{"--- FAIL: TestStallSeeds (1s)\n  --- FAIL: TestStallSeeds/6 (0.1s)\n    a_test.go:1: late\n", true, "6-6 a_test.go:1: late"},
		{"--- FAIL: TestStallSeeds (1s)\n  a_test.go:1: seed 4: late\n", true, "4-4 late"},
		{"a_test.go:1: seed 2: of another range\n", false, ""},
		{"panic: test timed out after 1s\n", false, "3-8 panic: test timed out after 1s"},
		{"a_test.go:1: seed 4: exit status 2\npanic: oh\n", false, "4-4 exit status 2"},
	} {
		got := ""
		if f := (seedRange{family{subtests: c.subtests}, 3, 8}).lowestFailure(c.out); f != nil {
			got = fmt.Sprintf("%d-%d %s", f.first, f.last, f.message)
		}
		if got != c.want {
			t.Errorf("%q: %q, want %q", c.out, got, c.want)
		}
	}
}

// failingAt returns a runner in which one seed of some families fails. It appends each range to ran.
func failingAt(seeds map[string]uint64, ran *[]string) runner {
	return func(r seedRange) (*finding, error) {
		*ran = append(*ran, fmt.Sprintf("%s %d-%d", r.test, r.first, r.last))
		if seed := seeds[r.test]; r.first <= seed && seed <= r.last {
			return &finding{seedRange: seedRange{r.family, seed, seed}}, nil
		}
		return nil, nil
	}
}

var twoFamilies = &simulation{name: "s", families: []family{{test: "A", limit: 40}, {test: "B", limit: 6}}}

func TestMeasurement(t *testing.T) {
	for _, c := range []struct {
		fails     map[string]uint64
		want, ran string
	}{
		{nil, "none", "A 1-2, B 1-2, A 3-8, B 3-6, A 9-32, A 33-40"},
		{map[string]uint64{"A": 1}, "A 1", "A 1-2"},
		{map[string]uint64{"A": 5, "B": 4}, "B 4", "A 1-2, B 1-2, A 3-8, B 3-4"},
	} {
		var r seedResult
		var ran []string
		if err := r.measure(twoFamilies, failingAt(c.fails, &ran)); err != nil || r.figure.cell() != c.want || strings.Join(ran, ", ") != c.ran {
			t.Errorf("%v: %v after %q, %v", c.fails, r.figure, ran, err)
		}
	}
}

func TestCheck(t *testing.T) {
	type seeds = map[string]uint64
	stored, replays := []figure{{"s", "B", 5}}, []figure{{"s", "A", 900}}
	for name, c := range map[string]struct {
		with, without seeds
		replays       []figure
		passes        bool
	}{
		"at twice the seeds, beyond the limit": {with: seeds{"B": 10}, passes: true},
		"in another family":                    {with: seeds{"A": 10}, passes: true},
		"too late":                             {with: seeds{"A": 11, "B": 11}},
		"also without the bug":                 {with: seeds{"B": 5}, without: seeds{"B": 5}},
		"replayed":                             {with: seeds{"A": 900, "B": 5}, replays: replays, passes: true},
		"the replay passes":                    {with: seeds{"B": 5}, replays: replays},
		"the replay always fails":              {with: seeds{"A": 900, "B": 5}, without: seeds{"A": 900}, replays: replays},
	} {
		r := seedResult{linked: true}
		with, without := failingAt(c.with, new([]string)), failingAt(c.without, new([]string))
		if err := errors.Join(r.check(twoFamilies, stored, with, without), r.replay(twoFamilies, c.replays, with, without)); err != nil {
			t.Fatal(err)
		}
		ss := seedSearch{options: options{check: true}, simulations: []*simulation{twoFamilies}}
		if got := ss.printTable(io.Discard, []patch{{seeds: stored}}, [][]seedResult{{r}}); got != c.passes {
			t.Errorf("%s: passes is %t: %+v", name, got, r)
		}
	}
}
