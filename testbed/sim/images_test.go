package sim

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"time"

	"baton/testbed/kit/tier"
)

// imageSeeds is the number of seeds in a full run. One in bulkEvery is a bulk run.
const imageSeeds = 48

// imageFigures sums up many runs.
type imageFigures struct {
	Seeds, Used, Refused, States int
	Injected, DuringPause        int      // of large changes
	Failed                       []string `json:",omitempty"`
}

func (f *imageFigures) add(o imageFigures) {
	f.Seeds, f.Used, f.Refused, f.States = f.Seeds+o.Seeds, f.Used+o.Used, f.Refused+o.Refused, f.States+o.States
	f.Injected, f.DuringPause, f.Failed = f.Injected+o.Injected, f.DuringPause+o.DuringPause, append(f.Failed, o.Failed...)
}

// TestImages: a standby takes over while its cache lags or is cut off, and while states are written, in some seeds 10,000 of them. It
// must not send states that were replaced before its claim, and the cluster must become healthy.
func TestImages(t *testing.T) {
	tier.Need(t, tier.CI)
	run := func(cfg Config) (r Result, f imageFigures) {
		r, f.Used, f.Refused, f.States = RunImages(cfg)
		return r, f
	}
	all, summed := imageTest{name: "TestImages", seeds: imageSeeds, short: bulkEvery, chunk: bulkEvery / 2, run: run}.runAll(t)
	if !summed {
		return
	}
	t.Logf("%d takeovers with a cache, %d without, %d states written before", all.Used, all.Refused, all.States)
	if !t.Failed() && (all.Used == 0 || all.Refused == 0) {
		t.Error("expected takeovers both with and without a cache")
	}
}

// imageTest is a test of standby caches with many seeds.
type imageTest struct {
	name                string
	seeds, short, chunk int // in the last tier, in CI, and in one process
	run                 func(Config) (Result, imageFigures)
}

// runAll runs the seeds. summed is false if this process has run only some of them.
func (x imageTest) runAll(t *testing.T) (all imageFigures, summed bool) {
	n := min(x.seeds/slower, tier.Pick(x.short, x.short, x.seeds))
	if env, err := strconv.Atoi(os.Getenv("BATON_IMAGE_SEEDS")); err == nil {
		n = env
	}
	if *count > 0 {
		n = *count
	}
	if n == 1 || os.Getenv(childEnv) != "" {
		f := x.runHere(t, *first, n)
		report, err := json.Marshal(f)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Println(reportLine + string(report))
		return f, false
	}
	start := time.Now()
	var mu sync.Mutex
	var wg sync.WaitGroup
	chunks := make(chan int)
	for range runtime.GOMAXPROCS(0) { // each chunk runs in a process with one thread, as in TestSeeds
		wg.Go(func() {
			for at := range chunks {
				f, err := x.runChild(t, *first+uint64(at), min(x.chunk, n-at))
				mu.Lock()
				all.add(f)
				for _, what := range f.Failed {
					t.Error(what)
				}
				if err != nil {
					t.Error(err)
				}
				mu.Unlock()
			}
		})
	}
	for at := 0; at < n; at += x.chunk {
		if mu.Lock(); t.Failed() && failFast() {
			n = at
		}
		mu.Unlock()
		chunks <- at
	}
	close(chunks)
	wg.Wait()
	t.Logf("%d seeds in %v, %d failed", all.Seeds, time.Since(start).Round(time.Millisecond), len(all.Failed))
	return all, true
}

func (x imageTest) runChild(t *testing.T, from uint64, n int) (f imageFigures, err error) {
	out, err := inChild(t, x.name, fmt.Sprint("-seed=", from), fmt.Sprint("-seeds=", n))
	if found, bad := reported(out, &f); found {
		return f, bad
	}
	last := lastSeed(out, from)
	return f, fmt.Errorf("seed %d: %w\n  again: %s\n%s", last, err, x.again(last), out)
}

func (x imageTest) again(seed uint64) string {
	return fmt.Sprintf("go test ./testbed/sim -run %s -seed %d -seeds 1", x.name, seed)
}

// runHere runs seeds in this process.
func (x imageTest) runHere(t *testing.T, from uint64, n int) (f imageFigures) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for i := range n {
		seed := from + uint64(i)
		var one imageFigures
		r := runSeed(t, Config{Seed: seed, Full: n == 1}, func(cfg Config) (r Result) {
			r, one = x.run(cfg)
			return r
		})
		one.Seeds = 1
		if r.Err != nil {
			one.Failed = []string{fmt.Sprintf("seed %d: %v\n  trace: %s\n  again: %s", seed, r.Err, traceFile(seed), x.again(seed))}
			t.Error(one.Failed[0])
		}
		if f.add(one); r.Err != nil && failFast() {
			break
		}
	}
	return f
}
