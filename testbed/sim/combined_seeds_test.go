package sim

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"baton/admin"
	"baton/internal/units"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// A combined seed lets Baton's own mechanisms meet: lost oldest records, stalls, jobs, automatic repair, drains, unclean topics and
// failovers. The other files with this prefix have its events, and the table of the pairs that have met.

const (
	// healsWithin is enough for the longest absence after a loss of records, a cancellation, and a copy to the slowest disk.
	healsWithin = 5 * time.Minute
	// pairTopic has one partition with two replicas. So has jobTopic, which allows unclean elections here.
	pairTopic = "p"
)

func TestCombinedSeeds(t *testing.T) {
	family{runCombined, tier.Pick(3, 100, 300), 20}.search(t).Expect(t, 100, meetings()...)
}

// combined is a cluster in which all of Baton's mechanisms are at work.
type combined struct {
	*world
	operator  *jobs
	focus     partition.ID // most events hit its replicas
	automatic bool         // repair.auto.enable
	healed    atomic.Bool  // the faults have ended

	logBytes   int64
	costs      simbroker.Costs
	copyRate   map[int32]int64
	flushEvery map[int32]time.Duration
}

// slowCosts are those of the brokers in every fourth seed. A seed has few partitions, so each costs far more than on a real
// broker. No number is drawn for this, so that the seed keeps its faults.
var slowCosts = simbroker.Costs{Request: 20 * time.Millisecond, State: 100 * time.Millisecond, NewLog: 500 * time.Millisecond}

// withSteadyWriters returns a cluster with two Batons, and without topics. It draws its number of brokers, from some on.
func withSteadyWriters(cfg Config, stream uint64, fewestBrokers int) *combined {
	rng := rand.New(rand.NewPCG(cfg.Seed, stream))
	w := &world{cfg: cfg, rng: rng, variety: newVariety(cfg.Seed), mix: mix{brokers: fewestBrokers + rng.IntN(2), batons: 2,
		minISR: 1 + rng.IntN(2), latency: oneOf(rng, 300*time.Microsecond, 3*time.Millisecond)}}
	c := &combined{world: w, focus: partition.ID{Topic: topicName}, copyRate: map[int32]int64{}, flushEvery: map[int32]time.Duration{},
		operator: &jobs{disks: &disks{world: w}, rng: rand.New(rand.NewPCG(cfg.Seed, stream+1)), rate: 20 * units.MB}}
	w.layout = layout{timing: calmBrokers, waits: judge.Limits{Short: minWait, Long: longWait}, clients: steadyWriters,
		created: map[partition.ID][]int32{}, equip: c.equipBroker}
	w.timing.lag, w.timing.request, w.timing.flushEvery = 3*w.timing.session, 8*time.Second, 20*time.Second
	return c
}

func (c *combined) equipBroker(o *simbroker.Options) {
	reportSession(o)
	o.Disk, o.Costs, o.CopyRate = simbroker.NewDisk(1), c.costs, c.copyRate[o.ID]
	o.FlushEvery = cmp.Or(c.flushEvery[o.ID], o.FlushEvery)
	o.LogSize = func(_ partition.ID, bytes int64) int64 { return c.logBytes + bytes }
}

// addRing gives a topic partitions with three replicas, each of which begins on the next broker.
func (w *world) addRing(topic string, partitions int) {
	n := int32(w.mix.brokers)
	for i := range int32(partitions) {
		w.created[partition.ID{Topic: topic, Number: i}] = []int32{i%n + 1, (i+1)%n + 1, (i+2)%n + 1}
	}
}

