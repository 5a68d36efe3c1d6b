package coresim

//tier:background The simulation has no goroutines and no clock.

import (
	"cmp"
	"flag"
	"fmt"
	"runtime/debug"
	"slices"
	"testing"

	"baton/testbed/judge"
	"baton/testbed/judge/seeds"
	"baton/testbed/kit/tier"
)

var seedFlag = flag.Uint64("seed", 0, "replay this seed with its trace")
var slowFlag = flag.Bool("slow", false, "TestSeed: replay the seed with slow brokers")
var firstFlag = flag.Uint64("first", max(1, tier.FirstSeed()), "the first seed of each family")

// TestSeed replays one seed: go test ./testbed/planner/coresim -run TestSeed -seed=N -v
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

// family is one kind of seeds.
type family struct {
	run     func(seed uint64, trace bool) Result
	usual   int // how many seeds it has in the running tier
	percent int // its share of the seeds of a release
}

// sized returns the number of seeds in the running tier, for a family that has some number in the last one.
func sized(most int) int { return min(most, defaultSeeds, tier.Pick(min(most/2, 200), 500, most)) }

func (f family) search(t *testing.T) *seeds.Summary {
	t.Helper()
	return seeds.Search(t, seeds.Family{First: *firstFlag, Usual: f.usual, World: tier.Coresim, Percent: f.percent,
		Again: func(seed uint64) string {
			return fmt.Sprintf("BATON_SIM_SEEDS=1 go test ./testbed/planner/coresim -run '%s$' -first=%d", t.Name(), seed)
		},
		Run: func(seed uint64, alone bool) (o seeds.Outcome) {
			defer func() {
				if r := recover(); r != nil {
					o.Failures, o.Details = []string{fmt.Sprint("panic: ", r)}, string(debug.Stack())
				}
			}()
			r := f.run(seed, alone)
			return seeds.Outcome{Failures: r.Failures, Details: r.Trace, Length: r.Steps, Counts: r.Marks}
		}})
}

// TestSeeds has the ordinary faults. Every third seed runs again with slow brokers, which makes a quarter of the runs. That is a run of its
// own, because other times lead to other faults.
func TestSeeds(t *testing.T) {
	family{usual: sized(2000), percent: 17, run: func(seed uint64, trace bool) Result {
		r := runSeed(seed, false, trace)
		if seed%3 == 0 && !slices.ContainsFunc(r.Failures, judge.EndsRun) {
			slow := runSeed(seed, true, trace)
			for _, message := range slow.Failures {
				r.Failures, r.Trace = append(r.Failures, message+"\n  that is with slow brokers"), slow.Trace
			}
			for mark, n := range slow.Marks {
				r.Marks[mark] += n
			}
		}
		return r
	}}.search(t)
}

// TestSameSeedSameTrace: two runs of one seed do not differ in one byte.
func TestSameSeedSameTrace(t *testing.T) {
	t.Parallel()
	for n := uint64(1); n <= tier.Pick[uint64](4, 20, 20); n++ {
		a, b := Run(n, Bugs{}, true), Run(n, Bugs{}, true)
		if a.Hash != b.Hash || a.Trace != b.Trace || a.Hash == 0 {
			t.Errorf("seed %d: hashes %x and %x", n, a.Hash, b.Hash)
		}
	}
}

// In this seed, several brokers have overdue metadata while a replaced leader is sent its state. If they are asked in the order of a map,
// about one run in eight has other requests.
func TestBrokersAreAskedInOrder(t *testing.T) {
	tier.Need(t, tier.CI)
	t.Parallel()
	const seed = 14484
	first := runPrinted(seed).Fingerprints
	for range 25 {
		if got := runPrinted(seed).Fingerprints; got != first {
			t.Fatalf("fingerprints %x and %x", first, got)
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
