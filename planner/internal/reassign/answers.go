package reassign

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/internal/model/waits"
	"baton/isr"
	"baton/partition"
	"baton/planner/internal/api"
)

// A broker whose host has died stays registered and in sync until its session expires. So the ISR does not prove that the replicas which
// stay are there, and no log is deleted before they have answered for the current leader epoch.
//
// If one of them goes offline instead, the removed replicas are needed again, and return to the ISR. Kafka's controller would have ended
// the reassignment by then. So it ends without that broker's return, but keeps a good copy whose replacement is offline. Likewise, it keeps
// the old replicas if its whole target lacks the oldest records.

// stayingWait is how long the end of a reassignment waits for an answer of the replicas that stay, and then for the return of one that has
// gone offline.
const stayingWait api.Millis = waits.StayingReplicasMS

// HasAnswered reports whether a replica has accepted the current leader epoch.
func (rs *Reassignments) HasAnswered(p *cluster.Partition, b int32) bool {
	return rs.env.Image.EligibleForISR(p, b) && rs.env.Outbox.HasAccepted(b, p.Slot())
}

func (rs *Reassignments) stayingHaveAnswered(p *cluster.Partition) bool {
	return !p.State.ISR.Any(func(b int32) bool { return !rs.HasAnswered(p, b) })
}

// LacksAnswer reports whether a reassignment has reached its target, and cannot end because none of these replicas has answered in time.
func (rs *Reassignments) LacksAnswer(id partition.ID, p *cluster.Partition) bool {
	d := rs.work.Of(id).removals
	return d != nil && d.settled && rs.env.Now >= d.deleteBy && !rs.removalsDone(id, p)
}

// BrokerAnswered has the partitions decided again whose replicas can be deleted now.
func (rs *Reassignments) BrokerAnswered() {
	for id := range rs.work.Each(&rs.unanswered, func(w *removalWork) bool { return w.removals != nil && w.removals.unanswered }) {
		if p := rs.env.Image.Partition(id); p != nil && rs.stayingHaveAnswered(p) {
			rs.env.Scheduler.Recheck(id)
		}
	}
}

// offlineTarget returns the replicas of a reassignment's target that are offline.
func (rs *Reassignments) offlineTarget(p *cluster.Partition) isr.Set {
	return isr.Set(p.Assignment.TargetReplicas()).Filter(func(b int32) bool { return !rs.env.Image.EligibleForISR(p, b) })
}

// targetHasGaps reports whether a reassignment's target is in sync, and none of it may lead because it lacks the oldest records.
func targetHasGaps(p *cluster.Partition) bool {
	if len(p.Gaps()) == 0 || !slices.Contains(p.Assignment.Removing, p.State.Leader) {
		return false
	}
	return !isr.Set(p.Assignment.TargetReplicas()).Any(func(b int32) bool { return !p.State.ISR.Has(b) || !p.Gaps().Has(b) })
}

// awaitTarget starts or ends the wait for a target that has gaps, or of which a broker has gone offline after the target was reached.
func (rs *Reassignments) awaitTarget(id partition.ID, p *cluster.Partition, d *replicaRemovals, hasGaps bool) {
	switch {
	case !rs.env.Image.HasLeader(p), !hasGaps && (!d.reached || d.settled || len(rs.offlineTarget(p)) == 0):
		d.endsAt = 0
	case d.endsAt == 0:
		d.endsAt = rs.env.Now + stayingWait
		rs.timed.Add(id)
	}
}

// EndsByItself reports whether a reassignment waits for such a target.
func (rs *Reassignments) EndsByItself(id partition.ID) bool {
	d := rs.work.Of(id).removals
	return d != nil && d.endsAt != 0
}

// endAfterWait returns the replicas with which such a reassignment ends, nil until that wait is over.
func (rs *Reassignments) endAfterWait(id partition.ID, p *cluster.Partition) []int32 {
	d := rs.work.Of(id).removals
	if d == nil || d.endsAt == 0 || rs.env.Now < d.endsAt || !rs.canReassign(p) || !rs.env.Image.HasLeader(p) || !rs.stayingHaveAnswered(p) {
		return nil
	}
	target := p.Assignment.TargetReplicas()
	if targetHasGaps(p) {
		rs.env.Note(api.Note{Kind: api.NoteAlarm, Partition: id, Broker: -1, Text: fmt.Sprintf("the reassignment of %v to %v ends with the "+
			"replicas %v in addition, because its whole target lacks the oldest records. Refill a replica, and reassign the partition again",
			id, target, p.Assignment.Removing)})
		return slices.Concat(target, p.Assignment.Removing)
	}
	if !d.reached {
		return nil // the gaps have ended
	}
	if len(p.State.ISR.Filter(isr.Set(target).Has))+len(rs.offlineTarget(p)) < len(target) {
		return nil // an online replica of the target still catches up
	}
	online := func(replicas isr.Set) isr.Set {
		return replicas.Filter(func(b int32) bool { return rs.env.Image.EligibleForISR(p, b) })
	}
	missing := min(len(target), len(online(p.Assignment.OriginReplicas()))) - len(online(target))
	if missing <= 0 {
		return target
	}
	removed := online(p.Assignment.Removing)
	kept := slices.Concat(removed.Filter(p.State.ISR.Has), removed.Filter(func(b int32) bool { return !p.State.ISR.Has(b) }))[:missing]
	rs.env.Note(api.Note{Kind: api.NoteAlarm, Partition: id, Broker: -1,
		Text: fmt.Sprintf("the reassignment of %v to %v ends with the replicas %v "+
			"in addition, because the replicas %v have gone offline at its end. Reassign the partition again",
			id, target, kept, rs.offlineTarget(p))})
	return slices.Concat(target, []int32(kept))
}
