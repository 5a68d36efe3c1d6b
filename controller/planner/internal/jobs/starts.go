package jobs

import (
	"math"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
)

// This file chooses the steps that start in a round, after the active ones have advanced and been counted. order.go has their order,
// limits.go how many run at a time, and blockers.go what else keeps one from starting. A step that is chosen enters the phase preparing.
// prepare (changes.go) requests its reassignment when the throttle is in force, and repeats the blockers until then. A check that is only
// made here does not apply to a change that is being prepared, runs, or was adopted.

// aRepair and noRepair name the argument of mayStart and paceFor.
const aRepair, noRepair = true, false

// mayStart reports whether a repair, or another step, may start. Trouble does not stop repairs. setPace has decided about trouble in this
// round, and a hold is checked apart (isHeld). Steps that are being prepared are released when it turns false. The pace and the throttles
// also use it to tell whether the job goes on.
func (js *Jobs) mayStart(repair bool) bool {
	return js.job.State == job.Running && js.unreadable.Reason == "" && (repair || !js.run.pace.Waits)
}

// startSteps activates the next steps that can start. It tries steps of both kinds. A step of internalLane starts only if no other one runs
// or waits for its turn, apart from steps of other topics that wait for a broker. Only a step that is tried reports its wait and updates
// run.blocked, so an early return also ends these waits.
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
			js.reportOrSkip(c.index, block)
		}
	}
	for _, c := range r.lanes.next(r, js.hasRoom) {
		try(c)
	}
	idle := func() bool {
		busy := func(a *activeChange) bool { return !a.keepsOld && !a.left && (!a.halted || a.Internal()) }
		moves := func(a *activeMove) bool { return js.env.Image.Broker(a.Move.Broker) != nil || a.Internal() }
		return !slices.ContainsFunc(r.changes, busy) && !slices.ContainsFunc(r.moves.active, moves)
	}
	if !soon && idle() && js.mayStart(noRepair) {
		for _, c := range r.lanes.next(r, func(l laneKey) bool { return l == internalLane }) {
			if idle() {
				try(c)
			}
		}
	}
	r.lanes.endRound(js.env.Now, r.mayFreeSpace(), r.hasReported(job.WaitSpace))
}

// mayFreeSpace reports whether a step is active whose end does not depend on a broker that may never return.
func (r *jobRun) mayFreeSpace() bool {
	return len(r.moves.active) > 0 || slices.ContainsFunc(r.changes, func(a *activeChange) bool { return !a.keepsOld && !a.left })
}

// try activates the first change of a step that can start. A less urgent one starts only if the more urgent ones wait for more than their
// turn. If none starts, the blocker is that of the change which is nearest to its start. job.Step.Changes gives their order. startSteps
// reports the blocker, or skips the step if that is about a forgotten broker.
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
		a := k.newChange(i, change, copiesOf(change, p))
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

// tryCopies activates a change if the limits, the rates and the disks have room for its copy. Otherwise it has the later steps of the round
// leave room for it. A change that only removes or reorders replicas has no copies. A start is counted at once, because the next try of the
// round checks the same limits. prepare repeats some of the checks until the start.
func (js *Jobs) tryCopies(a *activeChange, p *cluster.Partition) blocker {
	js.measureSender(a, p, idleSizesEvery)
	block := js.blockedFromCopying(a, p)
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

// blockedFromCopying returns the first reason why the limits, the rates or the disks have no room for a change. The checks have to keep
// their order, because some have effects: blockedByLogs has old logs deleted, blockedByBudget may make the change small, which
// blockedByRate then sees, and chooseDir sets the directory. A repair that waits for other copies speeds these up.
func (js *Jobs) blockedFromCopying(a *activeChange, p *cluster.Partition) blocker {
	if !js.mayStart(a.repair) || !js.run.countsFor(a.repair).allow(a) || !js.leavesRoom(a) {
		return blockedForNow
	}
	if block := js.blockedByThrottles(a); block.blocks() {
		return block
	}
	if block := js.blockedByLogs(a, p); block.blocks() {
		return block
	}
	if block := js.blockedByBudget(a); block.blocks() {
		if a.repair {
			js.giveFullRate(a.copies[0].broker)
		}
		return block
	}
	for _, c := range a.copies {
		if block := js.blockedByRate(a, c.broker); block.blocks() {
			if block.kind == notYet && a.repair {
				js.giveFullRate(c.broker)
			}
			return block
		}
		if block := js.chooseDir(a, c, js.run.passed.bytes[c.broker]); block.blocks() {
			return block
		}
	}
	return blocker{}
}

// startCopy takes what a copy needs before its step starts. Nothing is given back if the change is released: payForSmallCopies pays off the
// bytes over time, and wantThrottles counts the planned notifications again in each round.
func (js *Jobs) startCopy(a *activeChange, c *activeCopy) {
	if pace := &js.run.pace; !a.large {
		if pace.smallBytes == nil {
			pace.smallBytes = map[int32]int64{}
		}
		pace.smallBytes[c.broker] += a.size
	}
	if js.throttled(a) {
		js.throttles.budget.planned++
	}
	if c.choosing {
		js.sendDir(a, c)
	}
}
