package sim

import (
	"runtime"
	"testing"

	"baton/testbed/kit/tier"
)

// largeSeeds is the number of seeds in a full run. 3,000 have each fault at each step of each change.
const largeSeeds = 120

// TestLargeChanges: the active Baton is killed, cut off or replaced at a step of a large change, while the standby does not watch states. The standby
// must not send states that were replaced before its claim, and the cluster must become healthy.
func TestLargeChanges(t *testing.T) {
	tier.Need(t, tier.CI)
	run := func(cfg Config) (Result, imageFigures) {
		r, l := runLarge(cfg, false)
		return r, imageFigures{Injected: boolCount(l.injected), DuringPause: boolCount(l.duringPause)}
	}
	short := len(largeChanges) * len(Faults()) // each fault in each change
	all, summed := imageTest{name: "TestLargeChanges", seeds: largeSeeds, short: short, chunk: 25, run: run}.runAll(t)
	if !summed {
		return
	}
	t.Logf("%d faults were injected; %d standbys claimed while they did not watch states, and used their cache", all.Injected, all.DuringPause)
	if !t.Failed() && all.Seeds >= 100 && (all.Injected < all.Seeds/2 || all.DuringPause < all.Seeds/20) {
		t.Error("expected more of them")
	}
}

// The seeds of TestLargeChanges reach the last step of each change.
func TestStepsOfLargeChanges(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for seed, c := range largeChanges {
		var l largeResult
		r := runSeed(t, Config{Seed: uint64(seed)}, func(cfg Config) (r Result) {
			r, l = runLarge(cfg, true)
			return r
		})
		t.Logf("%s: %d steps", c.name, l.steps)
		if r.Err != nil || l.steps > c.steps || l.steps < c.steps/2 {
			t.Errorf("%s has %d steps, expected a little less than %d: %v", c.name, l.steps, c.steps, r.Err)
		}
	}
}

func boolCount(b bool) int {
	if b {
		return 1
	}
	return 0
}
