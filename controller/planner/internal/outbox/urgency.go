package outbox

import (
	"math"
	"slices"

	"baton/cluster"
)

// A broker answers only when it has done all of a request. So if it has to be sent many states, it gets the new leaders, then their
// metadata (metadata_pace.go), then all other states, and then new logs.

// urgency is how long a partition's state can wait for a broker. Lower values go first.
type urgency int

const (
	changesLeader    urgency = iota // the broker starts or stops leading: until then no write succeeds, or writes are lost
	followsNewLeader                // it is in sync, so writes with acks=all wait until it fetches from the new leader
	keepsLeading                    // writes with acks=all may wait for a replica that has left the ISR, and its followers wait for it
	keepsFollowing                  // it is in sync, and its leader rejects its fetches until it has the new leader epoch
	noWriteWaits                    // it is not in sync, or probably has the state
	leadsNewLog                     // it creates the log of a new partition, which its followers wait for
	followsNewLog
	urgencies
)

// urgencyOf says how urgent a queued state is. The first case that applies counts: a broker that has to stop leading is urgent even outside
// the ISR, because it loses the records that it accepts.
func (q *brokerQueue) urgencyOf(p *cluster.Partition) urgency {
	leads, creates := p.State.Leader == q.id, q.createsLog(p.Slot())
	switch {
	case q.stopsLeading(p):
		return changesLeader
	case creates && leads:
		return leadsNewLog
	case creates:
		return followsNewLog
	case !q.changed.Has(p.Slot()) || !p.State.ISR.Has(q.id):
		return noWriteWaits
	case q.elected.Has(p.Slot()) && leads:
		return changesLeader
	case q.elected.Has(p.Slot()):
		return followsNewLeader
	case leads:
		return keepsLeading
	}
	return keepsFollowing
}

// sendable is the states that a broker can be sent now.
type sendable struct {
	slots [urgencies][]int32
	// writesWait: more urgent states are about to follow, after another broker's answer or in the next portion of a controlled shutdown.
	writesWait bool
	// leadersWait: new leaders are about to follow. othersWait: any states are, so the broker needs another request anyway.
	leadersWait, othersWait bool
}

// emptySendable uses the memory of the last sendable, because each step of a large change fills one for each broker.
func (se *selector) emptySendable() *sendable {
	s := &se.sendable
	for u := range s.slots {
		s.slots[u] = s.slots[u][:0]
	}
	s.writesWait, s.leadersWait, s.othersWait = se.progress.ShutdownWaits, se.progress.ElectsLeaders, false
	return s
}

func (se *selector) freeSendable() { se.sendable = sendable{} }

// fillRequest returns the states of the next request, sorted by name. The first request to a broker has all of them: the broker may have
// just started, and then keeps only the high watermarks of the replicas that it names.
func (q *brokerQueue) fillRequest(s *sendable) []int32 {
	due, logs := slices.Concat(s.slots[:leadsNewLog]...), slices.Concat(s.slots[leadsNewLog:]...)
	if q.started {
		due = firstOf(due, q.roomForStates(s))
		logs = firstOf(logs, q.roomForLogs(len(logs), len(due) > 0, s.writesWait))
	}
	due = firstOf(append(due, logs...), q.partitionLimit())
	q.image.SortByName(due)
	return due
}

// roomForStates returns how many states a request may have. It keeps many states from delaying an answer that other brokers wait for. But
// a broker that lags would lose more by another request, so it gets all at once.
func (q *brokerQueue) roomForStates(s *sendable) int {
	switch leaders := len(s.slots[changesLeader]) + len(s.slots[followsNewLeader]); {
	case q.lags:
	case leaders > 0 || s.leadersWait:
		return max(leaders, fewStates)
	case s.othersWait && len(s.slots[keepsLeading]) > 0:
		return max(len(s.slots[keepsLeading]), fewStates)
	}
	return math.MaxInt
}

// roomForLogs returns how many new logs a request may have. Many neither join other states, nor begin while writes wait for such states.
// One then joins each request, or goes alone when it is overdue, so that they never wait for ever.
func (q *brokerQueue) roomForLogs(logs int, hasStates, writesWait bool) int {
	switch {
	case logs <= fewNewLogs/2 || !hasStates && !writesWait:
		return q.newLogsPerRequest()
	case hasStates || q.hasWaited(q.waitingSince[leaderAndISRTurn]):
		return 1
	}
	return 0
}

func firstOf[T any](list []T, n int) []T { return list[:min(len(list), n)] }
