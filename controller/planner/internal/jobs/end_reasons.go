package jobs

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// A reassignment ends by itself only when its whole target is in sync. This file says when a change does not wait for that, and ends.go
// ends it.
//
// The rules are asked in each round for each change that has started, and again when its in-sync replicas have answered. So they must not
// change a step, and a change goes on if its reason ceases. They do not choose the replicas that it ends with; job.Step.Ending does. Moves
// between disks have no such rules.
//
// An early end does not skip the step, which is tried again. So a rule that takes a change back needs a blocker that keeps it from starting
// again (blockers.go, mayStart).

const (
	// giveUpAfter is how long a change may go without any growth of its copy, whatever the cause. It also limits other waits for a broker,
	// and endIfIdle has both times in words. Automatic repair repeats it as longestStandstill.
	giveUpAfter api.Millis = 15 * 60_000
	// heldUpAfter is the time without growth after which a change counts as held up. A repair then turns to its other receiver. Growth
	// shows only once in sizesEvery, so it has to be several times that.
	heldUpAfter api.Millis = 60_000
)

// endRules says why a running change has to end early.
type endRules struct {
	env        *Env
	job        *storedJob
	disks      *diskReports
	throttles  *jobThrottles
	conditions *conditions
	lanes      *lanes
	steps      *jobSteps
	active     *activeSteps
	pace       *jobPace
	space      *diskSpace
	throttling *throttleRules
	blockers   *changeBlockers
}

// reasonsToEnd are the rules that end a running change early. The first one that returns a text applies. The text continues a sentence
// after "because", and the order only decides which one the operator reads.
var reasonsToEnd = [...]func(*endRules, runningChange) string{
	// The change is not wanted any more.
	(*endRules).endIfCancelled,
	(*endRules).endIfHandedBack,
	(*endRules).endIfReplaced,  // the job that started it was replaced by a repair, which does not need its copy
	(*endRules).endIfForbidden, // it could not start now, and its end or its copy would do harm
	// Its copy is complete, but its target is not.
	(*endRules).endIfCopied,
	// Its copy must not go on, or cannot.
	(*endRules).endIfDiskIsFull,
	(*endRules).endIfOthersAreSlowed,
	(*endRules).endIfReceiverIsLost,
	(*endRules).endIfIdle,
}

// runningChange is a change, with its partition as it is now.
type runningChange struct {
	*activeChange
	step *job.Step // the job's step, of which it is a change
	p    *cluster.Partition
	cond job.Condition
}

// asRunning pairs a change with the present condition of its partition. It does not wait for min.insync.replicas, which is 0 in the
// condition while it is unknown.
func (er *endRules) asRunning(a *activeChange, p *cluster.Partition) runningChange {
	cond, _ := er.conditions.conditionOf(a.Step, p)
	cond.Unsteady = cond.InSync.Filter(er.steps.isUnsteady)
	return runningChange{a, &er.steps.all[a.index], p, cond}
}

// ending returns the assignment with which the change would end now, or nil.
func (x runningChange) ending() *partition.Assignment {
	return x.step.Ending(x.Step, x.p.Assignment.Replicas, x.cond)
}

// unfinished returns a copy that is not in sync, and for which something holds. It goes by x.cond and not by c.inSync, because
// chooseEnd asks between rounds, and leaves out the replicas that are silent.
func (x runningChange) unfinished(holds func(*activeCopy) bool) *activeCopy {
	if i := slices.IndexFunc(x.copies, func(c *activeCopy) bool { return !x.cond.InSync.Has(c.broker) && holds(c) }); i >= 0 {
		return x.copies[i]
	}
	return nil
}

// reasonToEnd returns why a change has to end now, or "". A partition without a leader can lose no replica, so its change goes on.
func (er *endRules) reasonToEnd(x runningChange) string {
	if x.cond.Leader == isr.NoLeader {
		return ""
	}
	for _, rule := range &reasonsToEnd {
		if why := rule(er, x); why != "" {
			return why
		}
	}
	return ""
}

// endIfCancelled ends the changes of a cancelled job, and those whose cancellation an earlier job has stored. mayLeave limits how long the
// job waits for this end.
func (er *endRules) endIfCancelled(x runningChange) string {
	if er.job.State == job.Cancelling || x.Cancelled {
		return "the job is cancelled"
	}
	return ""
}

// endIfHandedBack ends each change when the role is handed back. The job stays paused, so its steps start again when an operator resumes it
// under a Baton. It must spare no change, because the hand-back waits for each one that could end.
func (er *endRules) endIfHandedBack(runningChange) string {
	if er.job.TakeBack {
		return "the controller role is handed back"
	}
	return ""
}

func (er *endRules) endIfReplaced(x runningChange) string {
	if x.isUnneeded(x.step) {
		return "a repair has replaced its job"
	}
	return ""
}

// isUnneeded reports whether a change belongs to a replaced job, and has no copy that the step of the new one wants. changeEnded asks, too,
// so that the end of such a change is not held against the step.
func (a *activeChange) isUnneeded(step *job.Step) bool {
	return a.inherited && !isr.Set(a.Receivers()).Any(isr.Set(step.Receivers()).Has)
}

// endIfForbidden has the obstacles of blockedByPartition that do harm while a change runs. A replica that lags is left to endIfCopied.
func (er *endRules) endIfForbidden(x runningChange) string {
	switch obstacle, _ := x.Obstacle(x.cond); {
	case obstacle == job.BelowMinISR:
		return fmt.Sprintf("min.insync.replicas is %d now", x.cond.MinISR)
	case obstacle == job.WriteStop && !x.cond.MinISRUnreadable && er.conditions.knowsRelease(x.cond.Leader): // a copy is deleted only on proof
		return fmt.Sprintf("its copy stops writes with acks=all, since min.insync.replicas is %d", x.cond.MinISR)
	case obstacle == job.LastComplete:
		return "the replicas that stay lack the oldest records"
	}
	return ""
}

