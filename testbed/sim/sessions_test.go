package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"baton/partition"
	"baton/testbed/kit/tier"
)

// longestWithout is how long a partition may have no leader although an in-sync replica is registered: the time of a few messages.
const longestWithout = 250 * time.Millisecond

// TestSessions: the sessions of all brokers expire, in half of the seeds also those of the Batons, and no process stops. All brokers
// register again, as if they had restarted. Each partition must get a leader as soon as an in-sync replica is registered.
func TestSessions(t *testing.T) {
	n := tier.Pick(4, 4, 12)
	var longest time.Duration
	for seed := range uint64(n) {
		w := &world{cfg: Config{Seed: seed}, rng: rand.New(rand.NewPCG(seed, 0)), mix: crashMix}
		var without time.Duration
		var r Result
		inBubble(t, func() {
			r = w.run(func(ctx context.Context) (err error) {
				without, err = w.expireSessions(ctx, seed%2 == 0)
				return err
			})
		})
		if longest = max(longest, without); r.Err == nil && without > longestWithout {
			r.Err = fmt.Errorf("a partition had no leader for %v", without)
		}
		if r.Err != nil {
			t.Errorf("seed %d: %v\n%.20000s", seed, r.Err, r.Trace)
		}
	}
	t.Logf("%d runs, at most %v without a leader while an in-sync replica was registered", n, longest)
}

// expireSessions returns the longest time in which a partition had no leader while an in-sync replica was registered.
func (w *world) expireSessions(ctx context.Context, batons bool) (longest time.Duration, err error) {
	if err := w.until(ctx, func() bool { return w.unhealthy() == nil }); err != nil {
		return 0, err
	}
	if batons {
		w.expireAll()
	} else {
		for _, m := range w.brokers {
			w.expireBroker(m)
		}
	}
	since := map[partition.ID]time.Time{}
	for end := time.Now().Add(15 * time.Second); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		registered := w.history.Brokers()
		for _, p := range w.history.Partitions() {
			if at, ok := since[p.ID]; p.Led() || !slices.ContainsFunc(p.State.ISR, func(b int32) bool { return registered[b].Epoch != 0 }) {
				delete(since, p.ID)
			} else if !ok {
				since[p.ID] = time.Now()
			} else {
				longest = max(longest, time.Since(at))
			}
		}
	}
	return longest, w.settle(ctx)
}
