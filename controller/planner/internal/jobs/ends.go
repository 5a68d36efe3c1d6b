package jobs

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// This file ends a change early if a rule of end_reasons.go says so. The in-sync replicas are asked first, and job.Step.Ending then chooses
// between the replicas before and after the change, by those that have answered.
//
// An end raises the leader epoch, and producers would then wait for a new replica that is still throttled. So an early end waits for
// awaitsUnthrottling, in mayEndNow and again in chooseEnd. The ordinary end of a change, which the planner's rules write, has the same
// wait in EndAwaitsUnthrottling. unthrottled.go has both functions, and a change of that wait for all ends belongs there.

// changeEnds takes a change from its start to its end.
type changeEnds struct {
	env        *Env
	job        *storedJob
	heldUp     *heldUpSteps
	steps      *jobSteps
	active     *activeSteps
	space      *diskSpace
	leftovers  *jobLeftovers
	automatic  *automaticRun
	throttling *throttleRules
	meter      *copyMeter
	reasons    *endRules

	cancelledAt api.Millis // when the job was cancelled, or the steps were read if that was later
}

// noteCancelled begins the time for which a cancellation waits for the ends of changes (mayLeave).
func (ce *changeEnds) noteCancelled() { ce.cancelledAt = ce.env.Now }

// supervise measures a running change, and takes it through the phases running, ending and asking. reassignments.advance calls it in each
// round from the start of the change until the topic's znode shows its end, also while the job is paused.
// Waits are reported with reportWait, anew in each round, and the first report of a kind gives the text.
func (ce *changeEnds) supervise(a *activeChange, p *cluster.Partition) {
	x := ce.reasons.asRunning(a, p)
	ce.meter.measure(x)
	if ce.job.TakeBack {
		ce.env.LogStarts.Hurry(p)
	}
	if a.phase != asking {
		ce.followReason(a, ce.reasons.reasonToEnd(x))
	}
	a.left = ce.mayLeave(x)
	if !a.Cancelled && (a.phase == running || (a.halted || a.stuck(ce.env.Now)) && !ce.job.endsAllSteps()) {
		ce.meter.reportCopies(x)
	}
	if a.phase == running {
		return
	}
	if ce.env.Reassignments.RequestedByZnode(a.ID()) {
		ce.steps.skip(a.index, "another tool has requested its reassignment, too")
		ce.release(a)
	} else if a.phase == ending && ce.mayEndNow(x) && ce.active.mayRequest(a) {
		ce.active.enter(&a.activeStep, asking)
		choose := func(p *cluster.Partition, silent isr.Set) *partition.Assignment { return ce.chooseEnd(a, p, silent) }
		ce.env.Reassignments.EndEarly(a.ID(), p.Assignment, choose, ce.active.afterRequest(a, ending, ending))
	}
}

// followReason puts a change into the phase ending while it has a reason to end, and otherwise back to running. whyEnd outlasts the change,
// because changeEnded tells the job's own end from another tool's cancellation by it.
func (ce *changeEnds) followReason(a *activeChange, why string) {
	a.whyEnd = why
	if why == "" {
		ce.active.enter(&a.activeStep, running)
	} else {
		ce.active.enter(&a.activeStep, ending)
	}
}

// mayEndNow reports whether it is worth asking the replicas of a change. One that has reached its target only waits for its deletions. The
// choice is made in chooseEnd, which repeats Ending and awaitsUnthrottling. That wait protects producers, and ordinary ends have it, too
// (EndAwaitsUnthrottling). Nothing limits how long it may be false, so a new condition needs a limit of its own.
func (ce *changeEnds) mayEndNow(x runningChange) bool {
	end := x.ending()
	return end != nil && !end.Equal(x.p.Assignment) && !x.p.Assignment.TargetReached(x.p.State.LeaderAndISR) &&
		!ce.env.blockedByZnodes(x.Step, x.p).blocks() && !ce.throttling.awaitsUnthrottling(x.activeChange)
}

