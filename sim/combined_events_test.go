package sim

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"baton/admin"
	"baton/internal/base/sleep"
	"baton/internal/capacity/balance"
	"baton/internal/testkit/exemption"
	"baton/partition"
	"baton/sim/history"
	"baton/simbroker"
	"baton/snapshot"
)

// This file has the events of a combined seed. No event knows of another one. They meet because their effects last, because most of them
// hit the replicas of one partition, and because many follow a change of its state.

// combinedEvents has each event as often as it should be chosen. Each one gets its own random numbers.
var combinedEvents = []func(*combined, context.Context, *rand.Rand){
	(*combined).deleteSegments, (*combined).stall, (*combined).stall, (*combined).startJob, (*combined).startJob,
	(*combined).stayOffline, (*combined).bounce, (*combined).drain, (*combined).replaceBaton, (*combined).loseReplicas,
	(*combined).loseReplicas, (*combined).command,
}

// play runs the events of a seed. It leaves some kinds out, so that the others meet more often.
func (c *combined) play(ctx context.Context) error {
	kinds := c.rng.Perm(len(combinedEvents))[:5+c.rng.IntN(5)]
	if r := rand.New(rand.NewPCG(c.cfg.Seed, 23)); r.IntN(2) == 0 { // Baton refuses most jobs once brokers have failed
		c.startJob(ctx, r)
		c.pause(r)
	}
	for range 8 + c.rng.IntN(5) {
		r := rand.New(rand.NewPCG(c.rng.Uint64(), 0))
		combinedEvents[oneOf(c.rng, kinds...)](c, ctx, r)
		if c.pause(r); c.broken() != nil {
			break
		}
	}
	time.Sleep(upTo(c.rng, 30*time.Second))
	return c.broken()
}

func upTo(r *rand.Rand, longest time.Duration) time.Duration {
	return time.Duration(r.Int64N(int64(longest)))
}

// pause waits for some time, or until just after the focus has got more replicas, or another number of in-sync replicas.
func (c *combined) pause(r *rand.Rand) {
	if r.IntN(2) == 0 {
		time.Sleep(upTo(r, oneOf[time.Duration](r, 1, 8, 30)*time.Second))
		return
	}
	was, _ := c.history.Partition(c.focus)
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(sampleEvery) {
		p, _ := c.history.Partition(c.focus)
		if len(p.Replicas) > len(was.Replicas) || len(p.State.ISR) != len(was.State.ISR) {
			break
		}
		was = p
	}
	time.Sleep(upTo(r, 3*time.Second))
}

// victim returns a running broker: the leader of the focus, one of its replicas, or any. It is nil if there is none.
func (c *combined) victim(r *rand.Rand) *server {
	p, _ := c.history.Partition(c.focus)
	all := c.running(oneOf(r, []int32{p.State.Leader}, []int32{p.State.Leader}, p.Replicas, p.Replicas, nil))
	if len(all) == 0 {
		return nil
	}
	return oneOf(r, all...)
}

// absence is how a broker stops and returns.
type absence struct {
	clean   bool // a controlled shutdown, otherwise a crash
	tails   bool // it loses the records that were not flushed
	oldest  bool // an operator deletes the older half of each log
	lasting time.Duration
}

// takeDown stops a broker, and starts it again later, or when the faults end.
func (c *combined) takeDown(ctx context.Context, s *server, a absence) {
	if s == nil || s.down.Load() {
		return
	}
	c.trace.add("step: %s goes offline: %+v", s.host, a)
	s.setDown(true)
	s.staysAway.Store(a.lasting > repairDelay)
	if a.clean && !s.isStalled() {
		c.stop(ctx, s.machine)
	} else {
		c.crash(s.machine, noLoss)
	}
	s.stallsUntil.Store(min(s.stallsUntil.Load(), time.Now().UnixNano()))
	c.wg.Go(func() {
		c.awaitProcess(ctx, s, false)
		if a.tails || a.oldest {
			c.harm(s, a)
			exemption.WriteInFlight.Use()
			time.Sleep(startsAfter)
		}
		for end := time.Now().Add(a.lasting); time.Now().Before(end) && !c.watch.healed.Load() && sleep.For(ctx, sampleEvery); {
		}
		s.staysAway.Store(false)
		c.restart(ctx, s.machine)
		c.awaitProcess(ctx, s, true)
		s.setDown(false)
	})
}

