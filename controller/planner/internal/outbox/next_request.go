package outbox

import (
	"baton/controller/api"
	"baton/internal/clock"
)

// scheduler chooses which kind of request each free broker is sent next.
type scheduler struct {
	*env
	*decisions
	queues   *queues
	leaders  *Leaders
	selector *selector
	builder  *builder
	requests []api.Request // those of the current step
}

// next returns the requests of a step. Replaced leaders and their successors are served before all other brokers, because they need two
// connections that are free at once. The timers come last, because they time what is still queued.
func (sc *scheduler) next() []api.Request {
	sc.requests = nil
	sc.sendReplaced()
	sc.sendToFreeBrokers()
	for _, q := range sc.queues.byBroker {
		if q.up {
			q.timeTurns(sc.hasMetadata(q))
			q.timeNewLogs()
		}
	}
	return sc.requests
}

// sendToFreeBrokers builds at most one request for each connected broker that has none in flight, and does not back off.
func (sc *scheduler) sendToFreeBrokers() {
	for _, stopping := range []bool{true, false} { // the successors of a broker that shuts down wait for its request
		for _, b := range sc.image.Brokers() {
			q := sc.queues.byBroker[b.ID]
			if q == nil || !q.up || q.inFlight != nil || sc.now < q.retryAt || sc.image.ShuttingDown(b.ID) != stopping {
				continue
			}
			if r, ok := sc.nextRequest(q); ok {
				sc.requests = append(sc.requests, r)
			}
		}
	}
}

// leaderAndISRDelay is how long, in milliseconds, a broker that was just sent LeaderAndIsr waits for the next request while more is being
// decided or written. Each request has a fixed cost for the broker and for Baton, and a broker failure would cause hundreds of them.
const leaderAndISRDelay clock.Millis = 20

// delaysRequest reports whether a broker's next request waits for more partitions.
func (sc *scheduler) delaysRequest(q *brokerQueue) bool {
	return q.knowsAll && q.leaderAndISRSentAt > 0 && sc.now-q.leaderAndISRSentAt < leaderAndISRDelay && sc.bulk() &&
		!sc.leaders.hasLastLeaders(q)
}

// nextRequest chooses in this order: the list of live brokers, if the broker has none yet or lacks a leader that it is about to follow;
// overdue requests (overdue.go); deletions; LeaderAndIsr; LeaderAndIsr that only opens logs; StopReplica with delete, where the metadata
// was sent; UpdateMetadata; StopReplica; a probe. A follower ignores a leader that is not in its list of live brokers and still reports
// success, so it would count as informed.
func (sc *scheduler) nextRequest(q *brokerQueue) (api.Request, bool) {
	switch {
	case q.justRegistered && (q.liveGeneration == 0 || !q.knowsAll && sc.hasMetadata(q)):
		return sc.builder.firstUpdateMetadata(q), true
	case q.liveGeneration == 0:
		return sc.builder.updateMetadata(q, nil), true
	case sc.now < q.listsUntil, sc.staysFree(q):
		return api.Request{}, false
	}
	if r, ok := sc.nextOverdue(q); ok {
		return r, true
	}
	switch {
	case q.deletions.Len() > 0:
		return sc.builder.metadataOfDeleted(q), true
	case q.justRegistered:
		if r, ok := sc.firstLeaderAndISR(q); ok {
			return r, true
		}
	}
	return sc.betweenRejected(q, sc.nextUnrejected)
}

// betweenRejected lets the parts of rejected requests take turns with the requests of next, so that neither can keep the other waiting.
func (sc *scheduler) betweenRejected(q *brokerQueue, next func(*brokerQueue) (api.Request, bool)) (api.Request, bool) {
	if !q.lastWasPart {
		if r, ok := sc.nextRejectedPart(q); ok {
			q.lastWasPart = true
			return r, true
		}
	}
	q.lastWasPart = false
	if r, ok := next(q); ok {
		return r, true
	}
	return sc.nextRejectedPart(q)
}

// nextUnrejected chooses a request in the usual order of nextRequest, from LeaderAndIsr on, without the partitions that the broker has
// rejected. Metadata with new leaders may go first (metadata_pace.go). logsToOpen and dueRemovals have to run before sendableLeaderAndISR,
// because they end the withholdings and drop the removals that would keep a partition from being sent.
func (sc *scheduler) nextUnrejected(q *brokerQueue) (api.Request, bool) {
	if r, ok := sc.newLeaders(q); ok {
		return r, true
	}
	if sc.metadataBeforeFollowing(q) {
		return sc.builder.updateMetadata(q, sc.builder.nextMetadata(&q.metadata, true)), true
	}
	if sc.delaysRequest(q) {
		return api.Request{}, false
	}
	opens, removals := sc.selector.logsToOpen(q), sc.selector.dueRemovals(q)
	due, unknownLeader, awaitsLeaders := sc.selector.sendableLeaderAndISR(q)
	switch {
	case awaitsLeaders:
	case unknownLeader:
		return sc.builder.updateMetadata(q, nil), true
	case len(due) > 0:
		return sc.builder.leaderAndISR(q, due), true
	case len(opens) > 0:
		return sc.builder.openLogs(q, opens), true
	case len(removals) > 0:
		return sc.builder.deleteReplicas(q, removals), true
	case !sc.stopsFirst(q) && (sc.hasMetadata(q) || !q.knowsLive()):
		if q.delaysMetadata() && (sc.bulk() || q.metadata.Len() > manyPartitions && q.metadata.Intersects(sc.progress.Writing)) {
			return api.Request{}, false
		}
		body, more := sc.builder.metadataOf(q, &q.metadata)
		if body.sent.Len() == 0 && sc.hasMetadata(q) {
			break // all of it is being decided, and is sent after that; a probe does not wait for it
		}
		return sc.builder.partOfMetadata(q, body, more), true
	case q.stopReplica.Len() > 0 && sc.now >= q.retryStopAt:
		q.dropStopReplicas()
		if !q.stopReplica.SubsetOf(&sc.unwritten) {
			return sc.builder.stopReplica(q, &sc.unwritten), true
		}
	}
	if q.needsProbe() {
		return sc.builder.updateMetadata(q, nil), true
	}
	return api.Request{}, false
}

// stopsFirst reports whether a broker that shuts down is sent StopReplica now, while the ISRs without it are being written. A leader that
// writes the ISR itself would add a follower again that still fetches, and writes with acks=all would then wait for it.
func (sc *scheduler) stopsFirst(q *brokerQueue) bool {
	return sc.settings.LeadersWriteISR && sc.now >= q.retryStopAt && q.stopReplica.Intersects(sc.progress.Writing)
}