// chooseEnd returns the assignment with which a change ends, or nil if it goes on. It is called when the in-sync replicas have answered
// or stayed silent, which may be seconds after the request, so it checks everything again. Reassignments.EndEarly writes the result, and
// calls it only if the assignment is unchanged and has not reached its target. After nil, a later round asks again. It runs outside of
// rounds, so it cannot report a wait.
func (ce *changeEnds) chooseEnd(a *activeChange, p *cluster.Partition, silent isr.Set) *partition.Assignment {
	if a.phase != asking {
		return nil
	}
	x := ce.reasons.asRunning(a, p)
	x.cond.Silent = silent.Filter(x.cond.InSync.Has)
	x.cond.InSync = x.cond.InSync.Filter(func(b int32) bool { return !silent.Has(b) })
	a.noteCopied(p, ce.env.Now) // the copy may have joined the ISR meanwhile
	if ce.reasons.reasonToEnd(x) == "" || ce.throttling.awaitsUnthrottling(a) {
		return nil
	}
	end := x.ending()
	if end == nil || ce.awaitsSuccessor(p, end.Replicas) {
		return nil
	}
	if slices.Equal(end.Replicas, a.After) && a.Arrived(x.cond.InSync) { // it ends by itself
		return nil
	}
	return end
}

// awaitsSuccessor reports whether an assignment lacks the leader, while it is unknown whether the replicas that may follow it are complete.
// Their logs are read then. Ending needs that to keep a replica with the oldest records. LogStarts limits the wait, and supervise shortens
// it for a hand-back.
func (ce *changeEnds) awaitsSuccessor(p *cluster.Partition, replicas isr.Set) bool {
	if !ce.env.Image.HasLeader(p) || replicas.Has(p.State.Leader) {
		return false
	}
	return len(replicas.Filter(func(b int32) bool { return p.State.ISR.Has(b) && ce.env.LogStarts.Awaits(p, b) })) > 0
}

// release forgets a change, whether it has started or not. If it had a reason to end early, the job's end waits for the deletion of its
// logs.
func (ce *changeEnds) release(a *activeChange) {
	if a.hasStarted() {
		ce.space.keepSpace(a)
	}
	if a.whyEnd != "" {
		ce.leftovers.awaitDeletion(a.index)
	}
	ce.active.releaseChange(a)
}

// changeEnded follows a change whose reassignment is over, and decides whether its step may go on. The change is released already, and
// refresh has set the step's state: it is done, skipped because of other replicas, or waiting. A waiting step may be tried again in this
// round. An early end may have chosen the target, too. The next claim forgets a skip, and only overruled reaches the head
// (followOverruling).
func (ce *changeEnds) changeEnded(a *activeChange, p *cluster.Partition) {
	replicas, whole := isr.Set(p.Assignment.TargetReplicas()), &ce.steps.all[a.index]
	sameTopic := whole.SameTopic(ce.env.Image.Topic(a.Topic).Created)
	// A cancellation with Kafka's tool also keeps the spares.
	undone := sameTopic && len(p.Assignment.Adding) == 0 && isr.Set(a.Before).SubsetOf(replicas) && !isr.Set(a.Receivers()).Any(replicas.Has)
	switch {
	case a.isUnneeded(whole) || slices.Equal(replicas, a.After): // the step has nothing to do with it, or it has reached its target
	case undone && a.whyEnd == "": // starting it again would overrule an operator
		ce.automatic.noteOverruled()
		if !ce.steps.final(a.index) {
			ce.steps.skip(a.index, "another tool has cancelled it")
		}
	case ce.steps.final(a.index): // the step is done, or its skip has been reported
	case undone && !ce.job.endsAllSteps(): // the step need not be at fault: a repair also turns to its other receiver in this way
		ce.steps.remark(whole, "was taken back, because %s; it starts again when it can", a.whyEnd)
		ce.heldUp.postponeIdleCopies(a)
	}
	ce.automatic.skipIfUnwanted(a.index)
}
