package coresim

//tier:background The simulation has no goroutines and no clock.

import (
	"cmp"
	"flag"
	"os"
	"slices"
	"strconv"
	"testing"

	"baton/internal/testkit/exemption"
	"baton/internal/testkit/tier"
)

var seedFlag = flag.Uint64("seed", 0, "replay this seed with its trace")
var slowFlag = flag.Bool("slow", false, "TestSeed: replay the seed with slow brokers")
var firstFlag = flag.Uint64("first", max(1, tier.FirstSeed()), "TestSeeds: the first seed")

// TestSeed replays one seed: go test ./internal/testkit/coresim -run TestSeed -seed=N -v
func TestSeed(t *testing.T) {
	r := runSeed(cmp.Or(*seedFlag, 1), *slowFlag, *seedFlag != 0)
	t.Logf("seed %d: %d steps, %d acknowledged, hash %x, marks %v\n%s", r.Seed, r.Steps, r.Acked, r.Hash, r.Marks, r.Trace)
	if r.Fail != "" {
		t.Fatal(r.Fail)
	}
}

func runSeed(seed uint64, slow, trace bool) Result {
	s := newSim(seed, Bugs{}, trace)
	if slow {
		s.with(withSlowBrokers)
	}
	return s.run(nil)
}

func seeds(t *testing.T, normal int) int {
	t.Helper()
	v := os.Getenv("BATON_SIM_SEEDS")
	if v == "" {
		return min(normal, defaultSeeds, tier.Pick(min(normal/2, 200), 500, normal))
	}
	n, err := strconv.Atoi(v)
	if err != nil {
		t.Fatalf("BATON_SIM_SEEDS: %v", err)
	}
	return n
}

// TestSeeds runs many seeds; BATON_SIM_SEEDS says how many. Every third seed runs again with slow brokers, which makes a quarter of the
// runs. That is a run of its own, because other times lead to other faults.
func TestSeeds(t *testing.T) {
	const shards = 8
	total := seeds(t, 2000)
	exemption.Take()
	t.Cleanup(func() { t.Logf("exemptions in %d seeds:\n%v", total, exemption.Take()) })
	for shard := range shards {
		t.Run(strconv.Itoa(shard), func(t *testing.T) {
			t.Parallel()
			for n := *firstFlag + uint64(shard); n < *firstFlag+uint64(total); n += shards {
				passed := check(t, n, false)
				if n%3 == 0 {
					passed = check(t, n, true) && passed
				}
				if !passed && flag.Lookup("test.failfast").Value.String() == "true" {
					return
				}
			}
		})
	}
}

func check(t *testing.T, seed uint64, slow bool) (passed bool) {
	t.Helper()
	r := runSeed(seed, slow, false)
	if r.Fail != "" {
		t.Errorf("seed %d: %s\nreplay: go test ./internal/testkit/coresim -run 'TestSeed$' -seed=%d -slow=%t -v", seed, r.Fail, seed, slow)
	}
	return r.Fail == ""
}

// TestSameSeedSameTrace: two runs of one seed do not differ in one byte.
func TestSameSeedSameTrace(t *testing.T) {
	t.Parallel()
	for n := uint64(1); n <= 20; n++ {
		a, b := Run(n, Bugs{}, true), Run(n, Bugs{}, true)
		if a.Hash != b.Hash || a.Trace != b.Trace || a.Hash == 0 {
			t.Errorf("seed %d: hashes %x and %x", n, a.Hash, b.Hash)
		}
	}
}

// TestCoverage: over some hundred seeds everything the simulation is for does happen.
func TestCoverage(t *testing.T) {
	tier.Need(t, tier.CI)
	t.Parallel()
	marks, acked := map[string]int{}, 0
	missing := []string{
		"claimed", "conflict", "fenced", "ack-lost", "own-write-as-conflict", "stale-broker-epoch", "stale-controller-epoch",
		"zombie-frame", "controlled-shutdown", "created", "auto-created", "rival", "removed", "bounce-seen", "unclean", "call-answer-lost",
		"rescued", "rescued-by-another-than-the-first", "measured-silent", "measurement-lost", "named-elected", "named-outdated",
		"elected-on-request", "preferred-znode", "balanced",
		"old-leader-wrote", "old-leader-refused", "stop-with-equal-epoch",
		"reassigned", "reassign-accepted", "reassign-refused", "reassign-cancelled", "legacy-done", "rival-reassigns", "rival-finishes",
		"request-rejected", "deleted", "deletion-answered", "marker-refuted", "added-while-deleted", "grown",
		"outage", "outage-with-loss", "outage-with-empty-disks", "forgotten",
	}
	for n := uint64(1); n <= 300 || len(missing) > 0 && n <= 2000; n++ { // some things happen once in hundreds of seeds
		r := Run(n, Bugs{}, false)
		acked += r.Acked
		for k, v := range r.Marks {
			marks[k] += v
		}
		missing = slices.DeleteFunc(missing, func(k string) bool { return marks[k] > 0 })
	}
	t.Logf("%d records acknowledged, %v", acked, marks)
	if len(missing) > 0 {
		t.Errorf("never seen: %v", missing)
	}
}
