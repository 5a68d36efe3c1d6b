package outbox

import (
	"cmp"
	"slices"

	"baton/controller/api"
	"baton/internal/clock"
	"baton/partition"
)

// Any kind of request can keep coming without an end, so the usual order (nextRequest) alone would let the later kinds wait for ever.
// Each kind therefore has the same time limit, metadataInterval. Overdue kinds go first, in the order in which they began to wait. The
// next wait of a kind begins with the broker's response, so the others get their turn.

// turn is a kind of request that waits by itself. The constants are in the usual order.
type turn int

const (
	noTurn turn = iota // only the list of live brokers, which another request needs
	deletionsTurn
	leaderAndISRTurn
	openLogsTurn
	removalsTurn
	metadataTurn
	stopReplicaTurn
	turns
)

// takeTurn notes the kind of the request that has just been built, and ends the wait of that kind.
func (q *brokerQueue) takeTurn(t turn) { q.inFlight.turn, q.waitingSince[t] = t, 0 }

// timeTurns begins and ends the waits of a connected broker at the end of a step. A wait that has begun keeps its start, and none begins
// while a request of its kind is in flight. Parked partitions do not count. The time 0 means no wait.
func (q *brokerQueue) timeTurns(hasMetadata bool) {
	for t, pending := range [turns]bool{
		deletionsTurn:    q.deletions.Len() > 0,
		leaderAndISRTurn: q.leaderAndISR.Len() > 0 && !q.leaderAndISR.SubsetOf(&q.parked),
		openLogsTurn:     q.unopened.Len() > 0 && !q.unopened.SubsetOf(&q.parkedLogs),
		removalsTurn:     q.removals.len() > 0,
		metadataTurn:     hasMetadata || !q.knowsLive(),
		stopReplicaTurn:  q.stopReplica.Len() > 0,
	} {
		switch {
		case !pending:
			q.waitingSince[t] = 0
		case q.waitingSince[t] == 0 && (q.inFlight == nil || q.inFlight.turn != turn(t)):
			q.waitingSince[t] = max(q.now, 1)
		}
	}
}

// hasWaited reports whether a wait has reached the time limit.
func (en *env) hasWaited(since clock.Millis) bool {
	return since != 0 && en.now-since >= metadataInterval
}

// overdueTurns returns the kinds that go before the usual order. If one has only waited for a write or a connection, the usual order
// holds for one more request: a new leader needs LeaderAndIsr first. Nothing goes before the deletion of a name that is used again.
func (q *brokerQueue) overdueTurns() (overdue []turn) {
	for t, since := range q.waitingSince {
		if q.hasWaited(since) && q.answeredAt > since {
			overdue = append(overdue, turn(t))
		}
	}
	if len(overdue) == 0 || q.deletesReusedName() {
		return nil
	}
	slices.SortStableFunc(overdue, func(a, b turn) int { return cmp.Compare(q.waitingSince[a], q.waitingSince[b]) })
	return overdue
}

// nextOverdue returns the first overdue request that can be sent. A broker that has just started still gets its first LeaderAndIsr before
// any other request about replicas, or it would lose its high watermarks (first_requests.go).
func (sc *scheduler) nextOverdue(q *brokerQueue) (api.Request, bool) {
	for _, t := range q.overdueTurns() {
		if q.justRegistered && t != deletionsTurn && t != metadataTurn { // it precedes all other requests about replicas
			if r, ok := sc.firstLeaderAndISR(q); ok {
				return r, true
			}
		}
		if t == leaderAndISRTurn {
			if r, ok := sc.betweenRejected(q, sc.nextLeaderAndISR); ok {
				return r, true
			}
		} else if build := sc.overdueRequest(t, q); build != nil {
			return build(), true
		}
	}
	return api.Request{}, false
}

// isLeaderAndISRNext reports whether neither an overdue request nor a deletion goes before a broker's next LeaderAndIsr.
func (sc *scheduler) isLeaderAndISRNext(q *brokerQueue) bool {
	for _, t := range q.overdueTurns() {
		if t == leaderAndISRTurn || sc.overdueRequest(t, q) != nil {
			return t == leaderAndISRTurn
		}
	}
	return q.deletions.Len() == 0
}

// overdueRequest returns the function that builds a request of any kind but LeaderAndIsr, or nil if none can be sent. It leaves out the
// partitions about which the broker has to be sent something else first.
func (sc *scheduler) overdueRequest(t turn, q *brokerQueue) func() api.Request {
	switch {
	case t == deletionsTurn && q.deletions.Len() > 0:
		return func() api.Request { return sc.builder.metadataOfDeleted(q) }
	case t == openLogsTurn:
		if ids := sc.selector.logsToOpen(q); len(ids) > 0 {
			return func() api.Request { return sc.builder.openLogs(q, ids) }
		}
	case t == removalsTurn:
		if ids := sc.selector.removalsBeforeLeaderAndISR(q); len(ids) > 0 {
			return func() api.Request { return sc.builder.deleteReplicas(q, ids) }
		}
	case t == metadataTurn:
		return sc.overdueMetadata(q)
	case t == stopReplicaTurn && sc.now >= q.retryStopAt && !q.stopReplica.Intersects(&sc.unwritten):
		q.dropStopReplicas()
		if !q.stopReplica.SubsetOf(&q.leaderAndISR) { // a later LeaderAndIsr would start the follower again
			return func() api.Request { return sc.builder.stopReplica(q, &q.leaderAndISR) }
		}
	}
	return nil
}

// nextLeaderAndISR returns the LeaderAndIsr that can be sent now, or the list of live brokers if that has to precede it.
func (sc *scheduler) nextLeaderAndISR(q *brokerQueue) (api.Request, bool) {
	switch due, unknownLeader, _ := sc.selector.sendableLeaderAndISR(q); {
	case unknownLeader:
		return sc.builder.updateMetadata(q, nil), true
	case len(due) > 0:
		return sc.builder.leaderAndISR(q, due), true
	}
	return api.Request{}, false
}

// removalsBeforeLeaderAndISR returns the due removals, except those of a replaced leader that has to be sent its successor.
func (se *selector) removalsBeforeLeaderAndISR(q *brokerQueue) []partition.ID {
	checkedAt := q.removalsCheckedAt
	due := slices.DeleteFunc(se.dueRemovals(q), func(id partition.ID) bool {
		p := se.image.Partition(id)
		return p != nil && q.leaderAndISR.Has(p.Slot()) && q.leads.Has(p.Slot())
	})
	if len(due) > 0 {
		q.removalsCheckedAt = checkedAt // they are found again if isLeaderAndISRNext has only asked
	}
	return due
}
