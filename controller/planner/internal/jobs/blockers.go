package jobs

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/partition"
)

// This file says why a waiting step cannot start. Each blockedBy function returns the first cause that it finds. It is asked when a step is
// tried, and again in each round until the start (prepare in starts.go), which releases a blocked change without a report.
// Unless the kind is notYet, a tried step is reported, and automatic repair sees it as held up. No blocker ends a running change:
// end_reasons.go has those rules, and relies on the blockers to keep a change that was taken back from starting again.

// blocker is why a step does not start now. Without a kind, nothing blocks it.
type blocker struct {
	kind job.WaitKind
	// broker has to be -1 if it is about none, because 0 is a broker id. If it is a receiver, repairs come to avoid it (noteBlocker).
	broker int32
	why    string // the rest of a sentence about the broker, or else about the partition
	// lasts: only an operator can end it, so the verdict has a problem. reportWait assumes that of any WaitReceiver after giveUpAfter.
	lasts  bool
	advice advice
}

// notYet is the kind of a blocker that ends by itself as the job goes on, such as a limit. It is not reported. Later steps leave room for
// such a step, and internalLane waits for it, so a cause that may last needs another kind.
const notYet job.WaitKind = "not yet"

var blockedForNow = blocker{kind: notYet}

func (b blocker) blocks() bool { return b.kind != "" }

// blockedByZnodes returns why the assignment of a step's partition must not change. p is nil if the topic's znode is unreadable. It also
// keeps moves between disks from starting, and changes from ending early (ends.go).
func (env *Env) blockedByZnodes(s *job.Step, p *cluster.Partition) blocker {
	if p == nil || p.StateError() != "" || env.BadTopics[s.Topic] != "" {
		return blocker{job.WaitPartition, -1, "has an unreadable znode", true, ""}
	}
	if why := env.Image.Topic(s.Topic).Held; why != "" {
		return blocker{job.WaitPartition, -1, "belongs to a topic that gets no elections: " + why, false, ""}
	}
	return blocker{}
}

// changeBlockers finds what keeps a change from starting in its partition, its receiver and its brokers' logs.
type changeBlockers struct {
	env        *Env
	disks      *diskReports
	conditions *conditions
	heldUp     *heldUpSteps
	pace       *jobPace
	leftovers  *jobLeftovers
	automatic  *automaticRun
}

// blockedByPartition returns the condition of a step's partition, and what keeps the rest of the step from starting there. The rules are in
// job.Step.Obstacle, which proposals share. endIfForbidden applies some of them to a running change. Its blocker holds up all changes of
// the step, so a cause that concerns one receiver belongs in blockedByReceiver.
func (bl *changeBlockers) blockedByPartition(s *job.Step, p *cluster.Partition) (job.Condition, blocker) {
	if block := bl.env.blockedByZnodes(s, p); block.blocks() {
		return job.Condition{}, block
	}
	c, hasSettings := bl.conditions.conditionOf(s, p)
	switch obstacle, b := s.Obstacle(c); {
	case obstacle == job.NoLeader:
		return c, blocker{job.WaitPartition, -1, "has no leader", false, ""}
	case obstacle == job.BelowMinISR:
		return c, blocker{job.WaitPartition, -1, "would be left with fewer replicas than min.insync.replicas", true,
			advise("lower that setting, or run `baton job cancel`")}
	case obstacle == job.LastComplete:
		return c, blocker{job.WaitPartition, b, "keeps its replica, which lacks the oldest records", true,
			advise("refill it as `baton status` says, or run `baton job cancel`")}
	case obstacle == job.WriteStop && c.MinISRUnreadable:
		return c, blocker{job.WaitPartition, -1, "has a min.insync.replicas that cannot be read, so a copy may stop its writes", true,
			advise("correct the znode that `baton status` names")}
	case obstacle == job.WriteStop:
		return c, blocker{job.WaitPartition, -1, "has fewer replicas than min.insync.replicas, so a copy would stop its writes", true,
			advise("lower that setting of topic %s to %d, or run `baton job cancel`", s.Topic, len(s.Before))}
	case !hasSettings, bl.automatic.awaitsSkip(s, p):
		return c, blockedForNow
	case obstacle == job.Lagging && c.Offline.Has(b):
		return c, blockedByOfflineReplica(b)
	case obstacle == job.Lagging:
		return c, blocker{job.WaitPartition, b, "keeps its replica, which is not in sync", false, ""}
	}
	return c, blocker{}
}

// receiverLoss is why a receiver can never finish a copy. blockedByReceiver keeps such a copy from starting, and endIfReceiverIsLost takes
// it back.
type receiverLoss int

const (
	notLost      receiverLoss = iota
	otherTopicID              // it rejects the partition for its log, which the image has as a failed directory
	failedDir                 // until its restart, it creates no other log for this partition
	forgotten
)

