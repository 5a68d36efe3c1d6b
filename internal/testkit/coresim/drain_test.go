package coresim

import (
	"slices"
	"testing"
)

// TestDrains drains brokers while brokers and Batons fail and other controllers take over. All invariants hold, and at the end the leaders are away.
func TestDrains(t *testing.T) {
	t.Parallel()
	kinds := slices.Concat(allFaults, slices.Repeat([]func(*sim){(*sim).changeDrained}, len(allFaults)/2))
	drain := func(seed uint64, trace bool) Result { return run(seed, Bugs{}, trace, kinds) }
	family{drain, sized(200), 3}.search(t).Expect(t, 100, "drained", "leader-drained", "drained-leads", "claimed", "rival")
}
