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
func (q *brokerQueue) delaysMetadata() bool {
	return q.knowsAll && q.metadata.Len() > 0 && !q.hasWaited(q.waitingSince[metadataTurn])
}

// newLeaders returns an UpdateMetadata with new leaders only, if it is time for one. Clients need these to continue, while the rest of the
// metadata can go on waiting. While more leaders are being elected, such requests are newLeadersInterval apart, because each one makes the
// broker copy its whole metadata.
func (sc *scheduler) newLeaders(q *brokerQueue) (api.Request, bool) {
	since := q.waitingSince[metadataTurn]
	waits := sc.progress.ElectsLeaders && sc.now-max(since, q.newLeadersSentAt) < newLeadersInterval
	if since == 0 || waits || !sc.leaders.elected.Intersects(&q.metadata) {
		return api.Request{}, false
	}
	if sc.leaders.hasLastLeaders(q) {
		return api.Request{}, false // the last ones follow their LeaderAndIsr in one request
	}
	body := sc.builder.earlyMetadata(q, &sc.leaders.elected)
	if body == nil {
		return api.Request{}, false
	}
	q.newLeadersSentAt = sc.now
	return sc.builder.partOfMetadata(q, body, true), true
}

// metadataBeforeFollowing reports whether a broker is sent its metadata now, before the partitions that it will follow. During a controlled
// shutdown the old leader rejects its clients. They have to find the new one before its connections close, so they hear of it as soon as it
// leads.
func (sc *scheduler) metadataBeforeFollowing(q *brokerQueue) bool {
	if !sc.progress.ShutdownWaits || !q.knowsAll || !q.elected.Intersects(&q.leaderAndISR) || q.metadata.Len() > manyPartitions ||
		!q.metadata.SubsetOf(&q.inMetadata) || q.metadata.Intersects(sc.undecided) {
		return false
	}
	pending := q.metadata.Clone()
	return sc.leaders.HaveConfirmed(&pending) && len(sc.builder.finalStates(&q.metadata, true)) > 0
}

// overdueMetadata is overdueRequest for metadata. Until a broker has it, its clients are sent to outdated leaders, and it rejects the
// followers of new topics with UNKNOWN_TOPIC_ID. What does not fit into the request stays overdue, without the partitions that change
// later. One LeaderAndIsr with new leaders may go before each part: the metadata is of no use to producers until the replicas have the
// state, and a slow broker would need its whole delay for it. It returns the function that builds the request, or nil if none can be sent.
// Callers may only be asking, so nothing but that function may take partitions from the queue.
func (sc *scheduler) overdueMetadata(q *brokerQueue) func() api.Request {
	rest, pending := &q.overdueRest, &q.overdueRest
	if rest.Len() == 0 {
		pending = &q.metadata
	}
	body, more := sc.builder.sharedPart(q, pending), true
	if body == nil {
		body, more = sc.builder.metadataOf(q, pending)
	}
	if body.sent.Len() == 0 && (pending.Len() > 0 || q.knowsLive()) {
		rest.Clear()
		return nil // all of it is being decided
	}
	return func() api.Request {
		if !q.leadersWentFirst {
			if due := sc.selector.sendableElections(q); len(due) > 0 {
				q.leadersWentFirst = true
				return sc.builder.leaderAndISR(q, due)
			}
		}
		q.leadersWentFirst = false
		if !more {
			rest.Clear()
		} else if rest.Len() == 0 {
			rest.Copy(&q.metadata)
		}
		return sc.builder.partOfMetadata(q, body, !rest.SubsetOf(&body.sent))
	}
}

// partOfMetadata builds an UpdateMetadata. If more partitions follow, they keep the time since which they have waited, so that each part
// does not delay the next one by a whole interval.
func (bu *builder) partOfMetadata(q *brokerQueue, body *metadataBody, more bool) api.Request {
	since := q.waitingSince[metadataTurn]
	r := bu.updateMetadata(q, body)
	if more {
		q.waitingSince[metadataTurn] = cmp.Or(since, max(bu.now, 1))
	}
	return r
}

// sendableElections returns the LeaderAndIsr entries with new leaders that can be sent now. It adds all other new leader epochs if they are
// few, or the broker lags; see roomForStates.
func (se *selector) sendableElections(q *brokerQueue) []int32 {
	if q.justRegistered {
		return nil
	}
	var all sendable
	urgent := &q.elected
	if q.lags || q.changed.Len() <= fewStates {
		urgent = &q.changed
	}
	for slot := range urgent.AllExcept(se.undecided) {
		if t, p := se.image.At(slot); se.canSend(q, t, p) && !se.leaders.waitsForOther(q, p) {
			u := q.urgencyOf(p)
			all.slots[u] = append(all.slots[u], slot)
		}
	}
	return q.fillRequest(&all)
}

// metadataOf returns the next UpdateMetadata for some of a broker's pending partitions. more reports that it has no room for all of them.
// Clients count the partitions of a topic, so a new topic is divided only if it fits into no request.
func (bu *builder) metadataOf(q *brokerQueue, pending *cluster.Slots) (body *metadataBody, more bool) {
	body = bu.nextMetadata(pending, bu.knowsUndecided(q))
	more = body.sent.Len() == bu.maxPartitions()
	if !more || !q.knowsAll || len(body.topics) == 1 {
		return body, more
	}
	others, divided := body.sent.Clone(), false
	last := bu.image.Topic(body.topics[len(body.topics)-1].Name)
	for i := range last.Partitions {
		slot := last.Partitions[i].Slot()
		divided = divided || pending.Has(slot) && !body.sent.Has(slot) && !q.inMetadata.Has(slot)
		others.Remove(slot)
	}
	if divided {
		body = bu.nextMetadata(&others, body.kind == singlePartitions)
	}
	return body, true
}

// earlyMetadata returns the metadata of those partitions that may be sent before LeaderAndIsr, because the broker has none pending for
// them. It returns nil if there is none. If for more than half of these partitions no broker has a LeaderAndIsr pending, only they are
// sent: all brokers can then get the same request body, although at different times.
func (bu *builder) earlyMetadata(q *brokerQueue, of *cluster.Slots) *metadataBody {
	if q.inMetadata.Len() == 0 {
		return nil
	}
	pending := q.metadata.Clone()
	pending.RetainAll(of)
	pending.RetainAll(&q.inMetadata) // new partitions follow together: clients count the partitions of a topic
	pending.RemoveAll(bu.undecided)
	pending.RemoveAll(&q.leaderAndISR)
	if pending.Len() == 0 { // what follows looks at all brokers
		return nil
	}
	all := pending.Clone()
	for _, other := range bu.queues.byBroker {
		all.RemoveAll(&other.leaderAndISR)
	}
	if 2*all.Len() > pending.Len() {
		pending = all
	}
	if body := bu.sharedPart(q, &pending); body != nil {
		return body
	}
	if body := bu.nextMetadata(&pending, true); body.sent.Len() > 0 {
		return body
	}
	return nil
}
