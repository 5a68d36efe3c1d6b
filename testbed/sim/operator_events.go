package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"baton/internal/sleep"
	"baton/testbed/judge"
	"baton/testbed/judge/zkhistory"
)

// This file has what happens to the obeying operator's cluster: up to three lasting failures, and the work of a colleague.

// onBroker returns an event that concerns a running broker. One broker always survives.
func (o *obeyer) onBroker(weight int, happen func(context.Context, *hardware)) event {
	return event{weight, func(ctx context.Context, r *rand.Rand) {
		if running := o.running(nil); len(running) > 1 {
			happen(ctx, o.hardware[oneOf(r, running...).id])
		}
	}}
}

func (o *obeyer) lastingFailures() events {
	on := o.onBroker
	return events{on(3, o.destroyBroker), on(1, o.killBroker), on(2, o.failDisk), on(2, o.fillDisk), on(1, o.overflowDisk), on(2, o.cutLink),
		on(1, o.vanishZone), on(1, o.loseQuorum), on(1, o.destroyRack)}
}

// chooseEvents returns the events of a run in their order.
func (o *obeyer) chooseEvents() (chosen events) {
	for range 1 + o.rng.IntN(3) {
		chosen = append(chosen, o.lastingFailures().draw(o.rng))
	}
	for _, e := range []func(context.Context, *hardware){o.drain, o.replaceBaton, o.interruptJob, o.startJob} {
		if o.rng.IntN(3) == 0 {
			chosen = slices.Insert(chosen, o.rng.IntN(len(chosen)+1), o.onBroker(1, e))
		}
	}
	if o.rng.IntN(2) == 0 {
		chosen = slices.Insert(chosen, 0, o.onBroker(1, o.startJob))
	}
	return chosen
}

// happen lets the next events happen, at least one. The others follow while the operator is at work.
func (o *obeyer) happen(ctx context.Context) {
	for more := true; more && len(o.events) > 0; more = o.rng.IntN(3) > 0 {
		o.events[0].happen(ctx, o.rng)
		if o.events = o.events[1:]; o.rng.IntN(3) > 0 {
			time.Sleep(time.Duration(o.rng.IntN(6000)) * time.Millisecond)
			o.write(ctx)
		}
	}
}

func (o *obeyer) destroyBroker(ctx context.Context, h *hardware) {
	o.trace.add("step: %s is destroyed", h.host)
	h.staysAway.Store(true)
	o.killBroker(ctx, h)
}

// killBroker ends a broker, which stays offline until the operator starts it.
func (o *obeyer) killBroker(_ context.Context, h *hardware) {
	h.killedIn = o.history.Role().Epoch
	o.switchOff(h.machine)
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
	if err := h.failDir(h.failedDir); err != nil {
		o.violate(judge.C, "%s: %v", h.host, err)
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
	for _, x := range o.zoneOf(ctx, h) {
		o.destroyBroker(ctx, x)
		o.ordered = append(o.ordered, x.rack)
	}
	if o.rng.IntN(2) == 0 { // otherwise they arrive when the operator has done all that was possible without them
		o.events = append(o.events, o.onBroker(1, func(ctx context.Context, _ *hardware) { o.deliver(ctx) }))
	}
}

// deliver starts the brokers that were ordered, with new ids and empty disks.
func (o *obeyer) deliver(ctx context.Context) {
	for _, rack := range o.ordered {
		id := int32(len(o.brokers) + 1)
		if h := o.hardware[id]; h != nil {
			o.trace.add("step: the new broker %d arrives in rack %q", id, rack)
			h.rack = rack
			o.install(h.machine)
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
	leads := func(p zkhistory.Partition) bool { return p.State.Leader == h.b.ID() }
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
