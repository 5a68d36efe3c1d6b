package outbox

import (
	"baton/cluster"
	"baton/internal/waits"
	"baton/planner/internal/clock"
)

// Clients find a new leader through UpdateMetadata, but brokers copy all their metadata for each such request. So while many partitions change, it is
// collected. After a broker failure, most partitions keep their leader and only lose an in-sync replica, and ZooKeeper needs longer for them than for the
// new leaders. With one interval for both, the last client finds its leader much later, so new leaders have requests of their own.

const (
	// metadataInterval is how long UpdateMetadata waits while there are other requests to send or more to decide.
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
	return q.metadataSince != 0 && o.now-q.metadataSince >= metadataInterval
}

// timeMetadata starts or ends the wait of a broker's metadata. It is called while the connection is free.
func (o *Outbox) timeMetadata(q *brokerQueue) {
	switch {
	case q.metadata.Len() == 0:
		q.metadataSince = 0
	case q.metadataSince == 0:
		q.metadataSince = max(o.now, 1)
	}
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

// overdueMetadata returns the metadata that has waited for metadataInterval, or nil. It goes before whatever else is pending: until a
// broker has it, its clients are sent to outdated leaders, and it rejects the followers of new topics with UNKNOWN_TOPIC_ID. The next wait
// starts with the broker's response, so other requests get their turn. more: see metadataOf.
func (o *Outbox) overdueMetadata(q *brokerQueue) (body *metadataBody, more bool) {
	pending := &q.overdueRest
	// If it has only waited for a write or a connection, the usual order holds for one more request: a new leader needs LeaderAndIsr first.
	if pending.Len() == 0 && o.isMetadataOverdue(q) && q.answeredAt > q.metadataSince {
		pending = &q.metadata
	}
	if pending.Len() == 0 || o.deletesReusedName(q) {
		return nil, false
	}
	if body, more = o.metadataOf(q, pending); body.sent.Len() == 0 {
		return nil, false // all of it is being decided
	}
	return body, more
}

// nextOverdueMetadata returns that request. The requests for the rest follow, without the partitions that have changed since. One
// LeaderAndIsr with new leaders may go before each of them.
func (o *Outbox) nextOverdueMetadata(b *cluster.Broker, q *brokerQueue) (Request, bool) {
	if q.overdueRest.Len() > 0 && !q.leadersWentFirst {
		if due := o.sendableElections(b.ID, q); len(due) > 0 {
			q.leadersWentFirst = true
			return o.leaderAndISR(b, q, due), true
		}
	}
	q.leadersWentFirst = false
	body, more := o.overdueMetadata(q)
	if !more {
		q.overdueRest.Clear()
	} else if q.overdueRest.Len() == 0 {
		q.overdueRest.Copy(&q.metadata)
	}
	if body == nil {
		return Request{}, false
	}
	return o.updateMetadata(b, q, body), true
}

// sendableElections returns the LeaderAndIsr entries with new leaders that can be sent now.
func (o *Outbox) sendableElections(broker int32, q *brokerQueue) (due []int32) {
	if q.justRegistered || len(q.deletions) > 0 {
		return nil
	}
	for slot := range q.elected.AllExcept(o.undecided) {
		if t, p := o.image.At(slot); o.canSend(broker, t, p) && !o.waitsForOther(broker, q, p) {
			if due = append(due, slot); len(due) == o.maxPartitionsFor(q) {
				break
			}
		}
	}
	o.image.SortByName(due)
	return due
}

// metadataOf returns the next UpdateMetadata for some of a broker's pending partitions. more reports that it has no room for all of them.
// Clients count the partitions of a topic, so a new topic is divided only if it fits into no request.
func (o *Outbox) metadataOf(q *brokerQueue, pending *cluster.Slots) (body *metadataBody, more bool) {
	body = o.nextMetadata(pending, o.knowsUndecided(q))
	if more = body.sent.Len() == o.maxPartitions(); !more || !q.knowsAll || len(body.topics) == 1 {
		return body, more
	}
	others, divided := body.sent.Clone(), false
	last := o.image.Topic(body.topics[len(body.topics)-1].Name)
	for i := range last.Partitions {
		slot := last.Partitions[i].Slot()
		divided = divided || pending.Has(slot) && !body.sent.Has(slot) && !q.inMetadata.Has(slot)
		others.Remove(slot)
	}
	if divided {
		body = o.nextMetadata(&others, body.full)
	}
	return body, true
}

// knowsUndecided reports whether a broker's metadata has all partitions whose states are about to change, so a request may leave them out.
func (o *Outbox) knowsUndecided(q *brokerQueue) bool {
	if !q.knowsAll {
		return false
	}
	for slot := range q.metadata.AllExcept(&q.inMetadata) {
		if o.undecided.Has(slot) {
			return false
		}
	}
	return true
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
