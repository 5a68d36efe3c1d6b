package jobs

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/internal/model/job"
	"baton/internal/model/waits"
	"baton/isr"
	"baton/partition"
	"baton/planner/internal/api"
)

// A reassignment ends by itself only when its whole target is in sync. This file says when a step does not wait for that. job.Step.End
// says with which replicas it ends then.

const (
	// receiverAbsence is how long a receiver may be offline before its running steps end without it.
	receiverAbsence api.Millis = 15 * 60_000
	// endSettles is how long the end of a step waits for an election, or for a replica that may be about to join the ISR.
	endSettles api.Millis = 5_000
	// suspicionSettles is how long it waits for the ZooKeeper session of a suspected or silent broker to end.
	suspicionSettles api.Millis = 20_000
)

// supervise follows a running step, and ends it if it must not wait for its target.
func (js *Jobs) supervise(a *activeStep, p *cluster.Partition) {
	if js.job.State == job.Cancelling && js.env.Reassignments.LacksAnswer(a.ID(), p) {
		js.skip(a.index, "its new leader does not answer; its reassignment stays, and keeps the old replicas until it does")
		js.release(a)
		return
	}
	if js.job.TakeBack {
		js.env.LogStarts.Hurry(p)
	}
	c, _ := js.conditionOf(a.Step, p)
	js.measure(a, p, c)
	a.endDelayed = a.endDelayed && a.Arrived(c.InSync)
	why := js.whyEnd(a, p, c)
	if a.ending == "" {
		a.endingSince = js.env.Now
	}
	a.ending = why
	if why == "" || a.halted && !js.endsAllSteps() {
		js.reportCopies(a, c)
	}
	if why != "" && !js.delaysEnd(a, p, c) {
		js.endStep(a, p, c)
	}
}

func (js *Jobs) endsAllSteps() bool { return js.job.State == job.Cancelling || js.job.TakeBack }

// whyEnd returns why a running step has to end with the replicas that it has, or "".
func (js *Jobs) whyEnd(a *activeStep, p *cluster.Partition, c job.Condition) string {
	switch obstacle, _ := a.Obstacle(c); {
	case obstacle == job.NoObstacle && a.Arrived(c.InSync) && js.blockedByZnodes(a.Step, p).kind == "":
		return "" // it ends by itself within seconds
	case js.job.State == job.Cancelling:
		return "the job is cancelled"
	case obstacle == job.NoLeader:
		return ""
	case js.job.TakeBack:
		return "the controller role is handed back"
	case obstacle == job.BelowMinISR:
		return fmt.Sprintf("min.insync.replicas is %d now", c.MinISR)
	case obstacle == job.WriteStop && !c.MinISRUnreadable && js.knowsRelease(c.Leader): // a copy is deleted only on proof
		return fmt.Sprintf("its copy stops writes with acks=all, since min.insync.replicas is %d", c.MinISR)
	case obstacle == job.LastComplete:
		return "the replicas that stay lack the oldest records"
	case a.Copied(c.InSync) && !a.Arrived(c.InSync):
		return "a replica that stays is not in sync"
	}
	for _, x := range a.copies {
		switch {
		case x.inSync:
		case js.tooFull(x):
			return fmt.Sprintf("a disk of broker %d is more than %d %% full", x.broker, job.TakeBackAbove)
		case a.repair && !a.halted: // the partition needs the other copies
		case !a.repair && js.throttled(a) && js.withdrawsRate(x.broker):
			return fmt.Sprintf("its rate on broker %d slows topic %s, which another tool has listed", x.broker, js.slowedOn(x.broker))
		case slices.Contains(p.FailedDirBrokers(), x.broker):
			return fmt.Sprintf("the log directory of its copy on broker %d has failed", x.broker)
		case js.neverReturns(x.broker):
			return fmt.Sprintf("broker %d is forgotten", x.broker)
		case js.env.Now-x.onlineAt >= receiverAbsence:
			return fmt.Sprintf("broker %d has been offline for %d minutes", x.broker, receiverAbsence/60_000)
		}
	}
	return ""
}

func (js *Jobs) knowsRelease(broker int32) bool {
	_, known := js.strict[broker]
	return known
}

func (js *Jobs) neverReturns(broker int32) bool {
	return js.env.Image.Forgotten(broker) && js.env.Image.Broker(broker) == nil
}

// delaysEnd reports whether a step that has to end waits a few seconds first: for a better result, or for the reason of
// EndAwaitsUnthrottling.
func (js *Jobs) delaysEnd(a *activeStep, p *cluster.Partition, c job.Condition) bool {
	waited, kept := js.env.Now-a.endingSince, isr.Set(a.End(c))
	// A suspected broker stays in an ISR that needs it, because the suspicion may be wrong. The job must not remove it either.
	dropsSuspect := kept != nil && !p.State.ISR.Filter(js.env.Image.Suspected).SubsetOf(kept)
	// The replicas that stay may have failed together with an old one, which may be the only one that returns with all records.
	unanswered := !isr.Set(a.Before).SubsetOf(kept) &&
		kept.Any(func(b int32) bool { return p.State.ISR.Has(b) && !js.env.Reassignments.HasAnswered(p, b) })
	if (dropsSuspect || unanswered) && waited < suspicionSettles && !js.job.TakeBack || js.awaitsSuccessor(p, kept) {
		return true
	}
	// An election that is due comes first, because a leader that has restarted may lack records which only an offline member has.
	undecided := unanswered || p.State.ISR.Any(func(b int32) bool { return js.env.Image.ReplicaStatus(p, b) != partition.Alive })
	if undecided || c.Leader == isr.NoLeader || a.Copied(c.InSync) && !isr.Set(a.Removed()).SubsetOf(c.Offline) && !a.Arrived(c.InSync) {
		if waited < endSettles {
			return true
		}
	}
	return js.throttled(a) && !a.Arrived(c.InSync) && waited < waits.StepEndMS+js.endDelay() &&
		slices.ContainsFunc(a.copies, func(x *activeCopy) bool { return x.inSync && js.mayBeListed(x) })
}

