package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// Takeovers by a standby with a cache of topics and states (its image). States are written while the cache lags or is cut off, and then
// the standby becomes active. Its requests to brokers show which states it used (history/sent_states.go).

// cachedTopic is the topic whose states are written. It has no producer.
const cachedTopic = "s"

// images is a world with standbys that have a cache.
type images struct {
	*world
	bulk     bool
	sessions []int64 // sessions of the caches' connections; guarded by the world's lock
	// Number of takeovers by standbys that had a current cache before the fault, by whether they used it.
	used, refused int
	states        int // number of states written between fault and takeover
}

// bulkStates is the number of partitions in a bulk run. Each state is written when a broker fails, and again when it has restarted.
const bulkStates = 5000

func newImages(cfg Config) *images {
	w := newWorld(cfg)
	latency := []time.Duration{300 * time.Microsecond, 3 * time.Millisecond, 15 * time.Millisecond}[w.rng.IntN(3)]
	w.mix = mix{brokers: 3, batons: 2 + w.rng.IntN(2), minISR: 1, latency: latency, twoActives: w.rng.IntN(2) == 0}
	x := &images{world: w, bulk: cfg.Seed%bulkEvery == bulkEvery/2}
	if x.bulk {
		w.mix.brokers, w.mix.batons, w.mix.lists = 4, 2, [][]int32{{1, 2}, {2, 1}, {1, 2}, {2, 1}}
	}
	return x
}

// bulkEvery: one of this many seeds is a bulk run, because it takes as long as all the others.
const bulkEvery = 16

// RunImages runs one seed. It must be called in a testing/synctest bubble.
func RunImages(cfg Config) (r Result, used, refused, states int) {
	w := newImages(cfg)
	w.onRecursiveWatch = w.addCache
	r = w.run(w.runRounds)
	return r, w.used, w.refused, w.states
}

// addCache stores the session of a standby's cache. Only these caches use recursive watches.
func (w *images) addCache(r simzk.Request) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sessions = append(w.sessions, r.Session)
	return false
}

// isCache reports whether a request belongs to a standby's cache.
func (w *images) isCache(r simzk.Request) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(w.sessions, r.Session)
}

// each calls f for the existing sessions of caches.
func (w *images) each(f func(session int64)) {
	for _, id := range w.zk.Sessions() {
		if w.isCache(simzk.Request{Session: id}) {
			f(id)
		}
	}
}

func (w *images) runRounds(ctx context.Context) error {
	if err := w.await(ctx, func() bool { return w.unhealthy() == nil }); err != nil {
		return err
	}
	if w.bulk {
		w.create(ctx, cachedTopic, slices.Repeat([][]int32{{3, 4}, {4, 3}}, bulkStates/2))
	} else {
		w.create(ctx, cachedTopic, w.lists(w.rng, 24, 3))
		w.create(ctx, otherTopics[0], w.lists(w.rng, 2, 3))
	}
	if err := w.await(ctx, func() bool { return w.history.Topic(cachedTopic) != 0 && w.unhealthy() == nil }); err != nil {
		return err
	}
	rounds := 1
	if !w.bulk {
		rounds += w.rng.IntN(3)
	}
	for range rounds {
		if err := w.round(ctx); err != nil {
			return err
		}
		w.heal(ctx)
		if err := w.broken(); err != nil {
			return err
		}
	}
	return w.settle(ctx)
}

// await waits for a condition that must become true.
func (w *images) await(ctx context.Context, ok func() bool) error {
	pause := 50 * time.Millisecond
	if w.bulk {
		pause *= 10 // the check takes long
	}
	for start := time.Now(); !ok(); time.Sleep(pause) {
		if err := w.broken(); err != nil {
			return err
		}
		if time.Since(start) > within || ctx.Err() != nil {
			return fmt.Errorf("not healthy after %v: warm caches: %v, %w", within, w.warm(ctx), cmp.Or(w.unhealthy(), errors.New("the cluster is healthy")))
		}
	}
	return nil
}

// round is one takeover.
func (w *images) round(ctx context.Context) error {
	ready := func() bool { return w.unhealthy() == nil && w.warm(ctx) }
	if err := w.await(ctx, ready); err != nil {
		return err
	}
	if !w.bulk { // some leaders are not the preferred ones, so an election writes states even if all brokers are online
		m := w.brokers[w.rng.IntN(len(w.brokers))]
		w.fail(m)
		time.Sleep(time.Second)
		w.restart(ctx, m)
		if err := w.await(ctx, ready); err != nil {
			return err
		}
	}
	warm, cold := w.loads()
	claims, writes := w.history.Role().Epoch, w.history.Writes()
	for range 1 + w.rng.IntN(2) {
		w.disturb()
	}
	w.write(ctx)
	pause := w.rng.IntN(2)
	if w.bulk {
		pause = 0 // while states are being written
	}
	time.Sleep(w.upTo(pause, 20*time.Millisecond, 3*time.Second))
	w.states += w.history.Writes() - writes
	w.takeOver(ctx)
	var used, refused int
	if err := w.await(ctx, func() bool {
		used, refused = w.loads()
		used, refused = used-warm, refused-cold
		return w.history.Role().Epoch > claims && used+refused > 0
	}); err != nil {
		return err
	}
	time.Sleep(time.Second) // the new active Baton sends requests to brokers
	w.used, w.refused = w.used+used, w.refused+refused
	w.trace.add("takeovers with a cache: %d, without: %d", used, refused)
	return nil
}

