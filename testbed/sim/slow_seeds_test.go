package sim

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"baton/internal/sleep"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// These seeds have more partitions than fit into one request, and brokers that need up to seconds for each LeaderAndIsr, whatever its
// size. Only a few partitions get records, and the yardstick judges all.

const seenSlowBroker = "slow broker"

func TestSlowSeeds(t *testing.T) {
	family{runSlow, tier.Pick(1, 20, 100), 8}.search(t).Expect(t, 20, seenSlowBroker, seenCrashLoop)
}

func runSlow(cfg Config) Result {
	c := withSteadyWriters(cfg, 41, 3)
	c.costs = simbroker.RealCosts()
	c.settings, c.imbalanceCheck = "leader.rebalance.settled.ms=0\n", oneOf(c.rng, 10, 300)
	c.addRing(topicName, c.mix.brokers)
	c.addRing(idleTopic, 200+c.rng.IntN(500))
	return c.play(func(ctx context.Context) error {
		c.nameFailures("among hundreds of partitions")
		c.slowDown(ctx, ownNumbers(c.rng))
		c.happen(ctx, events{{1, c.slowDown}, {4, c.bounce}, {1, c.crashForAWhile}, {1, c.drain}, {1, c.replaceBaton}}, 2+c.rng.IntN(3))
		time.Sleep(upTo(c.rng, 30*time.Second))
		for _, m := range c.brokers {
			m.delay.Store(nil)
		}
		return c.end(ctx)
	})
}

// slowDown gives a broker uneven delays, as long pauses of its garbage collector or a busy disk do. A restart does not end them.
func (c *combined) slowDown(_ context.Context, r *rand.Rand) {
	m, longest := oneOf(r, c.brokers...), oneOf[time.Duration](r, 1, 3, 5)*time.Second
	shortest, own := upTo(r, longest), ownNumbers(r)
	c.trace.add("step: each LeaderAndIsr takes %v to %v on %s", shortest, longest, m.host)
	c.count(seenSlowBroker, 1)
	m.delay.Store(new(func() time.Duration { return shortest + upTo(own, longest-shortest) }))
}

// crashForAWhile keeps a broker in a crash loop for up to a minute.
func (c *combined) crashForAWhile(ctx context.Context, r *rand.Rand) {
	m := c.victim(r)
	if m == nil || !c.works(m) {
		return
	}
	c.count(seenCrashLoop, 1)
	end, lasting := c.keepCrashing(ctx, r, m), upTo(r, time.Minute)
	c.wg.Go(func() {
		c.last(ctx, lasting, time.Second)
		end()
		c.restart(ctx, m)
	})
}

// keepCrashing lets a broker register for a second now and then, as a service manager does with a broker whose disk is full. It never
// gets as far as opening its logs. end leaves it without a process.
func (w *world) keepCrashing(ctx context.Context, r *rand.Rand, m *machine) (end func()) {
	pause := upTo(r, repairDelay/2) + w.times().session
	w.trace.add("step: %s keeps crashing, every %v", m.host, pause)
	w.crash(m, noLoss)
	m.loadsUntil.Store(time.Now().Add(runLimit).UnixNano())
	looping, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	w.wg.Go(func() {
		defer close(done)
		for sleep.For(looping, pause) {
			w.restart(ctx, m)
			m.await(looping, true)
			sleep.For(looping, time.Second)
			w.switchOff(m)
		}
		for w.switchOff(m); !m.has(false) && sleep.For(ctx, 20*time.Millisecond); { // another event may have started it during the pause
			w.switchOff(m)
		}
		m.loadsUntil.Store(0)
	})
	return func() { stop(); <-done }
}
