package coresim

import (
	"slices"
	"strconv"
	"testing"
)

// TestDrains drains brokers while brokers and Batons fail and other controllers take over. All invariants hold, and at the end the leaders are away.
func TestDrains(t *testing.T) {
	t.Parallel()
	kinds := slices.Concat(allFaults, slices.Repeat([]func(*sim){(*sim).changeDrained}, len(allFaults)/2))
	marks := map[string]int{}
	total := min(seeds(t, 200), 2000)
	for n := 1; n <= total; n++ {
		r := run(uint64(n), Bugs{}, false, kinds)
		if r.Fail != "" {
			t.Errorf("seed %d: %s", n, r.Fail)
		}
		for k, v := range r.Marks {
			marks[k] += v
		}
	}
	for _, k := range []string{"drained", "leader-drained", "drained-leads", "claimed", "rival"} {
		if marks[k] == 0 {
			t.Error("never seen: "+k, strconv.Itoa(total), "seeds")
		}
	}
	t.Log(marks)
}