// upTo returns a random time below the selected maximum.
func (w *images) upTo(at int, most ...time.Duration) time.Duration {
	return time.Duration(w.rng.Int64N(int64(most[at])))
}

// warm reports whether all standbys have a current cache.
func (w *images) warm(ctx context.Context) bool {
	role := w.history.Role()
	return !slices.ContainsFunc(w.batons, func(b *baton) bool {
		if b.id == role.Holder {
			return false
		}
		if b.node == nil {
			return true
		}
		s, err := b.node.Status(ctx)
		return err != nil || s.Image == nil || !s.Image.Warm
	})
}

// loads returns how many takeovers of all Batons have used a cache, and how many have not.
func (w *images) loads() (warm, cold int) {
	const name = "baton_claim_loads_total"
	all, labelled := w.counters()
	warm = labelled[[2]string{name, "warm"}]
	return warm, all[name] - warm
}

// disturb adds faults to the connections of the standbys' caches, in some cases also to later connections.
func (w *images) disturb() {
	in, d, times := w.upTo(w.rng.IntN(4), 5*time.Millisecond, 5*time.Millisecond, 5*time.Millisecond, time.Second), w.upTo(w.rng.IntN(4), 50*time.Millisecond, time.Second, 8*time.Second, 8*time.Second), max(0, w.rng.IntN(6)-2)
	what := w.rng.IntN(7)
	op := []jute.Op{jute.OpMultiRead, jute.OpMultiRead, jute.OpSync}[w.rng.IntN(3)]
	w.trace.add("step: fault %d of the caches in %v, for %v, at op %v, %d times", what, in, d, op, times)
	inject := func(do simzk.Action) {
		w.faults = append(w.faults, w.zk.Inject(simzk.Fault{Match: w.isCache, Op: op, Do: do, Delay: d / 10, Times: times}))
	}
	act := func(begin func(int64) bool) {
		w.wg.Go(func() {
			time.Sleep(in)
			w.each(func(id int64) { begin(id) })
			time.Sleep(d)
			w.each(w.zk.CatchUp)
		})
	}
	switch what {
	case 0:
		act(w.zk.Lag)
	case 1:
		act(w.zk.Strand)
	case 2:
		act(w.zk.Cut)
	case 3:
		inject(simzk.DelayReply)
	case 4:
		inject(simzk.DelayRequest)
	case 5:
		inject(simzk.CutBefore)
	case 6:
		times = max(times, 1)
		inject(simzk.DropReply)
	}
}

// write causes writes of states or topics in one of several ways.
func (w *images) write(ctx context.Context) {
	if w.bulk {
		w.writeBulk(ctx)
		return
	}
	for range 1 + w.rng.IntN(3) {
		a, b, n := w.rng.IntN(1<<20), w.rng.IntN(1<<20), w.rng.IntN(1<<20)
		switch w.rng.IntN(7) {
		case 0, 1, 5, 6:
			w.electPreferredLeaders(ctx)
		case 2:
			w.operate(ctx, reassign, a, b, n)
		case 3:
			m := w.brokers[a%len(w.brokers)]
			w.fail(m)
			w.restart(ctx, m)
		case 4:
			if w.history.Topic(otherTopics[0]) != 0 {
				w.delete(ctx, otherTopics[0])
				w.wg.Go(func() {
					for w.history.Topic(otherTopics[0]) != 0 && ctx.Err() == nil {
						time.Sleep(10 * time.Millisecond)
					}
					w.create(ctx, otherTopics[0], w.lists(rand.New(rand.NewPCG(uint64(b), 0)), 2, 3))
				})
			}
		}
		time.Sleep(w.upTo(w.rng.IntN(2), 30*time.Millisecond, time.Second))
	}
}

// electPreferredLeaders elects the preferred leaders of all partitions.
func (w *world) electPreferredLeaders(ctx context.Context) {
	w.call(ctx, "elect all preferred leaders", &kmsg.ElectLeadersRequest{TimeoutMillis: answerWithin}, func(r kmsg.Response) int16 {
		return r.(*kmsg.ElectLeadersResponse).ErrorCode
	})
}

// writeBulk causes thousands of state writes, and returns while some are still in progress.
func (w *images) writeBulk(ctx context.Context) {
	m, start := w.brokers[3], w.history.Writes()
	w.fail(m)
	_ = w.await(ctx, func() bool { return w.history.Writes() >= start+bulkStates })
	w.restart(ctx, m)
	until := start + bulkStates + w.rng.IntN(bulkStates)
	late := time.After(within)
	for w.history.Writes() < until {
		select {
		case <-w.history.Changed():
		case <-late:
			return
		case <-ctx.Done():
			return
		}
	}
}

// takeOver ends the role of the active Baton, if there is one, in one of several ways.
func (w *images) takeOver(ctx context.Context) {
	role := w.history.Role()
	at := slices.IndexFunc(w.batons, func(b *baton) bool { return b.id == role.Holder })
	how := w.rng.IntN(4)
	if at < 0 {
		return
	}
	b := w.batons[at]
	w.trace.add("step: takeover %d from %s", how, b.host())
	switch how {
	case 0:
		w.expireSession(role.Session)
	case 1:
		w.killBaton(b)
		w.expireSession(role.Session)
	case 2:
		w.stopBaton(b)
	case 3:
		w.handOver(ctx, w.batons[(at+1)%len(w.batons)])
	}
}
