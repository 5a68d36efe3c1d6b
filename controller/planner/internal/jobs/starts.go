package jobs

import (
	"math"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
)

// This file starts the changes that a round tries, after the active steps have advanced and been counted. order.go has their order,
// limits.go how many run at a time, and blockers.go what else keeps one from starting. A step that is chosen enters the phase preparing.
// prepare requests its reassignment when the throttle is in force, and repeats the blockers until then. A check that is only
// made here does not apply to a change that is being prepared, runs, or was adopted.

// aRepair and noRepair name the argument of mayStart and paceFor.
const aRepair, noRepair = true, false

// changeStarts is the starter of reassignments: it takes a change from its first try to the request that starts it.
type changeStarts struct {
	env        *Env
	job        *storedJob
	hold       *jobHold
	disks      *diskReports
	throttles  *jobThrottles
	conditions *conditions
	marks      *copyMarks
	lanes      *lanes
	steps      *jobSteps
	active     *activeSteps
	pace       *jobPace
	limits     *jobLimits
	space      *diskSpace
	leftovers  *jobLeftovers
	throttling *throttleRules
	meter      *copyMeter
	blockers   *changeBlockers
}

// try activates the first change of a step that can start. A less urgent one starts only if the more urgent ones wait for more than their
// turn. If none starts, the blocker is that of the change which is nearest to its start. job.Step.Changes gives their order. startSteps
// reports the blocker, or skips the step if that is about a forgotten broker.
func (cs *changeStarts) try(i int) blocker {
	rest, p := cs.steps.restOf(i)
	cond, block := cs.blockers.blockedByPartition(rest, p)
	if block.blocks() {
		return block
	}
	turnOf := math.MinInt // the gain of a change that only waits for its turn
	for _, change := range cs.steps.all[i].Changes(rest.Before, cond) {
		if change.Gain(cond) < turnOf {
			break
		}
		a := cs.active.newChange(i, change, copiesOf(change, p))
		a.repair = rest.Repairs(cond)
		next := cs.blockers.blockedByReceiver(a, p)
		if !next.blocks() {
			next = cs.tryCopies(a, p)
		}
		switch {
		case !next.blocks():
			return next
		case next.kind == notYet:
			block, turnOf = next, change.Gain(cond)
		case !block.blocks() || cs.env.needsForgottenBroker(block): // that would have the whole step skipped
			block = next
		}
	}
	return block
}

// tryCopies activates a change if the limits, the rates and the disks have room for its copy. Otherwise it has the later steps of the round
// leave room for it. A change that only removes or reorders replicas has no copies. A start is counted at once, because the next try of the
// round checks the same limits. prepare repeats some of the checks until the start.
func (cs *changeStarts) tryCopies(a *activeChange, p *cluster.Partition) blocker {
	cs.meter.measureSender(a, p, idleSizesEvery)
	block := cs.blockedFromCopying(a, p)
	for _, c := range a.copies {
		switch {
		case !block.blocks():
			cs.startCopy(a, c)
		case (block.kind == notYet || block.kind == job.WaitSpace) && cs.steps.gives[c.broker] && !cs.lanes.overtake:
			// The order of the steps may be the only one that fits, so later steps leave room for this one.
			cs.limits.passed.keepFree(c.broker, a.size)
		}
	}
	switch block.kind {
	case "":
		cs.active.activateChange(a, preparing)
		cs.limits.countChange(a)
		cs.prepare(a, p)
	case notYet:
		cs.limits.passed.add(a)
	}
	return block
}

// blockedFromCopying returns the first reason why the limits, the rates or the disks have no room for a change. The checks have to keep
// their order, because some have effects: blockedByLogs has old logs deleted, blockedByBudget may make the change small, which
// blockedByRate then sees, and chooseDir sets the directory. A repair that waits for other copies speeds these up.
func (cs *changeStarts) blockedFromCopying(a *activeChange, p *cluster.Partition) blocker {
	if !cs.pace.mayStart(a.repair) || !cs.limits.countsFor(a.repair).allow(a) || !cs.limits.leavesRoom(a) {
		return blockedForNow
	}
	if block := cs.throttling.blockedByThrottles(a); block.blocks() {
		return block
	}
	if block := cs.blockers.blockedByLogs(a, p); block.blocks() {
		return block
	}
	if block := cs.throttling.blockedByBudget(a); block.blocks() {
		if a.repair {
			cs.pace.giveFullRate(a.copies[0].broker)
		}
		return block
	}
	for _, c := range a.copies {
		if block := cs.limits.blockedByRate(a, c.broker); block.blocks() {
			if block.kind == notYet && a.repair {
				cs.pace.giveFullRate(c.broker)
			}
			return block
		}
		if block := cs.space.chooseDir(a, c, cs.limits.passed.bytes[c.broker]); block.blocks() {
			return block
		}
	}
	return blocker{}
}

