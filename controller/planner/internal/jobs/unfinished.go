package jobs

import (
	"slices"

	"baton/cluster"
	"baton/controller/planner/internal/kernel"
	"baton/isr"
	"baton/partition"
)

// A copy that Baton has started, and that has never been in sync, has only the oldest records. If it won an unclean election, the former
// leader would truncate its complete log, whereas the partition would have waited for that leader without the copy. So such a copy causes
// no election, and ends no wait. It only takes the place of the winner of an election, if it has all of that one's records and more.
//
// /baton/brokers has the copies for the next Baton. That record may be a tick old or missing, so the running steps of a job, and the
// topics that get their missing replicas, say which replicas are copies, too.

// copyMarks marks the unfinished copies in the image, where elections find them, and has them recorded. It works without a job, too.
type copyMarks struct {
	ctx        *kernel.Context
	withCopies cluster.Slots // the partitions that may have marks
}

// MarkNewCopies is called before Baton adds replicas to a partition, for a job or for a topic's missing or repaired replicas. It may be
// repeated, and dropFinishedCopies removes the marks if the replicas are not added. Unlike AdoptCopies, it also marks them as never in
// sync, on which the comparison of logs relies. The assignment in p does not have the brokers yet.
func (cm *copyMarks) MarkNewCopies(p *cluster.Partition, brokers []int32) {
	cm.markCopies(p, brokers)
	if added := isr.Set(brokers).Filter(func(b int32) bool { return !slices.Contains(p.NeverInSync(), b) }); len(added) > 0 {
		p.SetNeverInSync(slices.Concat(p.NeverInSync(), added))
	}
}

// AdoptCopies is called for copies that another controller has started. They may have been in sync under it. It is called when a job adopts
// a change, and at a claim for the topics that get their missing replicas. Callers pass only replicas that the reassignment is adding.
func (cm *copyMarks) AdoptCopies(p *cluster.Partition, adding []int32) {
	if !hasMarkedCopies(p) {
		cm.markCopies(p, adding)
	}
}

// hasMarkedCopies reports whether the copies of a reassignment are marked. They are marked together, so the others have been in sync.
func hasMarkedCopies(p *cluster.Partition) bool {
	return isr.Set(p.Assignment.Adding).Any(func(b int32) bool { return slices.Contains(p.UnfinishedCopies(), b) })
}

// markCopies marks the replicas of some brokers as unfinished copies, unless they are in the ISR, and has the marks written to
// /baton/brokers with the next tick. The brokers may be outside of the assignment, or among the replicas that are being removed.
func (cm *copyMarks) markCopies(p *cluster.Partition, brokers []int32) {
	for _, b := range brokers {
		if !p.State.ISR.Has(b) && !slices.Contains(p.UnfinishedCopies(), b) {
			p.SetUnfinishedCopies(append(slices.Clone(p.UnfinishedCopies()), b))
			cm.withCopies.Add(p.Slot())
			cm.ctx.BrokerHistory.RecordReplicasOf(p)
		}
	}
}

// MarkReturned is called after each state that Baton has written. was is the assignment that brokers knew before. A replica that the end of
// a reassignment had removed, and that is needed again, lacks the records written since. So it counts as a copy until it is in sync.
func (cm *copyMarks) MarkReturned(was *partition.Assignment, p *cluster.Partition) {
	if len(p.Assignment.Removing) > 0 {
		cm.markCopies(p, isr.Set(p.Assignment.Removing).Filter(func(b int32) bool {
			return p.IsVisibleOn(b) && !slices.Contains(was.Replicas, b)
		}))
	}
}

// RemoveReplicas has the logs deleted that a partition does not need any more; Reassignments.RemoveReplicas decides which, and when. It is
// called for any partition, with or without a job: when a decision keeps its state, and after Baton has changed the state of one that is
// removing replicas.
//
// If the target of a reassignment fails after the deletions have begun, the removed replicas are needed again, and may be empty. They are
// marked as copies, so that they win no election. That has to come first, because Reassignments.RemoveReplicas then forgets their
// deletions.
func (js *Jobs) RemoveReplicas(id partition.ID, p *cluster.Partition) {
	if len(p.Assignment.Removing) > 0 && !p.Assignment.TargetReached(p.State.LeaderAndISR) {
		js.markCopies(p, isr.Set(p.Assignment.Removing).Filter(func(b int32) bool { return js.env.Reassignments.IsDeleting(id, b) }))
	}
	js.env.Reassignments.RemoveReplicas(id, p, js.Asker(id) != nil)
}

// LoadCopies follows the copies that the previous active Baton has recorded. A claim calls it after BrokerHistory has put their marks into
// the image. That Baton may have stopped before it could record what MarkReturned had marked, so the states are asked for that, too.
func (cm *copyMarks) LoadCopies() {
	cm.withCopies = cm.ctx.BrokerHistory.RecordedPartitions()
	for _, t := range cm.ctx.Image.Topics() {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; wentOfflineAtItsTarget(p) {
				cm.markCopies(p, p.Assignment.Removing)
			}
		}
	}
}

// wentOfflineAtItsTarget reports whether the ISR of a partition without a leader is the target of its reassignment. The logs of the removed
// replicas may then have been deleted.
func wentOfflineAtItsTarget(p *cluster.Partition) bool {
	if len(p.Assignment.Removing) == 0 || p.State.Leader != isr.NoLeader || len(p.State.ISR) == 0 {
		return false
	}
	before := p.State.LeaderAndISR
	before.Leader = before.ISR[0]
	return p.Assignment.TargetReached(before)
}

// dropFinishedCopies forgets the copies that are in sync, or neither assigned nor about to be. It is called in each tick, also without a
// job. It also renews a record that is older than the partition's state. mayBeAdded has to cover the time from each call of MarkNewCopies
// until its write shows in the image.
func (cm *copyMarks) dropFinishedCopies(activeChangeOf func(partition.ID) *activeChange) {
	for _, slot := range cm.withCopies.List() {
		t, p := cm.ctx.Image.At(slot)
		mayBeAdded := activeChangeOf(cm.ctx.Image.ID(slot)) != nil || cm.ctx.TopicWrites.Writing(t.Name) ||
			cm.ctx.TopicWrites.Delayed(t)
		left := isr.Set(p.UnfinishedCopies()).Filter(func(b int32) bool {
			return !p.State.ISR.Has(b) && (mayBeAdded || slices.Contains(p.Assignment.Replicas, b))
		})
		if len(left) < len(p.UnfinishedCopies()) || cm.ctx.BrokerHistory.LacksProof(p) {
			p.SetUnfinishedCopies(left)
			cm.ctx.BrokerHistory.RecordReplicasOf(p)
		}
		if len(left) == 0 {
			cm.withCopies.Remove(slot)
		}
	}
}

func (cm *copyMarks) forgetCopies(p *cluster.Partition) { cm.withCopies.Remove(p.Slot()) }

// UnfinishedCopies returns the copies outside of the ISR. Until the steps of a job are read, any new replica may be one. The planner's
// rules electByLogs and electUnclean use it to decide which replicas may lead. Expect has offline partitions decided again when the steps
// are read.
func (js *Jobs) UnfinishedCopies(p *cluster.Partition) isr.Set {
	copies := isr.Set(p.UnfinishedCopies())
	if js.expected && !hasMarkedCopies(p) {
		copies = slices.Concat(copies, p.Assignment.Adding)
	}
	if len(copies) == 0 {
		return nil
	}
	return copies.Filter(func(b int32) bool { return !p.State.ISR.Has(b) })
}
