// Package seeds runs the seeds of a simulation on all cores, and reports their failures by class and message. A failure ends a
// range only with -failfast.
//
// With a first seed in the last tier, a family gets its share of a release's seeds. BATON_SIM_SEEDS sets another number in any tier.
package seeds

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync"
	"testing"
	"time"

	"baton/testbed/judge/exemption"
	"baton/testbed/kit/tier"
)

// Family is one kind of seeds.
type Family struct {
	// Run simulates a seed. alone: it is the only one, so it should leave a full trace.
	Run func(seed uint64, alone bool) Outcome
	// Again returns the command that repeats a seed.
	Again func(seed uint64) string

	First  uint64
	Asked  int      // the number of seeds on the command line; 0 if there is none
	Usual  int      // the number in the running tier
	Chosen []uint64 // these run instead of Usual seeds from First

	World   tier.World
	Percent int // its share of that world's seeds in a release

	// OneThread: runs are easier to repeat with one thread, so other processes of the test run them. These also get Args.
	OneThread bool
	Args      []string
}

// Outcome is the result of a seed.
type Outcome struct {
	Seed     uint64
	Failures []string // what the judges have said, each message by itself
	Details  string   // printed below a failure, such as where the trace is
	Length   int      // how much a person has to read to understand the failure, in any unit
	Counts   Counts

	Exemptions exemption.Counts // Search sets them
}

// Counts says how often something has happened, by its name.
type Counts map[string]int

// Search runs the seeds of a family. It fails the test for each group of failures that the run does not tolerate.
func Search(t *testing.T, f Family) *Summary {
	t.Helper()
	sum := newSummary(f)
	if first, n, isChild := seedsOfChild(); isChild {
		runAsChild(t, f, first, n)
		return sum
	}
	left := budget{next: f.First, seeds: f.number(t)}
	if left.seeds == 0 {
		began := time.Now()
		for _, seed := range f.Chosen {
			sum.add(f.run(seed, false))
		}
		sum.report(t, time.Since(began))
		return sum
	}
	began, alone, workers := time.Now(), left.seeds == 1, runtime.GOMAXPROCS(0)
	add := func(o Outcome) {
		if sum.add(o) && failFast() {
			left.end()
		}
	}
	size := 1
	if f.OneThread {
		size = min(seedsPerChild, (left.seeds+workers-1)/workers)
	}
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for first, n := left.take(size); n > 0; first, n = left.take(size) {
				if f.OneThread && !alone {
					runInChildren(t, f, first, n, add)
				} else {
					add(f.run(first, alone))
				}
			}
		})
	}
	wg.Wait()
	sum.report(t, time.Since(began))
	return sum
}

// longestSeed is far more than a seed needs on a busy machine. The time-out of go test can be a day, and names no seed.
const longestSeed = 30 * time.Minute

func (f Family) run(seed uint64, alone bool) Outcome {
	defer time.AfterFunc(longestSeed, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("seed %d: it has not ended within %v; again: %s", seed, longestSeed, f.Again(seed)))
	}).Stop()
	if f.OneThread {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	}
	o := f.Run(seed, alone)
	o.Seed, o.Exemptions = seed, exemption.Take()
	return o
}

// number returns how many seeds run, or 0 if the family runs its chosen seeds.
func (f Family) number(t *testing.T) int {
	text := os.Getenv("BATON_SIM_SEEDS")
	switch {
	case f.Asked > 0:
		return f.Asked
	case text == "" && tier.Has(tier.Release) && tier.FirstSeed() != 0:
		return f.World.ReleaseSeeds() * f.Percent / 100
	case text == "":
		return f.Usual
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("BATON_SIM_SEEDS is %q; expected a number above 0", text)
	}
	return n
}

func failFast() bool { return flag.Lookup("test.failfast").Value.String() == "true" }

// budget hands out consecutive seeds, up to a number.
type budget struct {
	mu    sync.Mutex
	next  uint64
	seeds int
}

// take returns up to n seeds.
func (b *budget) take(n int) (first uint64, taken int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n = min(n, b.seeds)
	b.seeds -= n
	b.next += uint64(n)
	return b.next - uint64(n), n
}

func (b *budget) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.seeds = 0
}
