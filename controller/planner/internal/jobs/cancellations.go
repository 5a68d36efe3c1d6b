package jobs

import (
	"slices"

	"baton/cluster/job"
	"baton/internal/waits"
	"baton/isr"
)

// A change can only be taken back under a leader that answers, and neither `job cancel` nor the next job may wait for a broker. So the job
// ends, and its head keeps such changes with their throttles (job.Inherited). They get a run of their own, in which each is a step that
// takes it back. The next job inherits them, like those of a job that it has replaced.

// mayLeave reports whether the job can end, or the role be handed back, while a change runs. A cancellation gives an election and the
// answers their time first. Reassignments.EndEarly waits for answers for waits.EarlyEndMS, so the last limit has to be longer.
func (js *Jobs) mayLeave(x runningChange) bool {
	cannotEnd := x.cond.Leader == isr.NoLeader || js.blockedByZnodes(x.Step, x.p).blocks()
	switch waited := js.env.Now - js.run.cancelledAt; {
	case !js.job.TakeBack && !js.isUnwanted(x.activeChange):
		return false
	case x.Cancelled || x.hasOnlySpares():
		return true
	case cannotEnd:
		return js.job.TakeBack || waited >= waits.EarlyEndMS
	default:
		return js.isUnwanted(x.activeChange) && waited >= waits.EarlyEndMS+waits.StayingReplicasMS+js.endDelay()
	}
}

// isUnwanted reports whether a change will not go on, as one may after a hand-back.
func (js *Jobs) isUnwanted(a *activeChange) bool {
	return js.job.State == job.Cancelling || !js.run.isApproved(a.index)
}

// hasOnlySpares reports whether a change is over as far as a job can end it. Any controller removes the spares.
func (x runningChange) hasOnlySpares() bool {
	if len(x.copies) > 0 || x.p.Assignment.TargetReached(x.p.State.LeaderAndISR) {
		return false
	}
	end := x.ending()
	return slices.Equal(x.Before, x.After) || end != nil && end.Equal(x.p.Assignment)
}

// cancellationsToStore returns what outlasts the job, which is usually nil. mayEnd is false while the job has to wait for an active step,
// or for the removal of a throttle.
func (js *Jobs) cancellationsToStore() (_ *job.Inherited, mayEnd bool) {
	awaited := func(a *activeChange) bool { return !a.left || !js.isUnwanted(a) }
	if len(js.run.moves.active) > 0 || slices.ContainsFunc(js.run.changes, awaited) || !js.throttles.areAllNeeded() {
		return nil, false
	}
	stored, complete := js.begun()
	if !complete || len(stored.Changes) == 0 {
		return nil, complete
	}
	for i := range stored.Changes {
		stored.Changes[i].Cancelled = true
	}
	return stored, true
}

// followCancellations is the round of a job that has ended. When nothing is left to do, it removes the cancellations from the head.
func (js *Jobs) followCancellations() {
	r := js.run
	r.pace.Pace = job.Pace{Rate: js.job.Rate, Waits: true}
	js.findListed()
	reassignments{js}.advance()
	js.writeThrottles()
	if pending := js.deleteLeftovers(); pending || js.throttles.found.reading {
		return
	}
	if stored, mayEnd := js.cancellationsToStore(); mayEnd && len(stored.AllChanges()) < len(js.job.Inherited.Changes) {
		h := js.job.Head
		h.Inherited, h.TakeBack = stored, h.TakeBack && stored != nil
		js.saveHead(h)
	}
}

// awaitsTakeBack reports whether the ordinary end of a cancelled change has to wait. A small copy catches up as soon as its leader returns,
// before the replicas can be asked.
func (js *Jobs) awaitsTakeBack(a *activeChange) bool {
	return a.Cancelled && js.env.Now-max(a.copiedAt, a.grownAt) < waits.StepEndMS+js.endDelay()
}
