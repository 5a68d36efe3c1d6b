package sim

import (
	"fmt"
	"testing"

	"baton/testbed/kit/tier"
)

// TestConflicts: the controller finds unknown state changes in the middle of a batch, and brokers are only sent states that were
// written.
func TestConflicts(t *testing.T) {
	n := min(tier.Pick(10, 10, 30), 30/slower)
	if *count > 0 {
		n = *count
	}
	for i := range n {
		seed := *first + uint64(i)
		r := runSeed(t, Config{Seed: seed, Full: n == 1}, RunConflicts)
		if r.Err != nil {
			t.Error(fmt.Errorf("seed %d: %w\n  trace: %s\n  again: go test ./testbed/sim -run TestConflicts -seed %d -seeds 1", seed, r.Err, traceFile(seed), seed))
			if failFast() {
				return
			}
		}
	}
}