// awaitProcess waits until a broker has started or stopped.
func (c *combined) awaitProcess(ctx context.Context, s *server, up bool) {
	reached := func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.up == up && !s.changing
	}
	for !reached() && sleep.For(ctx, 20*time.Millisecond) {
	}
}

// harm removes records from the disk of a stopped broker. It spares no copy.
func (c *combined) harm(s *server, a absence) {
	c.disks.Lock()
	defer c.disks.Unlock()
	had := map[partition.ID][]simbroker.Record{}
	for id := range c.created {
		had[id] = slices.DeleteFunc(c.records.needed(id), func(r simbroker.Record) bool { return !s.b.Has(id, r) })
		if a.oldest {
			s.b.Disk().LoseOldest(id, s.b.LogEnd(id)/2)
		}
	}
	if a.tails {
		c.records.damaged.Store(true)
		s.b.Disk().LoseTail(nil)
	}
	for _, p := range c.history.Partitions() {
		for _, r := range had[p.ID] {
			if len(c.holders(p, r)) == 0 {
				c.records.giveUp(p.ID, r, exemption.AllCopiesLost)
			}
		}
	}
}

// holders returns the replicas that have a record. A reassignment whose target alone is in sync has given up the others.
func (c *combined) holders(p history.Partition, r simbroker.Record) []int32 {
	all := slices.DeleteFunc(slices.Clone(p.Replicas), func(b int32) bool { return slices.Contains(p.Removing, b) })
	if !sameSet(all, p.State.ISR) {
		all = slices.Clone(p.Replicas)
	}
	return slices.DeleteFunc(all, func(b int32) bool { return !c.has(b, p.ID, r) })
}

// deleteSegments is what operators do about a full disk.
func (c *combined) deleteSegments(ctx context.Context, r *rand.Rand) {
	c.takeDown(ctx, c.victim(r), absence{clean: r.IntN(2) == 0, oldest: true})
}

// stayOffline keeps a broker offline for longer than automatic repair waits.
func (c *combined) stayOffline(ctx context.Context, r *rand.Rand) {
	c.takeDown(ctx, c.victim(r), absence{lasting: repairDelay + upTo(r, 3*time.Minute)})
}

func (c *combined) bounce(ctx context.Context, r *rand.Rand) {
	c.takeDown(ctx, c.victim(r), absence{clean: r.IntN(2) == 0, lasting: upTo(r, repairDelay)})
}

// loseReplicas ends all replicas of the focus, at once or one after the other, as a power failure or full disks do. They return in any
// order. The Batons may restart meanwhile, and lose their samples.
func (c *combined) loseReplicas(ctx context.Context, r *rand.Rand) {
	p, _ := c.history.Partition(c.focus)
	all, apart, power := c.running(p.Replicas), oneOf(r, time.Millisecond, 2*time.Second), r.IntN(3) > 0
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	spared := power && len(all) > 1 && r.IntN(2) == 0 // one host has a UPS, shuts down in time, and has to be switched on by hand
	for i, s := range all {
		a := absence{clean: r.IntN(3) == 0, lasting: upTo(r, oneOf[time.Duration](r, 5, 40)*time.Second)}
		if spared && i == 0 {
			c.takeDown(ctx, s, absence{clean: true, lasting: 20*time.Second + upTo(r, time.Minute)})
			time.Sleep(sampleEvery + upTo(r, time.Second))
			continue
		} else if spared {
			a.clean, a.lasting = false, upTo(r, 5*time.Second)
		}
		a.tails, a.oldest = power && !a.clean, !power && r.IntN(2) == 0
		c.takeDown(ctx, s, a)
		time.Sleep(upTo(r, apart))
	}
	if power && r.IntN(3) > 0 {
		for _, b := range c.batons {
			c.killBaton(b)
		}
		time.Sleep(time.Second)
		for _, b := range c.batons {
			c.restartBaton(b)
		}
	}
}