// endIfCopied ends a change that would otherwise wait for a replica that stays, although its copy is complete. That replica may never
// return.
func (er *endRules) endIfCopied(x runningChange) string {
	if _, waits := x.awaitedReplica(); x.Copied(x.cond.InSync) && !x.Arrived(x.cond.InSync) && !waits {
		return "a replica that stays is not in sync"
	}
	return ""
}

// awaitedReplica returns the replica for which the last change of a step waits, because its end would cost an in-sync replica. As under
// Kafka's controller, that wait has no limit: the replica catches up, or a repair replaces it. Meanwhile measure counts the change as
// halted, and reportCopies names the replica. Any other change ends with spares instead, so that its step can go on.
func (x runningChange) awaitedReplica() (broker int32, waits bool) {
	i := slices.IndexFunc(x.After, func(b int32) bool { return !x.cond.InSync.Has(b) })
	if i < 0 {
		return x.unsteadyReplica()
	}
	if !x.Copied(x.cond.InSync) || !slices.Equal(x.After, x.step.After) {
		return -1, false
	}
	end := x.ending()
	return x.After[i], end != nil && end.Reassigning()
}

// endIfDiskIsFull ends a change whose unfinished copy is on a disk above job.TakeBackAbove. It does not start again, because the limit of
// chooseDir is lower.
func (er *endRules) endIfDiskIsFull(x runningChange) string {
	if c := x.unfinished(er.disks.tooFull); c != nil {
		return fmt.Sprintf("a disk of broker %d is more than %d %% full", c.broker, job.TakeBackAbove)
	}
	return ""
}

// endIfOthersAreSlowed ends a change whose rate also slows a topic that another tool has listed, once that list has settled. A copy that it
// spared would lose its throttle instead (nextRate).
func (er *endRules) endIfOthersAreSlowed(x runningChange) string {
	slowed := func(c *activeCopy) string { return er.throttling.mustNotSlow(x.activeChange, c) }
	c := x.unfinished(func(c *activeCopy) bool { return slowed(c) != "" && er.throttles.withdrawsRate(c.broker) })
	if c != nil && er.throttling.throttled(x.activeChange) {
		return fmt.Sprintf("its rate on broker %d slows topic %s, which another tool has listed", c.broker, slowed(c))
	}
	return ""
}

// endIfReceiverIsLost ends a change whose receiver can never finish its copy. One that is only offline is left to endIfIdle. A step that
// needs a forgotten broker is skipped when it is tried again.
func (er *endRules) endIfReceiverIsLost(x runningChange) string {
	lostBy := func(loss receiverLoss) *activeCopy {
		return x.unfinished(func(c *activeCopy) bool { return er.env.lossOf(c.broker, x.ID(), x.p) == loss })
	}
	if c := lostBy(otherTopicID); c != nil {
		return fmt.Sprintf("broker %d has a log of it with another topic id", c.broker)
	}
	if c := lostBy(failedDir); c != nil {
		return fmt.Sprintf("the log directory of its copy on broker %d has failed", c.broker)
	}
	if c := lostBy(forgotten); c != nil {
		return fmt.Sprintf("broker %d is forgotten", c.broker)
	}
	return ""
}

// endIfIdle limits the wait for a copy, while its partition has a leader. It covers receivers that are offline or hang alike.
// measure keeps grownAt, and postponeIdleCopies blocks the next start.
func (er *endRules) endIfIdle(x runningChange) string {
	if !x.isHeldUp(er.env.Now) || x.Copied(x.cond.InSync) {
		return ""
	}
	limit, since := giveUpAfter, "15 minutes"
	// A broker that has just returned gets its minute again.
	hadItsTime := func(c *activeCopy) bool { return x.cond.Offline.Has(c.broker) || er.env.Now-c.offlineAt >= heldUpAfter }
	if x.repair && x.unfinished(hadItsTime) != nil && er.hasOtherReceiver(x) {
		limit, since = heldUpAfter, "a minute"
	}
	switch c := x.unfinished(func(*activeCopy) bool { return true }); {
	case er.env.Now-x.grownAt < limit:
		return ""
	case x.cond.Offline.Has(c.broker):
		return fmt.Sprintf("broker %d is offline, and its copy has not grown for %s", c.broker, since)
	default:
		return fmt.Sprintf("its copy on broker %d has not grown for %s", c.broker, since)
	}
}

// hasOtherReceiver reports whether the step could start another copy that restores redundancy, apart from the limits. It starts and
// reserves nothing. The other change is not measured, and its repair is unset. Without lanes, chooseDir must not be called (noSpace).
func (er *endRules) hasOtherReceiver(x runningChange) bool {
	if !er.pace.mayStart(aRepair) || !er.lanes.exist() {
		return false
	}
	return slices.ContainsFunc(x.step.Changes(x.Before, x.cond), func(change *job.Step) bool {
		other := er.active.newChange(x.index, change, change.Receivers())
		return !slices.Equal(change.Receivers(), x.Receivers()) && len(other.copies) > 0 && change.Repairs(x.cond) &&
			!er.blockers.blockedByReceiver(other, x.p).blocks() && !er.space.chooseDir(other, other.copies[0], 0).blocks()
	})
}

// neverReturns reports whether an operator has forgotten a broker that is offline. The waiting steps and the moves that need it are
// skipped.
func (env *Env) neverReturns(broker int32) bool {
	return env.Image.Forgotten(broker) && env.Image.Broker(broker) == nil
}
