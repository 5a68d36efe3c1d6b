package coresim

import (
	"slices"
	"testing"
)

// TestDrains drains brokers while brokers and Batons fail and other controllers take over. All invariants hold, and at the end the leaders are away.
func TestDrains(t *testing.T) {
	t.Parallel()
	family{runDraining, sized(200), 3}.search(t).Expect(t, 100, "drained", "leader-drained", "drained-leads", "claimed", "rival")
}

func runDraining(seed uint64, trace bool) Result {
	return run(seed, Bugs{}, trace, slices.Concat(allFaults, slices.Repeat([]func(*sim){(*sim).changeDrained}, len(allFaults)/2)))
}
