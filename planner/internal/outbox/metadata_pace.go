package outbox

import (
	"slices"

	"baton/cluster"
	"baton/internal/waits"
	"baton/planner/internal/clock"
)

// Clients find a new leader through UpdateMetadata, but brokers copy all their metadata for each such request. So while many partitions change, it is
// collected. After a broker failure, most partitions keep their leader and only lose an in-sync replica, and ZooKeeper needs longer for them than for the
// new leaders. With one interval for both, the last client finds its leader much later, so new leaders have requests of their own.

const (
	// metadataInterval is how long UpdateMetadata waits while there is LeaderAndIsr to send or more to decide.
	metadataInterval clock.Millis = waits.MetadataMS
	// newLeadersInterval is how long new leaders wait for more. The last ones do not wait.
	newLeadersInterval clock.Millis = 100
)

// delaysMetadata reports whether a broker's UpdateMetadata still waits.
func (o *Outbox) delaysMetadata(q *brokerQueue) bool {
	return q.knowsAll && q.metadata.Len() > 0 && !o.isMetadataOverdue(q)
}

// isMetadataOverdue reports whether a broker's pending metadata has waited for metadataInterval.
func (o *Outbox) isMetadataOverdue(q *brokerQueue) bool {
	return o.now-q.metadataSince >= metadataInterval
}

// newLeaders returns an UpdateMetadata with new leaders only, if it is time for one.
func (o *Outbox) newLeaders(b *cluster.Broker, q *brokerQueue) (Request, bool) {
	since := q.metadataSince
	waits := o.progress.ElectsLeaders && o.now-max(since, q.newLeadersSentAt) < newLeadersInterval
	if since == 0 || waits || !o.elected.Intersects(&q.metadata) {
		return Request{}, false
	}
	if o.hasLastLeaders(q) {
		return Request{}, false // the last ones follow their LeaderAndIsr in one request
	}
	body := o.earlyMetadata(q, &o.elected)
	if body == nil {
		return Request{}, false
	}
	r := o.updateMetadata(b, q, body)
	q.metadataSince, q.newLeadersSentAt = since, o.now // the rest goes on waiting
	return r, true
}

// metadataBeforeFollowing reports whether a broker is sent its metadata now, before the partitions that it will follow. During a controlled shutdown the
// old leader rejects its clients. They have to find the new one before its connections close, so they hear of it as soon as it leads.
func (o *Outbox) metadataBeforeFollowing(q *brokerQueue) bool {
	if !o.progress.ShutdownWaits || !q.knowsAll || q.leaderAndISR.Len() == 0 || q.metadata.Len() > manyPartitions ||
		!q.metadata.SubsetOf(&q.inMetadata) || q.metadata.Intersects(o.undecided) {
		return false
	}
	pending := q.metadata.Clone()
	return o.ConfirmedByLeaders(&pending) && len(o.finalStates(&q.metadata, true)) > 0
}

// overdueMetadata returns the metadata that goes before further LeaderAndIsr requests once metadataInterval has passed, or nil. That
// includes new topics: until a leader has their metadata, it rejects its followers with UNKNOWN_TOPIC_ID, and in the end shrinks the ISR.
func (o *Outbox) overdueMetadata(q *brokerQueue, due []int32) *metadataBody {
	if !o.isMetadataOverdue(q) || !q.knowsAll && !o.newReplicasDelayMetadata(q, due) {
		return nil
	}
	known := o.earlyMetadata(q, &q.metadata)
	if q.metadata.SubsetOf(&q.inMetadata) {
		return known
	}
	var pending cluster.Slots
	if known != nil {
		pending.AddAll(&known.sent)
	}
	before, seen, last := pending.Len(), map[*cluster.Topic]bool{}, (*cluster.Topic)(nil)
	for slot := range q.metadata.AllExcept(&q.inMetadata) {
		if t, _ := o.image.At(slot); t != last && !seen[t] {
			last, seen[t] = t, true
			for _, s := range o.readyNewPartitions(q, t, o.maxPartitions()-pending.Len()) {
				pending.Add(s)
			}
		}
	}
	if pending.Len() == before {
		return known
	}
	return o.nextMetadata(&pending, true)
}

// newReplicasDelayMetadata reports whether a broker has had its first LeaderAndIsr requests from a new controller, and the next one has new
// replicas. New replicas can keep coming without an end, and until the broker gets metadata, it may send clients to a failed leader.
func (o *Outbox) newReplicasDelayMetadata(q *brokerQueue, due []int32) bool {
	isFirst := func(slot int32) bool { return !q.isNew.Has(slot) && !q.opened.Has(slot) }
	return !o.bulk() && !slices.ContainsFunc(due, isFirst) && slices.ContainsFunc(due, q.isNew.Has)
}

// readyNewPartitions returns the partitions of a topic that a broker's metadata lacks. Clients count the partitions of a topic, so it
// returns none if one of them waits for its state or for a LeaderAndIsr that is not parked, or if the request has no room for all.
func (o *Outbox) readyNewPartitions(q *brokerQueue, t *cluster.Topic, room int) (ready []int32) {
	if o.progress.createsPartitionsOf(t) {
		return nil
	}
	for i := range t.Partitions {
		switch slot := t.Partitions[i].Slot(); {
		case !q.metadata.Has(slot) || q.inMetadata.Has(slot):
		case q.leaderAndISR.Has(slot) && !q.parked.Has(slot) || o.undecided.Has(slot) || len(ready) >= room:
			return nil
		default:
			ready = append(ready, slot)
		}
	}
	return ready
}

// earlyMetadata returns the metadata of those partitions that may be sent before LeaderAndIsr, because the broker has none pending for them. It
// returns nil if there is none. If for more than half of these partitions no broker has a LeaderAndIsr pending, only they are sent: all
// brokers can then get the same request body, although at different times.
func (o *Outbox) earlyMetadata(q *brokerQueue, of *cluster.Slots) *metadataBody {
	if q.inMetadata.Len() == 0 {
		return nil
	}
	pending := q.metadata.Clone()
	pending.RetainAll(of)
	pending.RetainAll(&q.inMetadata) // new partitions follow together: clients count the partitions of a topic
	pending.RemoveAll(o.undecided)
	pending.RemoveAll(&q.leaderAndISR)
	if pending.Len() == 0 { // what follows looks at all brokers
		return nil
	}
	all := pending.Clone()
	for _, other := range o.byBroker {
		all.RemoveAll(&other.leaderAndISR)
	}
	if 2*all.Len() > pending.Len() {
		pending = all
	}
	for _, b := range o.bodies {
		if b.full && 2*b.sent.Len() > pending.Len() && b.sent.SubsetOf(&pending) {
			return b
		}
	}
	if body := o.nextMetadata(&pending, true); body.sent.Len() > 0 {
		return body
	}
	return nil
}
