package sim

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"baton/partition"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// Large changes: a standby does not watch states meanwhile, and reads the active Baton's write log instead. A fault hits the active Baton at one of its
// steps, and the requests of the next one show which states it has used (history/sent_states.go). With one state in each transaction, a change of two
// dozen partitions is large, and each state is a step.

// largeChange is an operation on cachedTopic.
type largeChange struct {
	name  string
	steps int // at most, without a fault
	// before runs when the topic exists, change when the standby's cache is current.
	before, change func(context.Context, *world)
}

var (
	largeLists = slices.Repeat([][]int32{{1, 2}, {2, 3}, {3, 1}, {3, 2}}, 6)

	largeChanges = []largeChange{
		{name: "broker lost", steps: 56, change: func(_ context.Context, w *world) { w.fail(w.brokers[2]) }},
		{name: "controlled shutdown", steps: 66, change: func(ctx context.Context, w *world) { w.stop(ctx, w.brokers[2]) }},
		{name: "preferred election", steps: 44, change: func(ctx context.Context, w *world) { w.electPreferredLeaders(ctx) },
			before: func(ctx context.Context, w *world) {
				w.fail(w.brokers[2])
				time.Sleep(time.Second)
				w.restart(ctx, w.brokers[2])
			}},
		{name: "reassignment", steps: 100, change: func(ctx context.Context, w *world) {
			var ids []partition.ID
			for n := range int32(len(largeLists) / 2) {
				ids = append(ids, partition.ID{Topic: cachedTopic, Number: n})
				w.mayEnd(ids[n], []int32{1, 3})
			}
			w.reassignTo(ctx, []int32{1, 3}, ids...)
		}},
		{name: "deletion and creation", steps: 95, change: func(ctx context.Context, w *world) {
			w.create(ctx, otherTopics[0], largeLists[:16])
			w.delete(ctx, cachedTopic)
		}},
	}
)

// largePoint returns the change, the fault and the step of a seed. Each combination comes once in as many seeds as the change with the most steps has
// combinations, and a few seeds are spread over all steps.
func largePoint(seed uint64) (c largeChange, fault Fault, step int) {
	const spread = 37 // no number of steps is a multiple of it
	changes, faults := uint64(len(largeChanges)), uint64(len(Faults()))
	c, fault = largeChanges[seed%changes], Faults()[seed/changes%faults]
	return c, fault, 1 + int((seed/changes/faults+seed%(changes*faults))*spread%uint64(c.steps))
}

// largeResult says what a run has tested.
type largeResult struct {
	steps    int  // that were counted
	injected bool // the step was reached
	// duringPause: a standby has claimed while it did not watch states, and has used its cache.
	duringPause bool
}

// runLarge runs the crash point of a seed, or only counts the steps. It must be called in a testing/synctest bubble.
func runLarge(cfg Config, onlyCount bool) (r Result, l largeResult) {
	c, fault, step := largePoint(cfg.Seed)
	if onlyCount {
		step = 0
	}
	rng := rand.New(rand.NewPCG(cfg.Seed, 0))
	w := &images{world: &world{cfg: cfg, rng: rng, mix: mix{brokers: 3, batons: 2, minISR: 1, maxBatch: 1, lists: initialReplicas,
		latency: []time.Duration{300 * time.Microsecond, 3 * time.Millisecond}[rng.IntN(2)], elections: fault == HandBack && !onlyCount}}}
	w.onRecursiveWatch = w.addCache
	s := &stepper{w: w.world, atStep: step, fault: fault}
	r = w.run(func(ctx context.Context) error {
		w.trace.add("%s, %s at step %d", c.name, fault, step)
		if err := w.prepareLarge(ctx, c); err != nil {
			return err
		}
		if !onlyCount && rng.IntN(4) == 0 {
			w.disturb()
		}
		claimedInPause := w.watchPauses()
		warm, _ := w.loads()
		s.start()
		w.wg.Go(func() { c.change(ctx, w.world) })
		time.Sleep(2 * time.Second)
		l.steps, l.injected = s.end()
		if used, _ := w.loads(); used > warm {
			l.duringPause = claimedInPause.Load()
		}
		if l.injected && fault != KillBefore && fault != KillAfter {
			time.Sleep(operationTime - 2*time.Second)
		}
		s.markKilled()
		w.heal(ctx)
		return w.settle(ctx)
	})
	return r, l
}

func (w *images) prepareLarge(ctx context.Context, c largeChange) error {
	healthy := func() bool { return w.unhealthy() == nil }
	if err := w.await(ctx, healthy); err != nil {
		return err
	}
	w.create(ctx, cachedTopic, largeLists)
	err := w.await(ctx, func() bool { return w.history.Topic(cachedTopic) != 0 && healthy() })
	if err == nil && c.before != nil {
		c.before(ctx, w.world)
		err = w.await(ctx, healthy)
	}
	time.Sleep(time.Second) // that was a large change, too
	return errors.Join(err, w.await(ctx, func() bool { return w.warm(ctx) }))
}

// watchPauses returns whether a standby has set its watch again only after a claim.
func (w *images) watchPauses() *atomic.Bool {
	var claimed atomic.Bool
	pausedIn := map[int64]int32{} // controller epochs by session; only ZooKeeper's goroutine uses it
	w.faults = append(w.faults, w.zk.Inject(simzk.Fault{Match: func(r simzk.Request) bool {
		switch epoch := pausedIn[r.Session]; {
		case r.Op == jute.OpRemoveWatches:
			pausedIn[r.Session] = w.history.Role().Epoch
		case r.Op == jute.OpAddWatch && epoch != 0:
			claimed.CompareAndSwap(false, epoch < w.history.Role().Epoch)
			delete(pausedIn, r.Session)
		}
		return false
	}}))
	return &claimed
}

// end returns how many steps were counted, and whether the fault was injected. After that none is.
func (s *stepper) end() (steps int, injected bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.atStep = 0
	return len(s.steps), s.injected
}