func runCombined(cfg Config) Result {
	c := withSteadyWriters(cfg, 21, 4)
	rng, n := c.rng, int32(c.mix.brokers)
	c.automatic, c.logBytes = rng.IntN(3) > 0, oneOf[int64](rng, 20, 60, 120)*units.MB
	c.settings = fmt.Sprintf("load.interval.ms=10000\nrepair.auto.enable=%t\nrepair.auto.delay.ms=%d\nbroker.stall.replace.enable=%t\n",
		c.automatic, repairDelay.Milliseconds(), rng.IntN(4) > 0)
	c.imbalanceCheck = oneOf(rng, 10, 300)
	c.settings += fmt.Sprintf("leader.rebalance.settled.ms=%d\n", oneOf(rng, 0, 10_000))
	if c.mix.uncleanTopic = jobTopic; rng.IntN(3) == 0 {
		c.mix.uncleanTopic, c.mix.recoveryTopics = "", jobTopic+"=longest"
	}
	for id := int32(1); id <= n; id++ {
		c.copyRate[id], c.flushEvery[id] = oneOf[int64](rng, 1, 100)*units.MB, oneOf[time.Duration](rng, 5, 20)*time.Second
	}
	c.addRing(topicName, c.mix.brokers)
	first := rng.Int32N(n)
	c.created[partition.ID{Topic: jobTopic}] = []int32{first + 1, (first+2)%n + 1}
	c.created[partition.ID{Topic: pairTopic}] = []int32{(first+1)%n + 1, first + 1}
	c.focus = partition.ID{Topic: oneOf(rng, topicName, jobTopic, pairTopic)}
	if cfg.Seed%4 == 0 {
		c.costs = slowCosts
	}
	return c.play(c.schedule)
}

// schedule leaves some kinds of events out, so that the others meet more often.
func (c *combined) schedule(ctx context.Context) error {
	c.trace.add("step: the focus is %v on %v, logs have %d bytes, unclean: %q %q, settings: %q, costs: %+v", c.focus, c.created[c.focus],
		c.logBytes, c.mix.uncleanTopic, c.mix.recoveryTopics, c.settings, c.costs)
	c.wg.Go(func() { c.countMeetings(ctx) })
	all, some := c.events().tickets(), events(nil)
	for _, i := range c.rng.Perm(len(all))[:5+c.rng.IntN(5)] {
		some = append(some, all[i])
	}
	if r := rand.New(rand.NewPCG(c.cfg.Seed, 23)); r.IntN(2) == 0 { // Baton refuses most jobs once brokers have failed
		c.startJob(ctx, r)
		c.awaitNext(r)
	}
	c.happen(ctx, some, 8+c.rng.IntN(5))
	time.Sleep(upTo(c.rng, 30*time.Second))
	return c.end(ctx)
}

// happen draws a number of events, unless a rule is broken before.
func (c *combined) happen(ctx context.Context, all events, n int) {
	for ; n > 0 && c.broken() == nil; n-- {
		r := ownNumbers(c.rng)
		all.draw(c.rng).happen(ctx, r)
		c.awaitNext(r)
	}
}

// end repairs everything, and waits until the cluster is healthy and each partition has accepted another write.
func (c *combined) end(ctx context.Context) error {
	c.trace.add("step: the faults end")
	c.healed.Store(true)
	for began := time.Now(); ; time.Sleep(2 * time.Second) {
		if err := c.broken(); err != nil {
			return err
		}
		why := c.tidyUp(ctx)
		if why == nil {
			c.checkLeadersLogs()
			return c.broken()
		}
		if err := c.stillUnhealthy(began, healsWithin, why); err != nil {
			return err
		}
	}
}

// tidyUp does what an operator does after the faults, and returns why the cluster is not healthy yet.
func (c *combined) tidyUp(ctx context.Context) error {
	if slices.ContainsFunc(c.brokers, func(m *machine) bool { return !c.works(m) }) {
		return judge.C.Errorf("a broker does not work")
	}
	if j := c.history.Job(); j != nil && !j.Ended() {
		if j.State != "cancelling" {
			c.operator.change(ctx, admin.CancelJob, 0)
		}
		return judge.B.Errorf("the job is %s", j.State)
	}
	for _, p := range c.history.Partitions() {
		if c.acceptLoss(ctx, p); c.hasWriter(p.ID) && c.records.idle(p.ID) {
			return judge.C.Errorf("%v accepts no writes: %+v", p.ID, p)
		}
	}
	return c.unhealthy()
}