// lossOf returns the first cause that applies.
func (env *Env) lossOf(receiver int32, id partition.ID, p *cluster.Partition) receiverLoss {
	switch {
	case env.UnknownLogs.Rejects(receiver, id):
		return otherTopicID
	case slices.Contains(p.FailedDirBrokers(), receiver):
		return failedDir
	case env.neverReturns(receiver):
		return forgotten
	}
	return notLost
}

// blockedByReceiver returns why the receiver of a change cannot take its copy, as far as the image shows that. chooseDir checks the space.
// hasOtherReceiver also asks this of changes that are only considered, so it must have no effect. It has to block offline brokers, which
// blockedByLogs does not expect.
func (bl *changeBlockers) blockedByReceiver(a *activeChange, p *cluster.Partition) blocker {
	im := bl.env.Image
	for _, b := range a.Receivers() {
		ok, why := im.MayReceive(b, cluster.Proposed)
		switch loss := bl.env.lossOf(b, a.ID(), p); {
		case !ok: // a broker that never returns is offline
			return blocker{job.WaitReceiver, b, why, im.Drained(b) || im.IsBaton(b), ""}
		case loss == otherTopicID:
			return blockedByUnknownLog(b, a.Topic, bl.leftovers.leftoverOn(b, a.ID()))
		case loss == failedDir:
			return blocker{job.WaitReceiver, b, "has a log of it in a failed log directory", true, advise("repair the disk, and restart the broker")}
		case bl.heldUp.isPostponed(a.index, b):
			return blocker{job.WaitReceiver, b, "has stopped copying it", true,
				advise("the copy starts again after a restart of that broker, or after %d minutes", giveUpAfter/60_000)}
		case slices.Contains(bl.env.Reassignments.Removing(a.ID()), b):
			return blockedByLeftover(b)
		}
	}
	return blocker{}
}

func blockedByOfflineReplica(broker int32) blocker {
	return blocker{job.WaitPartition, broker, "keeps its replica, which is offline", true,
		advise("`baton status` says what to do if it will not return")}
}

// blockedByLeftover is for a log whose deletion has been requested. It deletes nothing itself.
func blockedByLeftover(broker int32) blocker {
	return blocker{job.WaitPartition, broker, "has an old log of this partition, which Baton deletes first", false, ""}
}

// blockedByLogs asks the online brokers of a step for their logs, and returns what keeps it from starting in their answers. It may also
// have a receiver's old log of the partition deleted. A repair does not wait for a broker that fails to answer, unless that is its
// receiver. chooseDir and hasLostDir need the receiver's answer, too, so no exception here starts a copy without it.
func (bl *changeBlockers) blockedByLogs(a *activeChange, p *cluster.Partition) (block blocker) {
	for _, b := range slices.Concat(a.Before, copiesOf(a.Step, p)) {
		receives := !slices.Contains(a.Before, b)
		if receives {
			if found := bl.leftovers.blockedByFoundLog(a, b); found.blocks() {
				return found
			}
		}
		switch l := bl.disks.pollLoad(b, idleSizesEvery); {
		// A new leader epoch harms a move (see job.DiskMove). Before a repair, the failure has caused one already.
		case l != nil && l.Logs[a.ID()].Future && (!l.MovesLogs || !slices.Contains(a.After, b)) && !a.repair:
			return blocker{job.WaitPartition, b, "is moving its replica to another log directory", false, ""}
		case l == nil && receives && a.repair && bl.disks.byBroker[b].failure != "" &&
			bl.env.Now-bl.disks.byBroker[b].failingSince >= loadMissingFor:
			return blocker{job.WaitReceiver, b, "does not report the sizes of its logs", false, ""}
		case l == nil && (receives || bl.disks.isAsked(b) || bl.pace.awaitsLoad(b) && !a.repair):
			block = blockedForNow
		}
	}
	return block
}

// needsForgottenBroker reports whether a blocker has the whole step skipped. changeStarts.try therefore prefers the blocker of another
// change.
func (env *Env) needsForgottenBroker(block blocker) bool {
	return block.kind != notYet && block.broker >= 0 && env.neverReturns(block.broker)
}

// reportOrSkip reports the blocker of a step that was tried, or of a move that its broker refuses; never one of the kind notYet. Of each
// kind, the first step of a round gives the text. No step waits for a forgotten broker. noSpace leaves why empty if its kind has been
// reported.
func (st *jobSteps) reportOrSkip(i int, block blocker) {
	s := &st.job.Steps[i]
	var brokers []int32
	if block.broker >= 0 {
		brokers = []int32{block.broker}
	}
	switch {
	case st.env.needsForgottenBroker(block):
		st.skip(i, fmt.Sprintf("it needs broker %d, which is forgotten", block.broker))
	case st.waits.hasReported(block.kind):
		st.waits.reportWait(block.kind, block.lasts, brokers, "")
	case block.broker >= 0:
		st.waits.reportWait(block.kind, block.lasts, brokers, "the step of %v does not start while broker %d %s%s", s.ID(),
			block.broker, block.why, block.advice)
	default:
		st.waits.reportWait(block.kind, block.lasts, nil, "the step of %v does not start while the partition %s%s", s.ID(), block.why,
			block.advice)
	}
}