// startCopy takes what a copy needs before its step starts. Nothing is given back if the change is released: payForSmallCopies pays off the
// bytes over time, and wantThrottles counts the planned notifications again in each round.
func (cs *changeStarts) startCopy(a *activeChange, c *activeCopy) {
	if !a.large {
		cs.limits.chargeSmallCopy(c.broker, a.size)
	}
	if cs.throttling.throttled(a) {
		cs.throttles.planNotification()
	}
	if c.choosing {
		cs.sendDir(a, c)
	}
}

// laneKeys finds the urgency of a step, and puts it into the lane of each receiver that is left, so that none of its copies waits for
// another receiver. The exception is internalLane. It returns at least one key, and all have the same urgency. job.Step.Urgency has the
// order of repairs. Any urgency below job.RelievesDisk counts as a repair. Steps of different urgencies lose the job's order, which may be
// the only one that fits the disks.
func (cs *changeStarts) laneKeys(i int) (keys []laneKey, hasSettings bool) {
	key, hasSettings := laneKey{urgency: job.Ordinary, receiver: -1}, true
	s, p := cs.steps.restOf(i)
	s = cs.steps.all[i].From(s.Before) // restOf has only the running change, which may be taken back, so all that is left is ranked
	if p != nil && slices.ContainsFunc(s.Before, func(b int32) bool { return cs.conditions.isOffline(p, b) }) {
		var c job.Condition
		c, hasSettings = cs.conditions.conditionOf(s, p) // it may request the topic's settings
		key.urgency = s.Urgency(c)
	}
	for _, b := range s.Removed() {
		if l := cs.lanes.full[b]; l != nil && !l.Fits(l.Logs[s.ID()].Dir, 0, nil) {
			key.urgency = min(key.urgency, job.RelievesDisk)
		}
	}
	if s.Internal() && !key.isRepair() {
		return []laneKey{internalLane}, hasSettings
	}
	for _, b := range s.Receivers() {
		keys = append(keys, laneKey{urgency: key.urgency, receiver: b, large: s.Size >= job.SmallReplica})
	}
	if keys == nil {
		keys = []laneKey{key}
	}
	return keys, hasSettings
}

// prepare starts the reassignment when the directory is chosen and the brokers have had time to read the throttle. If the change could not
// be chosen any more, the step waits again. tryCopies calls it at once, and advance in each later round. It repeats the checks of
// tryCopies, except for the limits, the budget, the rate and the space, of which the change has its share already. The next try reports the
// blocker. So a check that the try lacks would have the change chosen and released in each round, without a report.
func (cs *changeStarts) prepare(a *activeChange, p *cluster.Partition) {
	rest, _ := cs.steps.restOf(a.index)
	cond, block := cs.blockers.blockedByPartition(rest, p)
	a.repair = rest.Repairs(cond)
	copies := copiesOf(a.Step, p)
	if block.blocks() || !cs.pace.mayStart(a.repair) || cs.hold.isHeld() || !slices.Equal(rest.Before, a.Before) ||
		len(copies) != len(a.copies) || cs.blockers.blockedByReceiver(a, p).blocks() || cs.blockers.blockedByLogs(a, p).blocks() ||
		cs.throttling.blockedByThrottles(a).blocks() || cs.disks.hasLostDir(a) {
		cs.active.releaseChange(a)
		return
	}
	if slices.ContainsFunc(a.copies, func(c *activeCopy) bool { return c.choosing || cs.throttling.awaitsThrottle(a, c) }) {
		return
	}
	if _, recent := cs.env.TopicConfigs.KeptSettings(a.Topic); !recent && minISRMayForbid(rest, cond) {
		return // min.insync.replicas is being read
	}
	cs.marks.MarkNewCopies(p, copies)
	if cs.active.mayRequest(a) {
		cs.leftovers.continueUnknownLogs(a)
		cs.active.enter(&a.activeStep, starting)
		cs.env.Reassignments.Reassign(a.ID(), p.Assignment, a.Start(p.Assignment), cs.active.afterRequest(a, running, preparing))
	}
}

// sendDir sends AlterReplicaLogDirs before the replica exists. The broker remembers the directory, and prepare waits for dirChosen.
func (cs *changeStarts) sendDir(a *activeChange, c *activeCopy) {
	cs.env.Plan.LogDirs = append(cs.env.Plan.LogDirs, api.LogDirsRequest{Broker: *cs.env.Image.Broker(c.broker), ID: a.ID(), Dir: c.dir})
}

// dirChosen lets a change go on. After an error the step waits again, and for chooseAgainAfter new replicas have to fit on each disk of the
// broker. prepare waits without a limit, so each answer that matches has to clear choosing or release the change.
func (cs *changeStarts) dirChosen(e api.DirChosen) {
	a := cs.active.byID[e.ID]
	if a == nil {
		return
	}
	i := slices.IndexFunc(a.copies, func(c *activeCopy) bool { return c.choosing && c.broker == e.Broker && c.dir == e.Dir })
	switch {
	case i < 0:
	case e.Err == "" || a.phase != preparing:
		a.copies[i].choosing = false
	default:
		if cs.disks.noteRefusal(e.Broker, e.Err) {
			cs.env.note("job %s: broker %d chooses the log directories of its new replicas itself: %s", cs.job.Command, e.Broker, e.Err)
		}
		cs.active.releaseChange(a)
	}
}
