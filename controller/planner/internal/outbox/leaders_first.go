package outbox

import (
	"baton/cluster"
	"baton/internal/clock"
	"baton/internal/waits"
	"baton/isr"
)

// A leader rejects fetches with a leader epoch that it does not know yet. The follower then waits for replica.fetch.backoff.ms, one second
// by default, and writes with acks=all wait with it. So a new leader epoch is sent to the leader first, and to the followers once the
// leader has answered. A leader that does not answer delays its followers for a limited time (leaderDelay). The replaced leader is an
// exception; see replaced_leaders.go.

const (
	// leaderDelay is how long followers wait for their leader at least. They may wait twice as long, and until the next tick.
	leaderDelay clock.Millis = waits.LeaderFirstMS
	// gatherDelay is how long a broker that would only be sent partitions to follow waits for the leaders of more such partitions, so that one
	// request is enough. Its UpdateMetadata waits as long, so its clients find a new leader later, too.
	gatherDelay clock.Millis = 100
)

// newEpochs are the partitions with a new leader epoch, in two generations. The older generation is dropped after leaderDelay.
type newEpochs struct {
	young, old cluster.Slots
	began      clock.Millis // when young was started
}

func (n *newEpochs) add(slot int32) { n.young.Add(slot) }

// isDue reports whether the older generation has waited for long enough.
func (n *newEpochs) isDue(now clock.Millis) bool { return now-n.began >= leaderDelay }

// prolong lets the partitions of the older generation for which awaitsBusy is true begin their wait again.
func (n *newEpochs) prolong(awaitsBusy func(slot int32) bool) {
	for slot := range n.old.AllExcept(&n.young) {
		if awaitsBusy(slot) {
			n.young.Add(slot)
		}
	}
}

// age drops the older generation, and begins a new one.
func (n *newEpochs) age(now clock.Millis) {
	n.old, n.young, n.began = n.young, n.old, now
	n.young.Clear()
}

// ageEpochs ends the waits of brokers for each other at their time limit. The time does not count while the awaited broker gets on with its
// requests, or while a portion is held back. The waits for predecessors age first, because followers go on waiting while their leader does.
func (ls *Leaders) ageEpochs() {
	if successors := &ls.replaced.waiting; successors.isDue(ls.now) {
		successors.prolong(ls.awaitsBusyPredecessor)
		successors.age(ls.now)
	}
	if ls.epochs.isDue(ls.now) {
		if ls.anyLeaderMayBeBusy() {
			ls.epochs.prolong(ls.awaitsBusyLeader)
		}
		ls.epochs.age(ls.now)
	}
}

// anyLeaderMayBeBusy is false only if awaitsBusyLeader is false for all partitions. It saves asking for each one after a large change.
func (ls *Leaders) anyLeaderMayBeBusy() bool {
	for _, q := range ls.queues.byBroker {
		if q.inFlight != nil || q.leaderAndISR.Len() > 0 {
			return true
		}
	}
	return ls.progress.Portion != nil || ls.replaced.waiting.young.Len()+ls.replaced.waiting.old.Len() > 0
}

func (n *newEpochs) has(slot int32) bool { return n.young.Has(slot) || n.old.Has(slot) }

func (n *newEpochs) remove(slot int32) {
	n.young.Remove(slot)
	n.old.Remove(slot)
}

// awaitsBusyLeader reports whether a partition's followers go on waiting: its leader works through its requests, or waits itself.
func (ls *Leaders) awaitsBusyLeader(slot int32) bool {
	_, p := ls.image.At(slot)
	return ls.isHeldBack(slot) || ls.replaced.delays(slot) || ls.queues.isBusyBefore(p.State.Leader, slot)
}

// waitsForOther reports whether a partition's LeaderAndIsr to a broker has to wait for another broker: for the leader that it will follow,
// or if the broker is the new or a replaced leader, for the other one.
func (ls *Leaders) waitsForOther(q *brokerQueue, p *cluster.Partition) bool {
	switch {
	case p.State.Leader == q.id:
		return ls.awaitsPredecessor(p)
	case q.stopsLeading(p):
		return ls.staysUntilReplaced(q.id, p)
	}
	// During a shutdown, a follower that lags would pay its delay twice for each portion, and learns later than its leader anyway.
	return ls.afterLeader(p.State.Leader, p.Slot()) && !(ls.progress.ShutdownWaits && q.lags && !ls.queues.byBroker[p.State.Leader].lags)
}

// afterLeader reports whether a follower has to wait until the leader has answered.
func (ls *Leaders) afterLeader(leader int32, slot int32) bool {
	if leader == isr.NoLeader || !ls.epochs.has(slot) {
		return false
	}
	q := ls.queues.byBroker[leader]
	if q == nil || !q.up || ls.now < q.retryAt || q.isolated.Has(slot) {
		return false
	}
	return q.lacksLeaderAndISR(slot)
}

// awaitsLeaders reports whether a broker that would only be sent partitions to follow waits for more of them. The first call begins that
// wait, which lasts gatherDelay at most.
func (ls *Leaders) awaitsLeaders(q *brokerQueue) bool {
	if q.waitsForLeadersSince == 0 {
		q.waitsForLeadersSince = max(ls.now, 1)
	}
	return ls.now-q.waitsForLeadersSince < gatherDelay && !ls.hasLastLeaders(q)
}

// stillAwaitsLeaders is a shortcut for sendableLeaderAndISR, which would look at all queued partitions in each step. It reports true only
// if the broker certainly goes on waiting: the partition that waited last still does, and the broker neither starts nor stops leading any.
func (ls *Leaders) stillAwaitsLeaders(q *brokerQueue) bool {
	if q.waitsForLeadersSince == 0 || !ls.awaitsLeaders(q) || !q.leaderAndISR.Has(q.lastWaiting) || ls.undecided.Has(q.lastWaiting) {
		return false
	}
	for slot := range q.leaderAndISR.AllExcept(&q.onlyFollowed) {
		if _, p := ls.image.At(slot); p.State.Leader == q.id || q.stopsLeading(p) {
			return false
		}
		q.onlyFollowed.Add(slot)
	}
	_, p := ls.image.At(q.lastWaiting)
	return ls.waitsForOther(q, p)
}
