package outbox

import (
	"baton/cluster"
	"baton/planner/internal/clock"
)

// Clients find a new leader through UpdateMetadata. After a broker failure, most partitions keep their leader and only lose an in-sync replica, and
// ZooKeeper needs longer for them than for the new leaders. So brokers are sent the new leaders in one UpdateMetadata as soon as all of them are
// written, and the rest later. Brokers copy all their metadata for each such request, so this order must not lead to more requests. If it would, and
// the rest does not take long either, one request has everything.

// isrShrinkDelay is how long UpdateMetadata waits at most, while there is more to decide, if it has nothing but smaller ISRs and offline replicas.
const isrShrinkDelay = 10 * metadataDelay

// metadataChanges says for the partitions in the pending metadata of brokers what has changed.
type metadataChanges struct {
	leaders cluster.Slots // partitions with another leader
	others  cluster.Slots // partitions where more has changed than the ISR, which has shrunk, and which replicas are online
}

// forget drops a partition that does not exist any more.
func (n *metadataChanges) forget(slot int32) {
	n.leaders.Remove(slot)
	n.others.Remove(slot)
}

// dropDelivered drops the partitions that no broker still has to be sent.
func (o *Outbox) dropDelivered() {
	if o.changed.leaders.Len()+o.changed.others.Len() == 0 {
		return
	}
	var pending cluster.Slots
	for _, q := range o.byBroker {
		pending.AddAll(&q.metadata)
		if q.inFlight != nil && q.inFlight.kind == UpdateMetadata {
			pending.AddAll(&q.inFlight.items)
		}
	}
	pending.AddAll(&o.changedNow)
	o.changed.leaders.RetainAll(&pending)
	o.changed.others.RetainAll(&pending)
}

// shrinksOnly reports whether a broker's pending metadata has nothing but smaller ISRs and offline replicas.
func (o *Outbox) shrinksOnly(q *brokerQueue) bool {
	return q.liveGeneration == o.liveGen && !o.changed.leaders.Intersects(&q.metadata) && !o.changed.others.Intersects(&q.metadata)
}

// newLeaders returns the metadata with the new leaders, if it is time to send only that to a broker: all new leaders are written, and the broker has
// been sent LeaderAndIsr for them.
func (o *Outbox) newLeaders(q *brokerQueue) *metadataBody {
	if !q.knowsAll || o.progress.ElectsLeaders || !o.changed.leaders.Intersects(&q.metadata) || o.changed.leaders.Intersects(&q.leaderAndISR) {
		return nil
	}
	leaders := o.changed.leaders.Clone()
	leaders.RetainAll(&q.metadata)
	leaders.RetainAll(&q.inMetadata) // as in earlyMetadata
	leaders.RemoveAll(o.undecided)
	if !q.sendsNewLeaders && !o.precedeRest(q, leaders.Len()) {
		return nil
	}
	body := o.sameMetadata(&leaders)
	if body == nil {
		body = o.nextMetadata(&leaders, true)
	}
	if body.sent.Len() == 0 {
		return nil
	}
	q.newLeadersSentAt, q.sendsNewLeaders = max(o.now, 1), body.sent.Len() < leaders.Len()
	return body
}

// metadataBeforeFollowing reports whether a broker is sent its metadata now, before the partitions that it will follow. During a controlled shutdown the
// old leader rejects its clients. They have to find the new one before its connections close, so they hear of it as soon as it leads.
func (o *Outbox) metadataBeforeFollowing(q *brokerQueue) bool {
	if !o.progress.ShutdownWaits || !q.knowsAll || q.leaderAndISR.Len() == 0 || q.metadata.Len() > manyPartitions || !o.changed.leaders.Intersects(&q.metadata) ||
		!q.metadata.SubsetOf(&q.inMetadata) || q.metadata.Intersects(o.undecided) {
		return false
	}
	pending := q.metadata.Clone()
	return o.ConfirmedByLeaders(&pending) && len(o.finalStates(&q.metadata, true)) > 0
}

// precedeRest reports whether the new leaders are sent before the rest of a broker's pending metadata.
func (o *Outbox) precedeRest(q *brokerQueue, leaders int) bool {
	all, left := q.metadata.Len(), o.progress.backlog()
	if !o.bulk() || q.metadataSince == 0 || q.newLeadersSentAt > 0 && o.now-q.newLeadersSentAt < metadataDelay {
		return false
	}
	return exceedsDelay(o.now-q.metadataSince, all, left) || o.requestCount(leaders)+o.requestCount(all-leaders) <= o.requestCount(all)
}

// requestCount returns how many requests are needed for a number of partitions.
func (o *Outbox) requestCount(partitions int) int {
	most := o.maxPartitions()
	return partitions/most + min(1, partitions%most)
}

// sameMetadata returns a body with exactly these partitions that was built for another broker, nil if there is none.
func (o *Outbox) sameMetadata(slots *cluster.Slots) *metadataBody {
	for _, b := range o.bodies {
		if b.full && b.sent.Equal(slots) {
			return b
		}
	}
	return nil
}

// exceedsDelay reports whether UpdateMetadata would be due before all of it is written, at the pace since it began to wait. left is how many of the
// pending partitions are not written yet.
func exceedsDelay(waited clock.Millis, pending, left int) bool {
	return waited*clock.Millis(pending) >= 2*metadataDelay*clock.Millis(pending-left)
}
