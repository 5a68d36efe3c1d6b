package jobs

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/internal/model/job"
)

// This file says why a step cannot start. Each blockedBy function returns the first cause that it finds, and is asked both when a step is
// chosen and until its start. stepWaits reports the cause, and automatic repair sees the step as held up, unless the kind is notYet.

// blocker is why a step does not start now. Without a kind, nothing blocks it.
type blocker struct {
	kind   job.WaitKind
	broker int32  // -1 if it is about none
	why    string // the rest of a sentence about the broker, or else about the partition
	lasts  bool   // only an operator can end it
	advice advice
}

// notYet is the kind of a blocker that ends by itself as the job goes on, such as a limit. It is not reported.
const notYet job.WaitKind = "not yet"

var blockedForNow = blocker{kind: notYet}

func (b blocker) blocks() bool { return b.kind != "" }

// blockedByZnodes returns why the assignment of a step's partition must not change. p is nil if the topic's znode is unreadable.
func (js *Jobs) blockedByZnodes(s *job.Step, p *cluster.Partition) blocker {
	if p == nil || p.StateError() != "" || js.env.BadTopics[s.Topic] != "" {
		return blocker{job.WaitPartition, -1, "has an unreadable znode", true, ""}
	}
	if why := js.env.Image.Topic(s.Topic).Held; why != "" {
		return blocker{job.WaitPartition, -1, "belongs to a topic that gets no elections: " + why, false, ""}
	}
	return blocker{}
}

// blockedByPartition returns the condition of a step's partition, and what keeps the rest of the step from starting there.
func (js *Jobs) blockedByPartition(s *job.Step, p *cluster.Partition) (job.Condition, blocker) {
	if block := js.blockedByZnodes(s, p); block.blocks() {
		return job.Condition{}, block
	}
	c, known := js.conditionOf(s, p)
	switch obstacle, b := s.Obstacle(c); {
	case obstacle == job.NoLeader:
		return c, blocker{job.WaitPartition, -1, "has no leader", false, ""}
	case obstacle == job.BelowMinISR:
		return c, blocker{job.WaitPartition, -1, "would be left with fewer replicas than min.insync.replicas", true,
			advise("lower that setting, or run `controller job cancel`")}
	case obstacle == job.LastComplete:
		return c, blocker{job.WaitPartition, b, "keeps its replica, which lacks the oldest records", true,
			advise("refill it as `controller status` says, or run `controller job cancel`")}
	case obstacle == job.WriteStop && c.MinISRUnreadable:
		return c, blocker{job.WaitPartition, -1, "has a min.insync.replicas that cannot be read, so a copy may stop its writes", true,
			advise("correct the znode that `controller status` names")}
	case obstacle == job.WriteStop:
		return c, blocker{job.WaitPartition, -1, "has fewer replicas than min.insync.replicas, so a copy would stop its writes", true,
			advise("lower that setting of topic %s to %d, or run `controller job cancel`", s.Topic, len(s.Before))}
	case !known:
		return c, blockedForNow
	case obstacle == job.Lagging && c.Offline.Has(b):
		return c, blockedByOfflineReplica(b)
	case obstacle == job.Lagging:
		return c, blocker{job.WaitPartition, b, "keeps its replica, which is not in sync", false, ""}
	}
	return c, blocker{}
}

// blockedByReceiver returns why the receiver of a change cannot take its copy, as far as the image shows that.
func (js *Jobs) blockedByReceiver(a *activeChange, p *cluster.Partition) blocker {
	im := js.env.Image
	for _, b := range a.Receivers() {
		switch ok, why := im.MayReceive(b, cluster.Proposed); {
		case !ok:
			return blocker{job.WaitReceiver, b, why, im.Drained(b) || im.IsBaton(b), ""}
		case slices.Contains(p.FailedDirBrokers(), b): // until its restart, it creates no other log for this partition
			return blocker{job.WaitReceiver, b, "has a log of it in a failed log directory", true, advise("repair the disk, and restart the broker")}
		case js.isPostponed(a.index, b):
			return blocker{job.WaitReceiver, b, "has stopped copying it", true,
				advise("the copy starts again after a restart of that broker, or after %d minutes", giveUpAfter/60_000)}
		case slices.Contains(js.env.Reassignments.Removing(a.ID()), b):
			return blockedByLeftover(b)
		}
	}
	return blocker{}
}

func blockedByOfflineReplica(broker int32) blocker {
	return blocker{job.WaitPartition, broker, "keeps its replica, which is offline", true,
		advise("if it will not return, run `controller repair`, which replaces this job")}
}

func blockedByLeftover(broker int32) blocker {
	return blocker{job.WaitPartition, broker, "has an old log of this partition, which Baton deletes first", false, ""}
}

// blockedByLogs asks the online brokers of a step for their logs, and returns what keeps it from starting in their answers.
func (js *Jobs) blockedByLogs(a *activeChange) (block blocker) {
	for _, b := range slices.Concat(a.Before, a.Receivers()) {
		receives := !slices.Contains(a.Before, b)
		if receives && js.deleteLeftover(a.index, b) {
			return js.blockedByFoundLog(b)
		}
		switch l := js.loadOf(b, idleSizesEvery); {
		// A new leader epoch harms a move (see job.DiskMove). Before a repair, the failure has caused one already.
		case l != nil && l.Logs[a.ID()].Future && (!l.MovesLogs || !slices.Contains(a.After, b)) && !a.repair:
			return blocker{job.WaitPartition, b, "is moving its replica to another log directory", false, ""}
		case l == nil && receives && a.repair && js.disks[b].failure != "" && js.env.Now-js.disks[b].failingSince >= loadMissingFor:
			return blocker{job.WaitReceiver, b, "does not report the sizes of its logs", false, ""}
		case l == nil && (receives || js.isAsked(b) || js.awaitsLoad(b) && !a.repair):
			block = blockedForNow
		}
	}
	return block
}

// stepWaits reports a blocker. Of each kind, the first step gives the text. No step waits for a forgotten broker.
func (js *Jobs) stepWaits(i int, block blocker) {
	s := &js.job.Steps[i]
	var brokers []int32
	if block.broker >= 0 {
		brokers = []int32{block.broker}
	}
	switch {
	case js.needsForgottenBroker(block):
		js.skip(i, fmt.Sprintf("it needs broker %d, which is forgotten", block.broker))
	case js.run.waitsFor(block.kind):
		js.waitFor(block.kind, block.lasts, brokers, "")
	case block.broker >= 0:
		js.waitFor(block.kind, block.lasts, brokers, "the step of %v does not start while broker %d %s%s", s.ID(), block.broker, block.why,
			block.advice)
	default:
		js.waitFor(block.kind, block.lasts, nil, "the step of %v does not start while the partition %s%s", s.ID(), block.why, block.advice)
	}
}
