package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/internal/base/sleep"
	"baton/sim/history"
	"baton/simbroker"
)

// This file has what happens to the obeying operator's cluster: up to three lasting failures, and the work of a colleague.

// event is a failure, a failover or a colleague's command. h is the broker that it concerns, which is running.
type event func(o *obeyer, ctx context.Context, h *hardware)

// lastingFailures has each failure as often as it should be chosen.
var lastingFailures = []event{
	(*obeyer).destroyBroker, (*obeyer).destroyBroker, (*obeyer).destroyBroker, (*obeyer).killBroker,
	(*obeyer).failDisk, (*obeyer).failDisk, (*obeyer).fillDisk, (*obeyer).fillDisk, (*obeyer).overflowDisk,
	(*obeyer).cutLink, (*obeyer).cutLink, (*obeyer).vanishZone, (*obeyer).loseQuorum, (*obeyer).destroyRack,
}

// chooseEvents returns the events of a run in their order.
func (o *obeyer) chooseEvents() (events []event) {
	for range 1 + o.rng.IntN(3) {
		events = append(events, lastingFailures[o.rng.IntN(len(lastingFailures))])
	}
	for _, e := range []event{(*obeyer).drain, (*obeyer).replaceBaton, (*obeyer).interruptJob, (*obeyer).startJob} {
		if o.rng.IntN(3) == 0 {
			events = slices.Insert(events, o.rng.IntN(len(events)+1), e)
		}
	}
	if o.rng.IntN(2) == 0 {
		events = slices.Insert(events, 0, (*obeyer).startJob)
	}
	return events
}

// happen lets the next events happen, at least one. The others follow while the operator is at work. One broker always survives.
func (o *obeyer) happen(ctx context.Context) {
	for more := true; more && len(o.events) > 0; more = o.rng.IntN(3) > 0 {
		running := slices.DeleteFunc(slices.Clone(o.brokers), func(m *machine) bool { return !m.runs() })
		if len(running) > 1 {
			o.events[0](o, ctx, o.hardware[running[o.rng.IntN(len(running))].b.ID()])
		}
		if o.events = o.events[1:]; o.rng.IntN(3) > 0 {
			time.Sleep(time.Duration(o.rng.IntN(6000)) * time.Millisecond)
			o.write(ctx)
		}
	}
}

func (m *machine) runs() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.up && !m.changing
}

// cannotBeKilled reports whether a broker starts or stops, which the simulation does not interrupt.
func (h *hardware) cannotBeKilled() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changing
}

func (o *obeyer) destroyBroker(ctx context.Context, h *hardware) {
	o.trace.add("step: %s is destroyed", h.host)
	h.staysAway.Store(true)
	o.killBroker(ctx, h)
}

// killBroker ends a broker, which stays offline until the operator starts it.
func (o *obeyer) killBroker(_ context.Context, h *hardware) {
	h.killedIn = o.history.Role().Epoch
	o.crash(h.machine, noLoss)
}

func (o *obeyer) failDisk(ctx context.Context, h *hardware) {
	if h.failedDir >= 0 || len(h.other) == 1 { // a broker halts with its last directory
		o.destroyBroker(ctx, h)
		return
	}
	h.failedDir, h.dirIsDead = o.rng.IntN(directories), o.rng.IntN(4) > 0
	o.trace.add("step: directory %d of %s fails; for good: %t", h.failedDir, h.host, h.dirIsDead)
	o.history.ElectionsAreDue()
	for id := range o.created {
		if h.b.DirOf(id.Topic, id.Number) == h.failedDir {
			h.failedLogs = append(h.failedLogs, id)
		}
	}
	if err := h.b.FailDir(h.failedDir); err != nil {
		o.violate("%s: %v", h.host, err)
	}
}

