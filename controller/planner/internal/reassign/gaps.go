package reassign

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// A reassignment whose whole target lacks the oldest records cannot move the leader without deleting them. Kafka's controller would end it
// nevertheless. So it ends after a wait, and keeps the old replicas in addition. A job takes such a step back instead.
// The same holds for a cancellation that leaves the leader outside of the assignment.

// targetHasGaps reports whether a reassignment's target is in sync, and none of it may lead because it lacks the oldest records.
func targetHasGaps(p *cluster.Partition) bool {
	if len(p.Gaps()) == 0 {
		return false
	}
	target := isr.Set(p.Assignment.TargetReplicas())
	return !target.Has(p.State.Leader) && !target.Any(func(b int32) bool { return !p.State.ISR.Has(b) || !p.Gaps().Has(b) })
}

// awaitRefill starts the wait of a reassignment whose whole target lacks the oldest records. It ends the wait when that is no longer so, or
// when the partition has no leader.
func (rs *Reassignments) awaitRefill(id partition.ID, p *cluster.Partition, d *replicaRemovals, hasGaps bool) {
	switch {
	case !hasGaps || !rs.env.Image.HasLeader(p):
		d.refillBy = 0
	case d.refillBy == 0:
		d.refillBy = rs.env.Now + stayingWait
		rs.timed.Add(id)
	}
}

// endWithGaps returns the target together with the old replicas, for a reassignment that has waited in vain because its whole target lacks
// the oldest records. It raises an alarm, so the caller has to write the result. For any other partition it returns nil.
func (rs *Reassignments) endWithGaps(id partition.ID, p *cluster.Partition) []int32 {
	d := rs.work.Of(id).removals
	if d == nil || d.refillBy == 0 || rs.env.Now < d.refillBy || !rs.canReassign(p) || !rs.env.Image.HasLeader(p) || !targetHasGaps(p) {
		return nil
	}
	target := p.Assignment.TargetReplicas()
	kept := partition.RemovedReplicas(p.VisibleAssignment(), &partition.Assignment{Replicas: target})
	rs.env.Note(api.Note{Kind: api.NoteAlarm, Partition: id, Broker: -1, Text: fmt.Sprintf("the reassignment of %v to %v ends with the "+
		"replicas %v in addition, because its whole target lacks the oldest records. Refill a replica, and reassign the partition again",
		id, target, kept)})
	return slices.Concat(target, kept)
}
