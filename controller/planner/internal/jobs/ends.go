package jobs

import (
	"slices"

	"baton/cluster"
	"baton/isr"
	"baton/partition"
)

// This file ends a change early if a rule of end_reasons.go says so. The in-sync replicas are asked first, and job.Step.Ending then chooses
// between the replicas before and after the change, by those that have answered.
//
// An end raises the leader epoch, and producers would then wait for a new replica that is still throttled. So an early end waits for
// awaitsUnthrottling, in mayEndNow and again in chooseEnd. The ordinary end of a change, which the planner's rules write, has the same
// wait in EndAwaitsUnthrottling. unthrottled.go has both functions, and a change of that wait for all ends belongs there.

// supervise measures a running change, and takes it through the phases running, ending and asking. reassignments.advance calls it in each
// round from the start of the change until the topic's znode shows its end, also while the job is paused.
// Waits are reported with reportWait, anew in each round, and the first report of a kind gives the text.
func (js *Jobs) supervise(a *activeChange, p *cluster.Partition) {
	x := js.asRunning(a, p)
	js.measure(x)
	if js.job.TakeBack {
		js.env.LogStarts.Hurry(p)
	}
	if a.phase != asking {
		js.followReason(a, js.reasonToEnd(x))
	}
	a.left = js.mayLeave(x)
	if !a.Cancelled && (a.phase == running || (a.halted || js.stuck(&a.activeStep)) && !js.endsAllSteps()) {
		js.reportCopies(x)
	}
	if a.phase == running {
		return
	}
	if js.env.Reassignments.RequestedByZnode(a.ID()) {
		js.skip(a.index, "another tool has requested its reassignment, too")
		js.releaseChange(a)
	} else if a.phase == ending && js.mayEndNow(x) && js.mayRequest(a) {
		js.enter(&a.activeStep, asking)
		choose := func(p *cluster.Partition, silent isr.Set) *partition.Assignment { return js.chooseEnd(a, p, silent) }
		js.env.Reassignments.EndEarly(a.ID(), p.Assignment, choose, js.afterRequest(a, ending, ending))
	}
}

// followReason puts a change into the phase ending while it has a reason to end, and otherwise back to running. whyEnd outlasts the change,
// because changeEnded tells the job's own end from another tool's cancellation by it.
func (js *Jobs) followReason(a *activeChange, why string) {
	a.whyEnd = why
	if why == "" {
		js.enter(&a.activeStep, running)
	} else {
		js.enter(&a.activeStep, ending)
	}
}

// mayEndNow reports whether it is worth asking the replicas of a change. One that has reached its target only waits for its deletions. The
// choice is made in chooseEnd, which repeats Ending and awaitsUnthrottling. That wait protects producers, and ordinary ends have it, too
// (EndAwaitsUnthrottling). Nothing limits how long it may be false, so a new condition needs a limit of its own.
func (js *Jobs) mayEndNow(x runningChange) bool {
	end := x.ending()
	return end != nil && !end.Equal(x.p.Assignment) && !x.p.Assignment.TargetReached(x.p.State.LeaderAndISR) &&
		!js.blockedByZnodes(x.Step, x.p).blocks() && !js.awaitsUnthrottling(x.activeChange)
}

// chooseEnd returns the assignment with which a change ends, or nil if it goes on. It is called when the in-sync replicas have answered
// or stayed silent, which may be seconds after the request, so it checks everything again. Reassignments.EndEarly writes the result, and
// calls it only if the assignment is unchanged and has not reached its target. After nil, a later round asks again. It runs outside of
// rounds, so it cannot report a wait.
func (js *Jobs) chooseEnd(a *activeChange, p *cluster.Partition, silent isr.Set) *partition.Assignment {
	if a.phase != asking {
		return nil
	}
	x := js.asRunning(a, p)
	x.cond.Silent = silent.Filter(x.cond.InSync.Has)
	x.cond.InSync = x.cond.InSync.Filter(func(b int32) bool { return !silent.Has(b) })
	js.noteCopied(a, p) // the copy may have joined the ISR meanwhile
	if js.reasonToEnd(x) == "" || js.awaitsUnthrottling(a) {
		return nil
	}
	end := x.ending()
	if end == nil || js.awaitsSuccessor(p, end.Replicas) {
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
func (js *Jobs) awaitsSuccessor(p *cluster.Partition, replicas isr.Set) bool {
	if !js.env.Image.HasLeader(p) || replicas.Has(p.State.Leader) {
		return false
	}
	return len(replicas.Filter(func(b int32) bool { return p.State.ISR.Has(b) && js.env.LogStarts.Awaits(p, b) })) > 0
}

// changeEnded follows a change whose reassignment is over, and decides whether its step may go on. The change is released already, and
// refresh has set the step's state: it is done, skipped because of other replicas, or waiting. A waiting step may be tried again in this
// round. An early end may have chosen the target, too. The next claim forgets a skip, and only overruled reaches the head
// (followOverruling).
func (js *Jobs) changeEnded(a *activeChange, p *cluster.Partition) {
	replicas, whole := isr.Set(p.Assignment.TargetReplicas()), &js.run.steps[a.index]
	sameTopic := whole.SameTopic(js.env.Image.Topic(a.Topic).Created)
	// A cancellation with Kafka's tool also keeps the spares.
	undone := sameTopic && len(p.Assignment.Adding) == 0 && isr.Set(a.Before).SubsetOf(replicas) && !isr.Set(a.Receivers()).Any(replicas.Has)
	switch {
	case a.isUnneeded(whole) || slices.Equal(replicas, a.After): // the step has nothing to do with it, or it has reached its target
	case undone && a.whyEnd == "": // starting it again would overrule an operator
		js.run.automatic.overruled = true
		if !js.run.final(a.index) {
			js.skip(a.index, "another tool has cancelled it")
		}
	case js.run.final(a.index): // the step is done, or its skip has been reported
	case undone && !js.endsAllSteps(): // the step need not be at fault: a repair also turns to its other receiver in this way
		js.remark(whole, "was taken back, because %s; it starts again when it can", a.whyEnd)
		js.postponeIdleCopies(a)
	}
	js.skipIfUnwanted(a.index)
}