// stall lets the disks or the request handlers of a broker hang for some time. Hardware rarely does that on two brokers at once.
func (c *combined) stall(ctx context.Context, r *rand.Rand) {
	s, how := c.victim(r), oneOf(r, simbroker.Stall{Disk: true}, simbroker.Stall{Disk: true}, simbroker.Stall{Handlers: true})
	if s == nil || s.isStalled() || slices.ContainsFunc(c.servers, (*server).isStalled) && r.IntN(4) > 0 || s.b.SetStall(how) != nil {
		return
	}
	began, lasting := time.Now(), upTo(r, 3*time.Minute)
	c.trace.add("step: %s stalls for %v: %+v", s.host, lasting, how)
	s.stalledAt.Store(began.UnixNano())
	s.stallsUntil.Store(math.MaxInt64)
	c.wg.Go(func() {
		lasts := func() bool { return s.isStalled() && s.stalledAt.Load() == began.UnixNano() }
		for lasts() && time.Since(began) < lasting && !c.watch.healed.Load() && sleep.For(ctx, time.Second) {
		}
		if lasts() {
			c.trace.add("step: the stall of %s ends", s.host)
			_ = s.b.SetStall(simbroker.Stall{}) // it fails only if the process has ended, and the stall with it
			s.stallsUntil.Store(time.Now().UnixNano())
		}
	})
}

// startJob repairs, empties a broker, or gives the focus other replicas. Baton may refuse that.
func (c *combined) startJob(ctx context.Context, r *rand.Rand) {
	o, what := balance.Options{Rate: c.operator.rate, Repair: true}, "repair"
	var target []int32
	switch s := c.victim(r); {
	case r.IntN(2) == 0 && len(c.operator.dead()) > 0:
	case r.IntN(4) == 0 && s != nil:
		o.Repair, o.Empty, what = false, []int32{s.b.ID()}, "empty-broker"
	default:
		p, _ := c.history.Partition(c.focus)
		all := c.running(nil)
		r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		if r.IntN(2) == 0 { // as many replicas as possible move
			index := func(s *server) int { return slices.Index(p.Replicas, s.b.ID()) }
			slices.SortStableFunc(all, func(a, b *server) int { return index(a) - index(b) })
		}
		for _, s := range all[:min(len(all), len(p.Replicas), 3)] {
			target = append(target, s.b.ID())
		}
		what = "reassign"
	}
	err := c.operator.startWith(ctx, func(d *snapshot.Document) (balance.Plan, error) {
		p, err := balance.Propose(d, o)
		if what == "reassign" {
			p, err = balance.Review(d, []balance.Target{{Topic: c.focus.Topic, Replicas: target}}, balance.Options{Rate: o.Rate}, nil)
			o.Repair = false
		}
		if err != nil {
			return balance.Plan{}, err
		}
		return p.Plan(d, o, what), nil
	})
	c.trace.add("step: %s %v%v: %s", what, o.Empty, target, errText(err))
}

// drain drains a broker, preferably a stalled one, or ends its drain.
func (c *combined) drain(ctx context.Context, r *rand.Rand) {
	s := c.victim(r)
	if i := slices.IndexFunc(c.servers, (*server).isStalled); i >= 0 && r.IntN(2) == 0 {
		s = c.servers[i]
	}
	if s != nil {
		c.setDrained(ctx, s, s.drainedAt.Load() == 0 || s.isStalled())
	}
}

func (c *combined) setDrained(ctx context.Context, s *server, drained bool) {
	n, d, at := c.operator.activeNode(), admin.Drain{Brokers: []int32{s.b.ID()}}, int64(0)
	if drained {
		d.PerSecond, at = 100, time.Now().UnixNano()
	}
	if n == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, commandTime)
	defer cancel()
	c.history.ElectionsAreDue()
	err := n.Drain(ctx, d, jobOperator)
	if c.trace.add("step: drain %+v: %s", d, errText(err)); err == nil {
		s.drainedAt.Store(at)
	}
}

func (c *combined) replaceBaton(ctx context.Context, r *rand.Rand) {
	b := c.active()
	if b == nil {
		return
	}
	if end := oneOf(r, nil, c.killBaton, c.stopBaton); end != nil {
		end(b)
		time.Sleep(time.Second + upTo(r, 3*time.Second))
		c.restartBaton(b)
	} else {
		c.handOver(ctx, b)
	}
}

// command elects the preferred leader of the focus, or cancels the job.
func (c *combined) command(ctx context.Context, r *rand.Rand) {
	if c.operator.isOpen() && r.IntN(2) == 0 {
		c.operator.change(ctx, admin.CancelJob, 0)
	} else {
		c.elect(ctx, c.focus, 0)
	}
}
