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
func (o *Outbox) ageEpochs() {
	if successors := &o.replaced.waiting; successors.isDue(o.now) {
		successors.prolong(o.awaitsBusyPredecessor)
		successors.age(o.now)
	}
	if o.epochs.isDue(o.now) {
		if o.anyLeaderMayBeBusy() {
			o.epochs.prolong(o.awaitsBusyLeader)
		}
		o.epochs.age(o.now)
	}
}

// anyLeaderMayBeBusy is false only if awaitsBusyLeader is false for all partitions. It saves asking for each one after a large change.
func (o *Outbox) anyLeaderMayBeBusy() bool {
	for _, q := range o.byBroker {
		if q.inFlight != nil || q.leaderAndISR.Len() > 0 {
			return true
		}
	}
	return o.progress.Portion != nil || o.replaced.waiting.young.Len()+o.replaced.waiting.old.Len() > 0
}

// isHeldBack reports whether a partition belongs to a portion of planned changes that is sent only when all of it is written.
func (o *Outbox) isHeldBack(slot int32) bool {
	return o.progress.Portion != nil && o.progress.Portion.Has(slot)
}

func (n *newEpochs) has(slot int32) bool { return n.young.Has(slot) || n.old.Has(slot) }

func (n *newEpochs) remove(slot int32) {
	n.young.Remove(slot)
	n.old.Remove(slot)
}

// awaitsBusyLeader reports whether a partition's followers go on waiting: its leader works through its requests, or waits itself.
func (o *Outbox) awaitsBusyLeader(slot int32) bool {
	_, p := o.image.At(slot)
	return o.isHeldBack(slot) || o.replaced.delays(slot) || o.isBusyBefore(p.State.Leader, slot)
}

// waitsForOther reports whether a partition's LeaderAndIsr to a broker has to wait for another broker: for the leader that it will follow,
// or if the broker is the new or a replaced leader, for the other one.
func (o *Outbox) waitsForOther(broker int32, q *brokerQueue, p *cluster.Partition) bool {
	switch {
	case p.State.Leader == broker:
		return o.awaitsPredecessor(p)
	case q.stopsLeading(broker, p):
		return o.staysUntilReplaced(broker, p)
	}
	// During a shutdown, a follower that lags would pay its delay twice for each portion, and learns later than its leader anyway.
	return o.afterLeader(p.State.Leader, p.Slot()) && !(o.progress.ShutdownWaits && q.lags && !o.byBroker[p.State.Leader].lags)
}

// afterLeader reports whether a follower has to wait until the leader has answered.
func (o *Outbox) afterLeader(leader int32, slot int32) bool {
	if leader == isr.NoLeader || !o.epochs.has(slot) {
		return false
	}
	q := o.byBroker[leader]
	if q == nil || !q.up || o.now < q.retryAt || q.isolated.Has(slot) {
		return false
	}
	return q.lacksLeaderAndISR(slot)
}

// awaitsLeaders reports whether a broker that would only be sent partitions to follow waits for more of them. The first call begins that
// wait, which lasts gatherDelay at most.
func (o *Outbox) awaitsLeaders(q *brokerQueue) bool {
	if q.waitsForLeadersSince == 0 {
		q.waitsForLeadersSince = max(o.now, 1)
	}
	return o.now-q.waitsForLeadersSince < gatherDelay && !o.hasLastLeaders(q)
}

// stillAwaitsLeaders is a shortcut for sendableLeaderAndISR, which would look at all queued partitions in each step. It reports true only
// if the broker certainly goes on waiting: the partition that waited last still does, and the broker neither starts nor stops leading any.
func (o *Outbox) stillAwaitsLeaders(broker int32, q *brokerQueue) bool {
	if q.waitsForLeadersSince == 0 || !o.awaitsLeaders(q) || !q.leaderAndISR.Has(q.lastWaiting) || o.undecided.Has(q.lastWaiting) {
		return false
	}
	for slot := range q.leaderAndISR.AllExcept(&q.onlyFollowed) {
		if _, p := o.image.At(slot); p.State.Leader == broker || q.stopsLeading(broker, p) {
			return false
		}
		q.onlyFollowed.Add(slot)
	}
	_, p := o.image.At(q.lastWaiting)
	return o.waitsForOther(broker, q, p)
}
