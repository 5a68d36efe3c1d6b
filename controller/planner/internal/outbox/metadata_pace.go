package outbox

import (
	"cmp"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/clock"
	"baton/internal/waits"
)

// Clients find a new leader through UpdateMetadata, but brokers copy all their metadata for each such request. So while many partitions
// change, it is collected. After a broker failure, most partitions keep their leader and only lose an in-sync replica, and ZooKeeper needs
// longer for them than for the new leaders. With one interval for both, the last client finds its leader much later, so new leaders have
// requests of their own.

const (
	// metadataInterval is how long UpdateMetadata waits while there is more to decide, and how long any request waits for others.
	metadataInterval clock.Millis = waits.MetadataMS
	// newLeadersInterval is how long new leaders wait for more. The last ones do not wait.
	newLeadersInterval clock.Millis = 100
)

// delaysMetadata reports whether a broker's UpdateMetadata still waits.
func (o *Outbox) delaysMetadata(q *brokerQueue) bool {
	return q.knowsAll && q.metadata.Len() > 0 && !o.hasWaited(q.waitingSince[metadataTurn])
}

// newLeaders returns an UpdateMetadata with new leaders only, if it is time for one. Clients need these to continue, while the rest of the
// metadata can go on waiting. While more leaders are being elected, such requests are newLeadersInterval apart, because each one makes the
// broker copy its whole metadata.
func (o *Outbox) newLeaders(b *cluster.Broker, q *brokerQueue) (api.Request, bool) {
	since := q.waitingSince[metadataTurn]
	waits := o.progress.ElectsLeaders && o.now-max(since, q.newLeadersSentAt) < newLeadersInterval
	if since == 0 || waits || !o.elected.Intersects(&q.metadata) {
		return api.Request{}, false
	}
	if o.hasLastLeaders(q) {
		return api.Request{}, false // the last ones follow their LeaderAndIsr in one request
	}
	body := o.earlyMetadata(q, &o.elected)
	if body == nil {
		return api.Request{}, false
	}
	q.newLeadersSentAt = o.now
	return o.partOfMetadata(b, q, body, true), true
}

// metadataBeforeFollowing reports whether a broker is sent its metadata now, before the partitions that it will follow. During a controlled
// shutdown the old leader rejects its clients. They have to find the new one before its connections close, so they hear of it as soon as it
// leads.
func (o *Outbox) metadataBeforeFollowing(q *brokerQueue) bool {
	if !o.progress.ShutdownWaits || !q.knowsAll || !q.elected.Intersects(&q.leaderAndISR) || q.metadata.Len() > manyPartitions ||
		!q.metadata.SubsetOf(&q.inMetadata) || q.metadata.Intersects(o.undecided) {
		return false
	}
	pending := q.metadata.Clone()
	return o.ConfirmedByLeaders(&pending) && len(o.finalStates(&q.metadata, true)) > 0
}

// overdueMetadata is overdueRequest for metadata. Until a broker has it, its clients are sent to outdated leaders, and it rejects the
// followers of new topics with UNKNOWN_TOPIC_ID. What does not fit into the request stays overdue, without the partitions that change
// later. One LeaderAndIsr with new leaders may go before each part: the metadata is of no use to producers until the replicas have the
// state, and a slow broker would need its whole delay for it. It returns the function that builds the request, or nil if none can be sent.
// Callers may only be asking, so nothing but that function may take partitions from the queue.
func (o *Outbox) overdueMetadata(b *cluster.Broker, q *brokerQueue) func() api.Request {
	rest, pending := &q.overdueRest, &q.overdueRest
	if rest.Len() == 0 {
		pending = &q.metadata
	}
	body, more := o.sharedPart(q, pending), true
	if body == nil {
		body, more = o.metadataOf(q, pending)
	}
	if body.sent.Len() == 0 && (pending.Len() > 0 || q.liveGeneration == o.liveGen) {
		rest.Clear()
		return nil // all of it is being decided
	}
	return func() api.Request {
		if !q.leadersWentFirst {
			if due := o.sendableElections(b.ID, q); len(due) > 0 {
				q.leadersWentFirst = true
				return o.leaderAndISR(b, q, due)
			}
		}
		q.leadersWentFirst = false
		if !more {
			rest.Clear()
		} else if rest.Len() == 0 {
			rest.Copy(&q.metadata)
		}
		return o.partOfMetadata(b, q, body, !rest.SubsetOf(&body.sent))
	}
}

// partOfMetadata builds an UpdateMetadata. If more partitions follow, they keep the time since which they have waited, so that each part
// does not delay the next one by a whole interval.
func (o *Outbox) partOfMetadata(b *cluster.Broker, q *brokerQueue, body *metadataBody, more bool) api.Request {
	since := q.waitingSince[metadataTurn]
	r := o.updateMetadata(b, q, body)
	if more {
		q.waitingSince[metadataTurn] = cmp.Or(since, max(o.now, 1))
	}
	return r
}

// sendableElections returns the LeaderAndIsr entries with new leaders that can be sent now. It adds all other new leader epochs if they are
// few, or the broker lags; see roomForStates.
func (o *Outbox) sendableElections(broker int32, q *brokerQueue) []int32 {
	if q.justRegistered {
		return nil
	}
	var all sendable
	urgent := &q.elected
	if q.lags || q.changed.Len() <= fewStates {
		urgent = &q.changed
	}
	for slot := range urgent.AllExcept(o.undecided) {
		if t, p := o.image.At(slot); o.canSend(broker, t, p) && !o.waitsForOther(broker, q, p) {
			u := q.urgencyOf(broker, p)
			all.slots[u] = append(all.slots[u], slot)
		}
	}
	return o.fillRequest(q, &all)
}

// metadataOf returns the next UpdateMetadata for some of a broker's pending partitions. more reports that it has no room for all of them.
// Clients count the partitions of a topic, so a new topic is divided only if it fits into no request.
func (o *Outbox) metadataOf(q *brokerQueue, pending *cluster.Slots) (body *metadataBody, more bool) {
	body = o.nextMetadata(pending, o.knowsUndecided(q))
	more = body.sent.Len() == o.maxPartitions()
	if !more || !q.knowsAll || len(body.topics) == 1 {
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
		body = o.nextMetadata(&others, body.kind == singlePartitions)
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

// earlyMetadata returns the metadata of those partitions that may be sent before LeaderAndIsr, because the broker has none pending for
// them. It returns nil if there is none. If for more than half of these partitions no broker has a LeaderAndIsr pending, only they are
// sent: all brokers can then get the same request body, although at different times.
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
	if body := o.sharedPart(q, &pending); body != nil {
		return body
	}
	if body := o.nextMetadata(&pending, true); body.sent.Len() > 0 {
		return body
	}
	return nil
}
