package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/internal/sleep"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/simbroker"
)

// This file has the events of a combined seed. They meet because their effects last, because most of them hit the replicas of one
// partition, and because many follow a change of its state.

func (c *combined) events() events {
	return events{{1, c.deleteSegments}, {2, c.stall}, {2, c.startJob}, {1, c.stayOffline}, {1, c.bounce}, {1, c.drain}, {1, c.replaceBaton},
		{2, c.loseReplicas}, {1, c.command}}
}

// awaitNext waits for some time, or until just after the focus has got more replicas, or another number of in-sync replicas.
func (c *combined) awaitNext(r *rand.Rand) {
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
func (c *combined) victim(r *rand.Rand) *machine {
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
func (c *combined) takeDown(ctx context.Context, m *machine, a absence) {
	if m == nil || !m.runs() {
		return
	}
	c.trace.add("step: %s goes offline: %+v", m.host, a)
	m.staysAway.Store(a.lasting > repairDelay)
	if a.clean && !c.isStalled(m) {
		c.stop(ctx, m)
	} else {
		c.crash(m, noLoss)
	}
	c.wg.Go(func() {
		m.await(ctx, false)
		if a.tails || a.oldest {
			c.harm(m, a)
			time.Sleep(startsAfter)
		}
		c.last(ctx, a.lasting, sampleEvery)
		m.staysAway.Store(false)
		c.restart(ctx, m)
	})
}

// last waits for some time, or until the faults have ended. It looks at that after each interval.
func (c *combined) last(ctx context.Context, d, interval time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end) && !c.healed.Load() && sleep.For(ctx, interval); {
	}
}

// harm removes records from the disk of a stopped broker. It spares no copy.
func (c *combined) harm(m *machine, a absence) {
	c.logs.Lock()
	defer c.logs.Unlock()
	had := map[partition.ID][]simbroker.Record{}
	for id := range c.created {
		had[id] = slices.DeleteFunc(c.records.needed(id), func(r simbroker.Record) bool { return !m.b.Has(id, r) })
		if a.oldest {
			c.records.truncated.Store(true)
			m.b.Disk().LoseOldest(id, m.b.LogEnd(id)/2)
		}
	}
	if a.tails {
		c.records.damaged.Store(true)
		m.b.Disk().LoseTail(nil)
	}
	for _, p := range c.history.Partitions() {
		c.giveUpDestroyed(p, had[p.ID])
	}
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
	for i, m := range all {
		a := absence{clean: r.IntN(3) == 0, lasting: upTo(r, oneOf[time.Duration](r, 5, 40)*time.Second)}
		if spared && i == 0 {
			c.takeDown(ctx, m, absence{clean: true, lasting: 20*time.Second + upTo(r, time.Minute)})
			time.Sleep(sampleEvery + upTo(r, time.Second))
			continue
		} else if spared {
			a.clean, a.lasting = false, upTo(r, 5*time.Second)
		}
		a.tails, a.oldest = power && !a.clean, !power && r.IntN(2) == 0
		c.takeDown(ctx, m, a)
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
	m, how := c.victim(r), someStall(r)
	if m == nil || c.isStalled(m) || slices.ContainsFunc(c.brokers, c.isStalled) && r.IntN(4) > 0 || m.b.SetStall(how) != nil {
		return
	}
	began, lasting := time.Now(), upTo(r, 3*time.Minute)
	c.trace.add("step: %s stalls for %v: %+v", m.host, lasting, how)
	c.wg.Go(func() {
		if c.last(ctx, lasting, time.Second); !c.conditions.Was(m.id, judge.Ended, began) {
			c.endStall(m)
		}
	})
}

func someStall(r *rand.Rand) simbroker.Stall {
	return oneOf(r, simbroker.Stall{Disk: true}, simbroker.Stall{Disk: true}, simbroker.Stall{Handlers: true})
}

func (w *world) endStall(m *machine) {
	w.trace.add("step: the stall of %s ends", m.host)
	w.history.ElectionsAreDue()         // it counts as stalled for a moment longer, so the first follower that catches up replaces it
	_ = m.b.SetStall(simbroker.Stall{}) // it fails only if the process has ended, and the stall with it
}

// startJob repairs, empties a broker, or gives the focus other replicas. Baton may refuse that.
func (c *combined) startJob(ctx context.Context, r *rand.Rand) {
	o, what := balance.Options{Rate: c.operator.rate, Repair: true}, "repair"
	var target []int32
	switch m := c.victim(r); {
	case r.IntN(2) == 0 && len(c.operator.dead()) > 0:
	case r.IntN(4) == 0 && m != nil:
		o.Repair, o.Empty, what = false, []int32{m.id}, "empty-broker"
	default:
		p, _ := c.history.Partition(c.focus)
		all := c.running(nil)
		r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		if r.IntN(2) == 0 { // as many replicas as possible move
			index := func(m *machine) int { return slices.Index(p.Replicas, m.id) }
			slices.SortStableFunc(all, func(a, b *machine) int { return index(a) - index(b) })
		}
		for _, m := range all[:min(len(all), len(p.Replicas), 3)] {
			target = append(target, m.id)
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
	m := c.victim(r)
	if i := slices.IndexFunc(c.brokers, c.isStalled); i >= 0 && r.IntN(2) == 0 {
		m = c.brokers[i]
	}
	if m != nil {
		c.setDrained(ctx, m, m.drainedAt.Load() == 0 || c.isStalled(m))
	}
}

func (c *combined) setDrained(ctx context.Context, m *machine, drained bool) {
	n, d, at := c.activeNode(), admin.Drain{Brokers: []int32{m.id}}, int64(0)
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
		m.drainedAt.Store(at)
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
