package jobs

import (
	"math"
	"slices"

	"baton/cluster"
	"baton/internal/model/job"
)

// This file chooses the steps that start in a round. order.go has their order, limits.go how many run at a time, and blockers.go what else
// keeps one from starting. A step that is chosen enters the phase preparing.

// mayStart reports whether a repair, or another step, may start. Trouble does not stop repairs.
func (js *Jobs) mayStart(repair bool) bool {
	return js.job.State == job.Running && js.unreadable.Reason == "" && (repair || !js.run.pace.Waits)
}

// startSteps activates the next steps that can start.
func (js *Jobs) startSteps() {
	r := js.run
	if r.counts.Waiting == 0 || r.leaders.pending() >= maxLeadersBehind || js.isHeld() {
		return
	}
	r.passed = passedSteps{bytes: map[int32]int64{}}
	soon := false
	try := func(c laneStep) {
		r.passed.reach(c.lane.urgency)
		block := js.kindOf(c.index).try(c.index)
		js.noteBlocker(c.index, block)
		switch block.kind {
		case "":
			c.lane.stalled = c.lane.stalled && !c.first
		case notYet:
			soon = true
		default:
			js.stepWaits(c.index, block)
		}
	}
	for _, c := range r.lanes.next(r, js.hasRoom) {
		try(c)
	}
	idle := func() bool {
		busy := func(a *activeChange) bool { return !a.halted || a.Internal() }
		moves := func(a *activeMove) bool { return js.env.Image.Broker(a.Move.Broker) != nil || a.Internal() }
		return !slices.ContainsFunc(r.changes, busy) && !slices.ContainsFunc(r.moves.active, moves)
	}
	if !soon && idle() && js.mayStart(false) {
		for _, c := range r.lanes.next(r, func(l laneKey) bool { return l == internalLane }) {
			if idle() {
				try(c)
			}
		}
	}
	r.lanes.endRound(js.env.Now, len(r.active) > 0, r.waitsFor(job.WaitSpace))
}

// try activates the first change of a step that can start. A less urgent one starts only if the more urgent ones wait for more than their
// turn. If none starts, the blocker is that of the change which is nearest to its start.
func (k reassignments) try(i int) blocker {
	rest, p := k.restOf(i)
	cond, block := k.blockedByPartition(rest, p)
	if block.blocks() {
		return block
	}
	turnOf := math.MinInt // the gain of a change that only waits for its turn
	for _, change := range k.run.steps[i].Changes(rest.Before, cond) {
		if change.Gain(cond) < turnOf {
			break
		}
		a := k.newChange(i, change)
		a.repair = rest.Repairs(cond)
		next := k.blockedByReceiver(a, p)
		if !next.blocks() {
			next = k.tryCopies(a, p)
		}
		switch {
		case !next.blocks():
			return next
		case next.kind == notYet:
			block, turnOf = next, change.Gain(cond)
		case !block.blocks() || k.needsForgottenBroker(block): // that would have the whole step skipped
			block = next
		}
	}
	return block
}

func (js *Jobs) needsForgottenBroker(block blocker) bool {
	return block.kind != notYet && block.broker >= 0 && js.neverReturns(block.broker)
}

// tryCopies activates a change if the limits, the rates and the disks have room for its copy.
func (js *Jobs) tryCopies(a *activeChange, p *cluster.Partition) blocker {
	js.measureSender(a, p, idleSizesEvery)
	block := blockedForNow
	if js.mayStart(a.repair) && js.run.countsFor(a.repair).allow(a) && js.leavesRoom(a) {
		block = js.blockedByThrottles(a)
	}
	if !block.blocks() {
		block = js.blockedByLogs(a)
	}
	if !block.blocks() {
		block = js.blockedByBudget(a)
		if block.blocks() && a.repair {
			js.needsFullRate(a.copies[0].broker)
		}
	}
	for _, c := range a.copies {
		if !block.blocks() {
			block = js.blockedByRate(a, c.broker)
			if block.kind == notYet && a.repair {
				js.needsFullRate(c.broker) // it waits for the copies before it
			}
		}
		if !block.blocks() {
			block = js.chooseDir(a, c, js.run.passed.bytes[c.broker])
		}
	}
	for _, c := range a.copies {
		switch {
		case !block.blocks():
			js.startCopy(a, c)
		case (block.kind == notYet || block.kind == job.WaitSpace) && js.run.gives[c.broker] && !js.run.lanes.overtake:
			// The order of the steps may be the only one that fits, so later steps leave room for this one.
			js.run.passed.bytes[c.broker] += a.size
		}
	}
	switch block.kind {
	case "":
		js.activateChange(a, preparing)
		js.countChange(a)
		js.prepare(a, p)
	case notYet:
		js.run.passed.add(a)
	}
	return block
}

// startCopy takes what a copy needs before its step starts.
func (js *Jobs) startCopy(a *activeChange, c *activeCopy) {
	if pace := &js.run.pace; !a.large {
		if pace.smallBytes == nil {
			pace.smallBytes = map[int32]int64{}
		}
		pace.smallBytes[c.broker] += a.size
	}
	if js.throttled(a) {
		js.budget.planned++
	}
	if c.choosing {
		js.sendDir(a, c)
	}
}