// awaitsSuccessor reports whether an assignment lacks the leader, while it is unknown whether the replicas that may follow it are complete.
func (js *Jobs) awaitsSuccessor(p *cluster.Partition, replicas isr.Set) bool {
	if !js.env.Image.HasLeader(p) || replicas.Has(p.State.Leader) {
		return false
	}
	return len(replicas.Filter(func(b int32) bool { return p.State.ISR.Has(b) && js.env.LogStarts.Awaits(p, b) })) > 0
}

// endStep writes the replicas that the step leaves as a plain assignment. Kafka's own cancellation would drop the complete copies, and lose
// the order of the old replicas.
func (js *Jobs) endStep(a *activeStep, p *cluster.Partition, c job.Condition) {
	switch replicas := a.End(c); {
	case js.env.Reassignments.RequestedByZnode(a.ID()):
		js.skip(a.index, "another tool has requested its reassignment, too")
		js.release(a)
	case p.Assignment.TargetReached(p.State.LeaderAndISR): // a request would wait for the end of the reassignment, without a limit
	case replicas != nil && js.blockedByZnodes(a.Step, p).kind == "":
		js.request(a, p.Assignment, replicas, func(p *cluster.Partition) bool {
			if js.run == nil {
				return false
			}
			c, _ := js.conditionOf(a.Step, p)
			return slices.Equal(a.End(c), replicas) && !js.awaitsSuccessor(p, replicas)
		})
	case js.job.State == job.Cancelling:
		js.skip(a.index, "the partition has no usable leader; its reassignment stays, and has no throttle when it continues")
		js.release(a)
	}
}

// stepEnded follows a step whose reassignment has ended before the step is done.
func (js *Jobs) stepEnded(a *activeStep, p *cluster.Partition) {
	replicas, whole := p.Assignment.Replicas, &js.job.Steps[a.index]
	switch {
	case slices.Equal(replicas, a.After): // a part of a repair; the wait of the rest names the cause
	case a.ending == "": // starting it again would overrule an operator
		js.skip(a.index, "another tool has cancelled it")
		js.run.automatic.overruled = true
	case len(replicas) > max(len(whole.Before), len(whole.After)):
		js.remark(whole, "has kept the replicas %v, because %s; if the job ends so, `controller replication-factor %s %d` restores the factor",
			replicas, a.ending, a.Topic, len(whole.After))
	case !slices.Equal(replicas, a.Before):
		js.remark(whole, "has ended with the replicas %v, because %s", replicas, a.ending)
	case !js.endsAllSteps():
		js.remark(whole, "was taken back, because %s; it starts again when it can", a.ending)
	}
}

// EndAwaitsUnthrottling reports whether the end of a step's reassignment has to wait. The end raises the leader epoch. A follower then does
// not know that it is in sync until it has fetched again. If it were still throttled, the other copies would delay that, and producers
// would wait for it.
func (js *Jobs) EndAwaitsUnthrottling(id partition.ID, p *cluster.Partition) bool {
	if js.expected && len(p.Assignment.Adding) > 0 && isr.Set(p.Assignment.TargetReplicas()).SubsetOf(p.State.ISR) {
		js.unknown = append(js.unknown, id)
		return true
	}
	if js.run == nil {
		return false
	}
	a := js.run.byID[id]
	if a == nil || !a.large || js.job.KeepThrottles || !a.Arrived(p.State.ISR) {
		return false
	}
	if !a.endDelayed {
		a.endDelayed, a.endDelayedAt = true, js.env.Now
	}
	return js.endStillDelayed(a)
}

// Expect begins or ends the time after a claim in which a job's steps are not known.
func (js *Jobs) Expect(steps bool) {
	if js.expected && !steps {
		for _, id := range js.unknown {
			js.holdSinceClaim(id)
			js.env.Scheduler.Recheck(id)
		}
		js.unknown = nil
		js.env.Scheduler.RecheckLeaderless()
	}
	js.expected = steps
}

// holdSinceClaim counts the time in which a step was not known towards the limit of its wait, if it could have ended.
func (js *Jobs) holdSinceClaim(id partition.ID) {
	if p := js.env.Image.Partition(id); p != nil && js.run != nil {
		if a := js.run.byID[id]; a != nil && a.Arrived(p.State.ISR) {
			a.endDelayed, a.endDelayedAt = true, js.env.ClaimedAt
		}
	}
}

func (js *Jobs) endStillDelayed(a *activeStep) bool {
	return js.env.Now-a.endDelayedAt < waits.StepEndMS+js.endDelay() && slices.ContainsFunc(a.copies, js.mayBeListed)
}

// mayBeListed reports whether the broker of a copy may still throttle it.
func (js *Jobs) mayBeListed(c *activeCopy) bool {
	return !c.unlisted || js.env.Now-c.unlistedAt < waits.UnthrottledMS+js.endDelay()
}

// recheckDelayedEnds requeues the partitions whose ends have waited long enough.
func (js *Jobs) recheckDelayedEnds() {
	for _, a := range js.run.active {
		if a.endDelayed && !js.endStillDelayed(a) {
			js.env.Scheduler.Recheck(a.ID())
		}
	}
}
