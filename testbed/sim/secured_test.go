package sim

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"baton/config"
	"baton/testbed/kit/tier"
)

// TestSecured restarts brokers and Batons of a cluster on which every process has to log in again and again. Half of the seeds use
// SASL_SSL. With SASL_PLAINTEXT, the requests to brokers are checked, too.
func TestSecured(t *testing.T) {
	n := tier.Pick(2, 2, 4)
	for seed := range uint64(n) {
		protocol := config.SASLSSL
		if seed%2 == 1 {
			protocol = config.SASLPlaintext
		}
		w := &world{cfg: Config{Seed: seed}, rng: rand.New(rand.NewPCG(seed, 0)), mix: crashMix}
		var r Result
		inBubble(t, func() {
			if w.secured, r.Err = newSecured(protocol); r.Err == nil { // in the bubble, because certificates are valid from now on
				r = w.run(w.restartEverything)
			}
		})
		if r.Err != nil {
			t.Errorf("seed %d, %s: %v\n%.20000s", seed, protocol, r.Err, r.Trace)
		}
		t.Logf("seed %d, %s: %d records, controller epoch %d, healthy after %v", seed, protocol, r.Acked, r.Epochs, r.Well)
	}
}

// restartEverything stops or kills each broker and each Baton once, in a random order.
func (w *world) restartEverything(ctx context.Context) error {
	if err := w.until(ctx, func() bool { return w.unhealthy() == nil }); err != nil {
		return err
	}
	for _, i := range w.rng.Perm(len(w.brokers) + len(w.batons)) {
		clean := w.rng.IntN(2) == 0
		pause := func() { time.Sleep(time.Duration(w.rng.Int64N(int64(8 * time.Second)))) }
		if i >= len(w.brokers) {
			b := w.batons[i-len(w.brokers)]
			if clean {
				w.stopBaton(b)
			} else {
				w.killBaton(b)
			}
			pause()
			w.restartBaton(b)
		} else if m := w.brokers[i]; clean {
			w.stop(ctx, m)
			pause()
			w.restart(ctx, m)
		} else {
			w.crash(m, noLoss)
			pause()
			w.restart(ctx, m)
		}
		pause()
	}
	return w.settle(ctx)
}
