package search

//tier:background The search has no goroutines and no clock.

import (
	"flag"
	"os"
	"runtime/debug"
	"slices"
	"testing"

	"baton/isr"
	"baton/testbed/kit/tier"
)

var (
	faults = flag.Int("faults", 0, "the number of faults in a schedule; 0: that of the tier")
	only   = flag.String("only", "", "the faults of the schedules to try, as in the name of a finding")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // a run leaves nothing but garbage
	os.Exit(m.Run())
}

// situations has the actions. CI searches the variant deep with two faults, and the tier of a release with three.
var situations = []struct {
	name, deep string
	costly     bool // the first tier has only its plain variant, and CI searches the others with one fault
	Case
}{
	{"move", "plain", false, Case{Action: Step, Replicas: isr.Set{1}, Target: isr.Set{2}, Leader: 1}},
	{"step", "", true, Case{Action: Step, Replicas: isr.Set{1, 2}, Target: isr.Set{2, 3}, Leader: 1}},
	{"step-of-two", "", true, Case{Action: Step, Replicas: isr.Set{1, 2}, Target: isr.Set{3, 4}, Leader: 1}},
	{"higher-factor", "", true, Case{Action: Step, Replicas: isr.Set{1}, Target: isr.Set{1, 2}, Leader: 1}},
	{"lower-factor", "", true, Case{Action: Step, Replicas: isr.Set{1, 2, 3}, Target: isr.Set{2, 3}, Leader: 1}},
	{"beside-lost", "", true, Case{Action: Step, Replicas: isr.Set{1, 3}, Target: isr.Set{2, 3}, Leader: 1, Offline: isr.Set{3}}},
	{"repair", "unclean", false, Case{Action: Repair, Replicas: isr.Set{1, 3}, Target: isr.Set{1, 2}, Leader: 1, Offline: isr.Set{3}}},
	{"repair-of-two", "", true, Case{Action: Repair, Replicas: isr.Set{1, 4, 5}, Target: isr.Set{1, 2, 3}, Leader: 1,
		Offline: isr.Set{4, 5}}},
	{"drain", "plain", false, Case{Action: Drain, Replicas: isr.Set{1, 2}, Leader: 1}},
	{"preferred", "incomplete", false, Case{Action: PreferredElection, Replicas: isr.Set{2, 1}, Leader: 1}},
	{"stall", "small-isr", false, Case{Action: ReplaceStalled, Replicas: isr.Set{1, 2, 3}, Leader: 1}},
}

// variants change the starting state or the topic's settings, and report whether that is possible in a situation.
var variants = []struct {
	name  string
	apply func(*Case) bool
}{
	{"plain", func(*Case) bool { return true }},
	{"unclean", func(c *Case) bool { c.Unclean = true; return true }},
	{"min-isr", func(c *Case) bool { c.MinISR = 2; return len(c.Replicas) > 1 }},
	{"incomplete", func(c *Case) bool { c.Incomplete = 2; return c.Replicas.Has(2) }},
	{"small-isr", func(c *Case) bool {
		c.MinISR, c.Lagging = 2, slices.Max(c.Replicas)
		return c.Lagging > 1 && c.Offline == nil
	}},
}

// faultsInTier returns the number of faults in a case, or 0 if the tier leaves the case out.
func faultsInTier(deep, costly bool) int {
	switch {
	case deep:
		return tier.Pick(1, 2, 3)
	case costly:
		return tier.Pick(0, 1, 2)
	case tier.Limited(): // CI has searched the case with two faults
		return 0
	}
	return tier.Pick(1, 2, 2)
}

func eachCase(t *testing.T, faultsOf func(deep, costly bool) int, test func(t *testing.T, c Case, faults int)) {
	t.Helper()
	for _, s := range situations {
		for _, v := range variants {
			n := faultsOf(v.name == s.deep, s.costly && v.name != "plain")
			if c, name := s.Case, s.name+"/"+v.name; v.apply(&c) && n > 0 {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					test(t, c, n)
				})
			}
		}
	}
}

func TestSchedules(t *testing.T) {
	eachCase(t, faultsInTier, func(t *testing.T, c Case, inTier int) {
		o := Options{Faults: inTier}
		if *faults > 0 {
			o.Faults = min(*faults, MaxFaults)
		}
		if *only != "" {
			o = Options{Faults: MaxFaults, Only: *only}
		}
		check(t, c, o)
	})
}

// The search merges states that the planner could tell apart. This test shows that no single fault is missed because of that.
func TestEveryPoint(t *testing.T) {
	tier.Need(t, tier.CI)
	eachCase(t, func(_, _ bool) int { return 1 }, func(t *testing.T, c Case, n int) {
		check(t, c, Options{Faults: n, EveryPoint: true})
	})
}

// check prints the shortest failing schedule in full, and names the others.
func check(t *testing.T, c Case, o Options) {
	t.Helper()
	result := Search(c, o)
	t.Logf("up to %d faults: %d schedules, and %d without the action", o.Faults, result.Schedules, result.Baselines)
	for _, f := range result.Findings {
		if t.Failed() && !testing.Verbose() {
			t.Errorf("%s (%d schedules): %s", f.Name, f.Schedules, f.Harm)
		} else {
			t.Errorf("%s (%d schedules): %s\n%s", f.Name, f.Schedules, f.Harm, f.Trace)
		}
	}
}
