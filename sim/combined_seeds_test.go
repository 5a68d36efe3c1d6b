package sim

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"baton/admin"
	"baton/internal/testkit/exemption"
	"baton/internal/testkit/tier"
)

// A combined seed lets Baton's own mechanisms meet: lost oldest records, stalls, jobs, automatic repair, drains, unclean topics and
// failovers. The other files with this prefix have its cluster, its events, its rules, and the table of the pairs that have met.

// healsWithin is enough for the longest absence after a loss of records, a cancellation, and a copy to the slowest disk.
const healsWithin = 5 * time.Minute

// combinedFigures sums up combined seeds.
type combinedFigures struct {
	Seeds, Forced int
	Met           meetings
	Exemptions    exemption.Counts
	Failed        []string
}

func (f *combinedFigures) add(o *combinedFigures) {
	f.Seeds, f.Forced, f.Failed = f.Seeds+o.Seeds, f.Forced+o.Forced, append(f.Failed, o.Failed...)
	f.Met.add(&o.Met)
	f.Exemptions.Add(o.Exemptions)
}

// TestCombinedSeeds runs seeds in processes with one thread each, like TestSeeds.
func TestCombinedSeeds(t *testing.T) {
	n := cmp.Or(*count, tier.Pick(12, 100, tier.NewSeeds(300, 2000)))
	if os.Getenv(childEnv) != "" {
		report, err := json.Marshal(combineHere(t, *first, n))
		if err != nil {
			t.Fatal(err)
		}
		fmt.Println(reportLine + string(report))
		return
	}
	all := seedsInChildren(t, n, (*combinedFigures).add, func(why string) *combinedFigures { return &combinedFigures{Failed: []string{why}} })
	for _, what := range all.Failed {
		t.Error(what)
	}
	t.Logf("%d seeds, %d failed; seeds in which two mechanisms were at work at the same time:\n%v", all.Seeds, len(all.Failed), &all.Met)
	t.Logf("%d elections after a failure had to choose a replica without its oldest records, or could not know of that", all.Forced)
	t.Logf("exemptions:\n%v", all.Exemptions)
	if missing := all.Met.missing(); all.Seeds >= 100 && len(missing) > 0 {
		t.Errorf("these have never met: %q", missing)
	}
}

// seedsInChildren runs n seeds of the test in other processes, and adds up their figures. failure returns those of a process without any.
func seedsInChildren[F any](t *testing.T, n int, add func(all, f *F), failure func(text string) *F) *F {
	var all F
	var mu sync.Mutex
	var wg sync.WaitGroup
	turns := make(chan struct{}, runtime.GOMAXPROCS(0))
	for at := 0; at < n; at += chunk {
		turns <- struct{}{}
		wg.Go(func() {
			defer func() { <-turns }()
			f, from := new(F), *first+uint64(at)
			out, err := inChild(t, t.Name(), fmt.Sprint("-seed=", from), fmt.Sprint("-seeds=", min(chunk, n-at)))
			if found, bad := reported(out, f); !found || bad != nil {
				last := lastSeed(out, from)
				f = failure(fmt.Sprintf("seed %d: %v\n  again: %s\n%s", last, err, repeatSeed(t, last), out))
			}
			mu.Lock()
			defer mu.Unlock()
			add(&all, f)
		})
	}
	wg.Wait()
	return &all
}

func combineHere(t *testing.T, from uint64, n int) *combinedFigures {
	var all combinedFigures
	for seed := from; seed < from+uint64(n); seed++ {
		var c *combined
		r := runSeed(t, Config{Seed: seed, Full: n == 1}, func(cfg Config) Result { c = newCombined(cfg); return c.run() })
		f := combinedFigures{Seeds: 1, Forced: c.watch.forced, Met: c.watch.met, Exemptions: exemption.Take()}
		if r.Err != nil {
			f.Failed = []string{fmt.Sprintf("seed %d: %v\n  trace: %s\n  again: %s", seed, r.Err, traceFile(seed), repeatSeed(t, seed))}
		}
		if all.add(&f); r.Err != nil && failFast() {
			break
		}
	}
	return &all
}

func repeatSeed(t *testing.T, seed uint64) string {
	return fmt.Sprintf("go test ./sim -run %s -seed %d -seeds 1", t.Name(), seed)
}

// run must be called in a testing/synctest bubble.
func (c *combined) run() (r Result) {
	if err := c.open(); err != nil {
		return Result{Err: err}
	}
	ctx, cancel := context.WithCancel(context.Background())
	if r.Err = c.build(ctx); r.Err == nil {
		c.wg.Go(func() { c.watch.run(ctx) })
		r.Err = c.play(ctx)
	}
	if r.Err == nil {
		r.Err = c.end(ctx)
	}
	c.trace.add("step: the end: %s", errText(r.Err))
	cancel()
	c.close()
	r.Trace = c.trace.text()
	return r
}

// end repairs everything, and waits until the cluster is healthy and each partition has accepted another write.
func (c *combined) end(ctx context.Context) error {
	c.trace.add("step: the faults end")
	c.watch.healed.Store(true)
	var why error
	for began := time.Now(); time.Since(began) < healsWithin; time.Sleep(2 * time.Second) {
		if err := c.broken(); err != nil {
			return err
		}
		if why = c.tidyUp(ctx); why == nil {
			c.disks.Lock()
			defer c.disks.Unlock()
			c.checkLeadersLogs()
			return c.broken()
		}
	}
	return fmt.Errorf("not healthy %v after the faults ended: %w", healsWithin, why)
}

// tidyUp does what an operator does after the faults, and returns why the cluster is not healthy yet.
func (c *combined) tidyUp(ctx context.Context) error {
	if slices.ContainsFunc(c.servers, func(s *server) bool { return !s.works() }) {
		return errors.New("a broker does not work")
	}
	if j := c.history.Job(); j != nil && !j.Ended() {
		if j.State != "cancelling" {
			c.operator.change(ctx, admin.CancelJob, 0)
		}
		return fmt.Errorf("the job is %s", j.State)
	}
	for _, p := range c.history.Partitions() {
		if c.acceptLoss(ctx, p); c.records.idle(p.ID) {
			return fmt.Errorf("%v accepts no writes: %+v", p.ID, p)
		}
	}
	return c.unhealthy()
}
