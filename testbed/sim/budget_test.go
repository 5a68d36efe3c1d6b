package sim

import (
	"context"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/tier"
)

// What one fixed change may cost: a broker with 3,000 of 4,000 partitions is lost, and a standby runs. None of this depends on the machine. Each
// limit is about a third above the figure, which go test -v prints. A change that needs more has to say why. One that needs less than half lowers the
// limit, so that the gain cannot be lost unseen.
var budget = []struct {
	what string
	most int
}{
	{"active: requests to ZooKeeper", 210},
	{"active: kB to ZooKeeper", 590},
	{"active: kB from ZooKeeper", 320},
	{"active: control requests to brokers", 36},
	{"active: kB of control requests", 370},
	{"standby: watch events", 140},
	{"standby: kB from ZooKeeper", 20},
	{"standby, afterwards: znodes read", 5400},
	{"standby, afterwards: requests to ZooKeeper", 120}, // it reads how far the tree has come in each second with a change
	{"both: allocations", 23000},
	{"both: kB allocated", 7000},
}

func TestBudget(t *testing.T) {
	tier.Need(t, tier.CI)
	if slower > 1 {
		tier.Unable(t, "the race detector changes allocations")
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var used []int
	r := runSeed(t, Config{}, func(cfg Config) Result {
		// Transactions have a tenth of the usual size, so that this is a large change by far.
		w := &images{bulk: true, world: &world{cfg: cfg, rng: rand.New(rand.NewPCG(0, 0)),
			mix: mix{brokers: 4, batons: 2, minISR: 1, maxBatch: 25, latency: 300 * time.Microsecond, lists: [][]int32{{1, 2}, {2, 1}, {1, 2}, {2, 1}}}}}
		return w.run(func(ctx context.Context) (err error) {
			used, err = w.costOfLoss(ctx)
			return err
		})
	})
	if r.Err != nil {
		t.Fatalf("%v\n  trace: %s", r.Err, traceFile(0))
	}
	for i, b := range budget {
		t.Logf("%-45s %7d of %7d", b.what, used[i], b.most)
		if used[i] > b.most {
			t.Errorf("%s: %d, expected at most %d", b.what, used[i], b.most)
		} else if used[i] < b.most*3/8 {
			t.Errorf("%s: only %d of %d; lower the limit", b.what, used[i], b.most)
		}
	}
}

// costOfLoss returns the figures in the order of budget.
func (w *images) costOfLoss(ctx context.Context) ([]int, error) {
	const states = 3000
	if err := w.await(ctx, func() bool { return w.unhealthy() == nil }); err != nil {
		return nil, err
	}
	w.create(ctx, cachedTopic, slices.Repeat([][]int32{{1, 2, 3}, {2, 3, 4}, {3, 4, 1}, {4, 1, 2}}, states/3))
	if err := w.await(ctx, func() bool { return w.history.Topic(cachedTopic) != 0 && w.unhealthy() == nil }); err != nil {
		return nil, err
	}
	time.Sleep(9 * time.Second) // the creation is a large change, too
	active := w.active()
	standby := w.batons[1-slices.Index(w.batons, active)]
	count := func() []int {
		a, s := &active.net.traffic, &standby.net.traffic
		all, _ := w.counters()
		return []int{int(a.zooKeeperRequests.Load()), int(a.toZooKeeper.Load() / 1000), int(a.fromZooKeeper.Load() / 1000), int(a.controlRequests.Load()),
			int(a.toBrokers.Load() / 1000), all["baton_image_events_total"], int(s.fromZooKeeper.Load() / 1000), all["baton_image_reads_total"],
			int(s.zooKeeperRequests.Load())}
	}
	const during = 7 // figures that end with the change
	used, writes := count(), w.history.Writes()
	objects, bytes := allocated(func() {
		w.fail(w.brokers[3])
		for limit := time.Now().Add(within); w.history.Writes() < writes+states && time.Now().Before(limit); {
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(300 * time.Millisecond) // brokers are sent the last states
	})
	ended := count()
	time.Sleep(9 * time.Second)
	for i, n := range count() {
		if i < during {
			used[i] = ended[i] - used[i]
		} else {
			used[i] = n - ended[i]
		}
	}
	return append(used, objects, bytes/1000), w.broken()
}

// allocated returns what Batons allocate while f runs, without the simulation around them.
func allocated(f func()) (objects, bytes int) {
	sum := func() (objects, bytes int) {
		for range 3 { // the profile is up to two collections old
			runtime.GC()
		}
		n, _ := runtime.MemProfile(nil, true)
		records := make([]runtime.MemProfileRecord, n+1000)
		n, _ = runtime.MemProfile(records, true)
		for i := range records[:n] {
			if r := &records[i]; byBaton(r.Stack()) {
				objects, bytes = objects+int(r.AllocObjects), bytes+int(r.AllocBytes)
			}
		}
		return objects, bytes
	}
	objectsBefore, bytesBefore := sum()
	rate := runtime.MemProfileRate
	runtime.MemProfileRate = 1
	f()
	runtime.MemProfileRate = rate
	objects, bytes = sum()
	return objects - objectsBefore, bytes - bytesBefore
}

func byBaton(stack []uintptr) (found bool) {
	for frames, more := runtime.CallersFrames(stack), true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		for _, world := range []string{"sim", "judge/zkhistory", "kit/load"} { // also simbroker and simzk
			if strings.HasPrefix(f.Function, "baton/testbed/"+world) {
				return false
			}
		}
		found = found || strings.HasPrefix(f.Function, "baton/")
	}
	return found
}
