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
func (ce *changeEnds) mayLeave(x runningChange) bool {
	cannotEnd := x.cond.Leader == isr.NoLeader || ce.env.blockedByZnodes(x.Step, x.p).blocks()
	switch waited := ce.env.Now - ce.cancelledAt; {
	case !ce.job.TakeBack && !ce.steps.isUnwanted(x.activeChange):
		return false
	case x.Cancelled || x.hasOnlySpares():
		return true
	case cannotEnd:
		return ce.job.TakeBack || waited >= waits.EarlyEndMS
	default:
		return ce.steps.isUnwanted(x.activeChange) && waited >= waits.EarlyEndMS+waits.StayingReplicasMS+ce.throttling.endDelay()
	}
}

// isUnwanted reports whether a change will not go on, as one may after a hand-back.
func (st *jobSteps) isUnwanted(a *activeChange) bool {
	return st.job.State == job.Cancelling || !st.isApproved(a.index)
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
func (je *jobEnd) cancellationsToStore() (_ *job.Inherited, mayEnd bool) {
	awaited := func(a *activeChange) bool { return !a.left || !je.steps.isUnwanted(a) }
	if len(je.active.moves) > 0 || slices.ContainsFunc(je.active.changes, awaited) || !je.throttles.areAllNeeded() {
		return nil, false
	}
	stored, complete := je.begun()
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
	js.run.pace.setLowest()
	js.throttles.findListed()
	js.run.changes.advance()
	js.writeThrottles()
	if pending := js.run.leftovers.deleteLeftovers(); !pending && !js.throttles.found.reading {
		js.run.end.dropEndedCancellations()
	}
}

// dropEndedCancellations writes the head if it has stored cancellations that are over.
func (je *jobEnd) dropEndedCancellations() {
	if stored, mayEnd := je.cancellationsToStore(); mayEnd && len(stored.AllChanges()) < len(je.job.Inherited.Changes) {
		h := je.job.Head
		h.Inherited, h.TakeBack = stored, h.TakeBack && stored != nil
		je.job.saveHead(h)
	}
}

// awaitsTakeBack reports whether the ordinary end of a cancelled change has to wait. A small copy catches up as soon as its leader returns,
// before the replicas can be asked.
func (tr *throttleRules) awaitsTakeBack(a *activeChange) bool {
	return a.Cancelled && tr.env.Now-max(a.copiedAt, a.grownAt) < waits.StepEndMS+tr.endDelay()
}
