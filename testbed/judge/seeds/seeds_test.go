package seeds

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/testbed/judge"
	"baton/testbed/kit/tier"
)

func TestFailuresAreGrouped(t *testing.T) {
	s := newSummary(Family{})
	for _, o := range []Outcome{
		{Seed: 1, Length: 9, Failures: []string{"at 20 ms: t0-1 has no leader 1.5s after its wait: ISR [1 2] {Epoch:3}"}},
		{Seed: 2, Length: 5, Failures: []string{"at 300 ms: auto-a-0 has no leader 2m0s after its wait: ISR [4] {Epoch:7 Bad:x}"}},
		{Seed: 3, Length: 7, Failures: []string{"at 20 ms: t0-1 has two leaders", "and what follows from that"}},
		{Seed: 4, Counts: Counts{"claims": 3}},
	} {
		if failed := s.add(o); failed != (o.Failures != nil) {
			t.Errorf("seed %d has failed: %t", o.Seed, failed)
		}
	}
	var got []string
	for _, g := range s.groups {
		got = append(got, fmt.Sprint(g.shortest.Seed, " of ", g.seeds))
	}
	if slices.Sort(got); !slices.Equal(got, []string{"2 of [1 2]", "3 of [3]"}) || s.Counts["claims"] != 3 || s.With["claims"] != 1 {
		t.Errorf("the groups are %q, and the counts %v in %v", got, s.Counts, s.With)
	}
}

func TestFailuresByClass(t *testing.T) {
	s := newSummary(Family{})
	late := func(ms int) string { return "at 5 ms: " + judge.C.Sprintf("t0-1 is %d ms late", ms) }
	s.add(Outcome{Seed: 2, Failures: []string{late(3), late(4), judge.B.Sprintf("the job has no end"), "a record is lost"}})
	s.add(Outcome{Seed: 1, Failures: []string{late(7)}})
	s.add(Outcome{Seed: 3})
	want := `A      1  a record is lost  [2]
B      1  the job has no end  [2]
C      2  at … ms: … is … ms late  [1 2]
failures by class in 3 seeds: A 1, B 1, C 2`
	if got := s.byClass(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	want = "[{ 3 [{A a record is lost [2]} {B the job has no end [2]} {C at … ms: … is … ms late [1 2]}]}]"
	if got := fmt.Sprint(tier.SeedResultsIn("    a_test.go:3: " + s.result().Line() + "\n")); got != want {
		t.Errorf("the runner reads %s, want %s", got, want)
	}
}

func TestBudget(t *testing.T) {
	counted := budget{next: 7, seeds: 5}
	take := func(b *budget) string { return fmt.Sprint(b.take(3)) }
	if got := []string{take(&counted), take(&counted), take(&counted)}; !slices.Equal(got, []string{"7 3", "10 2", "12 0"}) {
		t.Errorf("five seeds are handed out as %q", got)
	}
}

// The seed 12 ends its process, and the others still run.
func TestSeedThatCrashesItsProcess(t *testing.T) {
	f := Family{OneThread: true, Run: func(seed uint64, _ bool) Outcome {
		if seed == 12 {
			panic("oh")
		}
		return Outcome{}
	}}
	if first, n, isChild := seedsOfChild(); isChild {
		runAsChild(t, f, first, n)
		return
	}
	var got []string
	runInChildren(t, f, 11, 3, func(o Outcome) { got = append(got, fmt.Sprint(o.Seed, o.Failures)) })
	if len(got) != 3 || got[0] != "11 []" || !strings.HasPrefix(got[1], "12 [its process has failed (exit status 2): panic: oh") ||
		got[2] != "13 []" {
		t.Errorf("the outcomes are %q", got)
	}
}