// fillDisk lets other files take a disk above 90 %. Where brokers cannot report that, the disk fails instead.
func (o *obeyer) fillDisk(ctx context.Context, h *hardware) {
	dir := o.rng.IntN(len(h.other))
	if !o.reportsSpace() || dir == h.failedDir {
		o.failDisk(ctx, h)
		return
	}
	percent := 91 + o.rng.Int64N(4)
	o.trace.add("step: directory %d of %s is %d %% full", dir, h.host, percent)
	h.other[dir] += siteDirBytes/100*percent - h.b.Space()[dir].Used
	h.b.Occupy(dir, h.other[dir])
}

// overflowDisk fills the first disk of a broker, gives the Batons time to measure that, and lets the broker die of it.
func (o *obeyer) overflowDisk(ctx context.Context, h *hardware) {
	if !o.reportsSpace() || h.failedDir >= 0 || len(o.links) > 0 || o.hasNoQuorum() {
		o.killBroker(ctx, h)
		return
	}
	o.trace.add("step: directory 0 of %s runs full", h.host)
	h.measuredBy = nil
	for i := 0; i < 8 && h.measuredBy == nil; i++ { // replicas that are moved away make no room for long
		if space := h.b.Space(); space != nil {
			h.overflow += max(siteDirBytes/100*97-space[0].Used, 1)
			h.b.Occupy(0, h.other[0]+h.overflow)
		}
		time.Sleep(readEvery)
		if cl := o.client(); cl != nil {
			if r, err := cl.Problems(ctx, true); err == nil && strings.Contains(fmt.Sprint(r.Causes), fmt.Sprintf("Broker %d, /data-", h.b.ID())) {
				h.measuredBy = o.used()
			}
		}
	}
	o.killBroker(ctx, h)
}

// destroyRack destroys the brokers of a rack. As many new ones arrive later.
func (o *obeyer) destroyRack(ctx context.Context, h *hardware) {
	for _, x := range o.zoneOf(h) {
		o.destroyBroker(ctx, x)
		o.ordered = append(o.ordered, x.rack)
	}
	if o.rng.IntN(2) == 0 { // otherwise they arrive when the operator has done all that was possible without them
		o.events = append(o.events, func(o *obeyer, ctx context.Context, _ *hardware) { o.deliver(ctx) })
	}
}

// deliver starts the brokers that were ordered, with new ids and empty disks.
func (o *obeyer) deliver(ctx context.Context) {
	for _, rack := range o.ordered {
		id := int32(len(o.brokers) + 1)
		if h := o.hardware[id]; h != nil {
			o.trace.add("step: the new broker %d arrives in rack %q", id, rack)
			h.rack = rack
			h.b = simbroker.New(o.brokerOptions(id))
			o.brokers = append(o.brokers, h.machine)
			o.restart(ctx, h.machine)
		}
	}
	o.ordered = nil
}

func (o *obeyer) replaceBaton(context.Context, *hardware) {
	if b := o.active(); b != nil {
		o.killBaton(b)
		time.Sleep(time.Second)
		o.restartBaton(b)
	}
}

// The colleague does not read the verdict, so Baton may refuse these commands.

func (o *obeyer) drain(ctx context.Context, h *hardware) {
	o.history.ElectionsAreDue()
	h.drained = true
	o.enter(ctx, fmt.Sprintf("baton drain %d --no-wait", h.b.ID()))
	leads := func(p history.Partition) bool { return p.State.Leader == h.b.ID() }
	o.wg.Go(func() { // a drain requests an election as soon as another replica is in sync
		for sleep.For(ctx, readEvery) {
			if slices.ContainsFunc(o.history.Partitions(), leads) {
				o.history.ElectionsAreDue()
			}
		}
	})
}

func (o *obeyer) startJob(ctx context.Context, h *hardware) {
	commands := []string{"balance", fmt.Sprint("empty-broker ", h.b.ID()), "replication-factor u 3"}
	o.enter(ctx, fmt.Sprintf("baton %s --rate %dMB/s", commands[o.rng.IntN(len(commands))], 4+o.rng.IntN(8)))
}

func (o *obeyer) interruptJob(ctx context.Context, _ *hardware) {
	o.enter(ctx, "baton job "+[]string{"pause", "cancel"}[o.rng.IntN(2)])
}
