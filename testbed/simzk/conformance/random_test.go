package conformance_test

import (
	"cmp"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/tier"
	"baton/testbed/simzk/conformance"
)

// TestWalks runs the same random operations on simzk and on ZooKeeper 3.8.4, and compares all replies, Stats and events. It finds differences
// for which there is no case.
func TestWalks(t *testing.T) {
	needJava(t)
	v := conformance.Version{3, 8, 4}
	real := &conformance.Target{Server: "ZooKeeper", Addr: startZooKeeper(t, v), Version: v, MinSession: 2 * realTick, MaxSession: time.Minute}
	ours := startZkserver(t)
	seeds, steps := uint64(tier.NewSeeds(10, 200)), 500
	first, err := strconv.ParseUint(cmp.Or(os.Getenv("BATON_WALKS_SEED"), "0"), 10, 64)
	if err != nil {
		t.Fatalf("BATON_WALKS_SEED: %v", err)
	}
	for seed := first; seed < first+seeds; seed++ {
		a := conformance.Walk(&conformance.Env{TB: t, Target: real}, seed, steps)
		b := conformance.Walk(&conformance.Env{TB: t, Target: ours}, seed, steps)
		for i := range min(len(a), len(b)) {
			if a[i] != b[i] {
				t.Fatalf("seed %d, line %d:\nZooKeeper %s\nzkserver  %s\nafter\n%s", seed, i, a[i], b[i], strings.Join(b[max(0, i-10):i], "\n"))
			}
		}
		if len(a) != len(b) {
			t.Fatalf("seed %d: %d lines, %d lines", seed, len(a), len(b))
		}
	}
	t.Logf("conformance: %d walks of %d random operations agree", seeds, steps)
}
