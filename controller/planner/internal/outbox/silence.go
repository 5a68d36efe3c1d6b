package outbox

import (
	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/internal/clock"
	"baton/internal/waits"
)

// Brokers wait for each other, and planned changes wait for brokers. That pays while the awaited broker gets on with its requests, however
// slowly. It does not if the broker is silent, or fails at what it is sent.

// silentAfter is how long a request has no response until its broker counts as silent.
const silentAfter clock.Millis = waits.SilentBrokerMS

// Answers reports whether a broker is connected, accepts requests, and is not silent.
func (qs *queues) Answers(broker int32) bool { return qs.answersWithin(broker, silentAfter) }

// IsInTime reports whether a planned change still waits for a broker. What is written while a slow broker is busy reaches it two delays
// later, so it gets more time than Answers gives. A broker that shuts down does not, because it may have stopped serving.
func (qs *queues) IsInTime(broker int32) bool {
	return qs.Answers(broker) || !qs.image.ShuttingDown(broker) && qs.answersWithin(broker, waits.SlowBrokerMS)
}

// answersWithin reports whether a broker is connected, does not back off, and has had no request in flight for as long as limit.
func (qs *queues) answersWithin(broker int32, limit clock.Millis) bool {
	q := qs.byBroker[broker]
	return q != nil && q.up && qs.now >= q.retryAt && (q.inFlight == nil || qs.now < q.inFlight.sentAt+limit)
}

// noteLateness follows a response. A broker lags if it was silent, or is late even for a small UpdateMetadata, which is next to no work.
// That only spares it requests, and holds until it answers quickly.
func (q *brokerQueue) noteLateness(took clock.Millis) {
	isSmall := q.inFlight.kind == api.UpdateMetadata && q.inFlight.items.Len() <= fewStates
	q.lags = took >= 2*leaderDelay && (q.lags || isSmall || took >= silentAfter)
}

// staysFree reports whether a broker that lags is sent nothing while its predecessors stop leading. Their partitions would otherwise have
// no leader until it has answered that other request, too. It is idle for silentAfter at most, because it may need that request after
// a failure, and not at all if it has to stop leading itself, because its predecessor may wait for that.
func (sc *scheduler) staysFree(q *brokerQueue) bool {
	if !q.lags || q.justRegistered || sc.now >= q.answeredAt+silentAfter {
		return false
	}
	for slot := range q.elected.All() {
		if _, p := sc.image.At(slot); p.State.Leader == q.id && q.leaderAndISR.Has(slot) && sc.leaders.awaitsPredecessor(p) {
			return !q.hasToStopLeading() && len(sc.selector.sendableElections(q)) == 0
		}
	}
	return false
}

func (q *brokerQueue) hasToStopLeading() bool {
	for slot := range q.leaderAndISR.All() {
		if _, p := q.image.At(slot); q.stopsLeading(p) {
			return true
		}
	}
	return false
}

// makesProgress reports whether nothing but time keeps a broker from confirming its requests.
func (qs *queues) makesProgress(broker int32) bool {
	q := qs.byBroker[broker]
	return q != nil && q.up && qs.now >= q.retryAt && !q.repeats && !qs.image.BrokerState(broker).Is(brokerstate.Stalled)
}

// isOnItsWay reports whether a partition's LeaderAndIsr is in flight, or waits only for its turn. One that was rejected does not count.
func (q *brokerQueue) isOnItsWay(slot int32) bool {
	if !q.lacksLeaderAndISR(slot) || q.parked.Has(slot) || q.isolated.Has(slot) {
		return false
	}
	id := q.image.ID(slot)
	_, rejected := q.delayed[id]
	return !rejected && (q.removals.get(id) == nil || q.leads.Has(slot))
}

// isBusyBefore reports whether a broker lacks a partition's state only because it has not got that far. One that has just answered
// slowly (IsSlow) gets more time. That has a constant limit, because a broker that has hung once may hang again.
func (qs *queues) isBusyBefore(broker, slot int32) bool {
	q := qs.byBroker[broker]
	return q != nil && q.isOnItsWay(slot) && qs.makesProgress(broker) &&
		(qs.Answers(broker) || qs.now < q.slowUntil+silentAfter && qs.answersWithin(broker, waits.SlowBrokerMS))
}

// WorksOn reports whether the metadata or the LeaderAndIsr of one of some partitions is on its way to a broker, which may be silent.
func (qs *queues) WorksOn(broker int32, slots *cluster.Slots) bool {
	if !qs.makesProgress(broker) || !qs.LacksAny(broker, slots) {
		return false
	}
	q := qs.byBroker[broker]
	if q.metadata.Intersects(slots) || q.inFlight != nil && q.inFlight.kind == api.UpdateMetadata && q.inFlight.items.Intersects(slots) {
		return true
	}
	for slot := range slots.All() {
		if q.isOnItsWay(slot) {
			return true
		}
	}
	return false
}
