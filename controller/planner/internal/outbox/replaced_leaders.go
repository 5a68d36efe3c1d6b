package outbox

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A leader that was replaced goes on accepting records until it is sent the new leader epoch. Nobody copies them, and it truncates them
// afterwards, so with acks=1 records are lost that were acknowledged. So a leader that is online is sent that no later than its successor:
//
//   - If it has left the ISR, as at the end of a reassignment, it is sent its request first, and its successor once it has answered.
//   - If it is shutting down, its successor follows as soon as its own request is on the way. It stops leading at the start of that
//     request, and answers 100 ms later or more, which clients would have to wait.
//   - If it stays in the ISR, both are sent their requests in the same step. If it knew much earlier, its successor would reject its first
//     fetch, and writes with acks=all would wait for it; see leaders_first.go. It goes on leading until both connections are free. The race
//     that remains can be avoided with a second leader epoch; see two_epochs.go.
//
// This delays the new leader for a limited time: like a new leader for its followers, a replaced one counts for leaderDelay to twice that,
// and until the next tick, and longer while it gets on with its requests (silence.go). A broker that is not connected, or backs off after
// an error, does not count.

// noteLeader notes who leads a partition by a state that was read from ZooKeeper. Another controller has sent that to the broker. A broker
// that has restarted since leads nothing yet.
func (qs *queues) noteLeader(p *cluster.Partition) {
	if q := qs.byBroker[p.State.Leader]; q != nil && !qs.image.Restarted(p, p.State.Leader) {
		q.leads.Add(p.Slot())
	}
}

// NoteLeaders notes at a claim which partitions each registered broker leads, so that it is stopped in time if it is replaced. The brokers
// have to be registered in the outbox before.
func (qs *queues) NoteLeaders() {
	for _, b := range qs.image.Brokers() {
		if q := qs.byBroker[b.ID]; q != nil {
			for slot := range q.leaderAndISR.All() {
				if _, p := qs.image.At(slot); p.State.Leader == b.ID {
					qs.noteLeader(p)
				}
			}
		}
	}
}

// replacedLeaders returns the connected brokers that may still lead a partition although another replica should.
func (ls *Leaders) replacedLeaders(p *cluster.Partition) iter.Seq2[int32, *brokerQueue] {
	return func(yield func(int32, *brokerQueue) bool) {
		for _, b := range ls.replaced.predecessors[p.Slot()] {
			q := ls.queues.byBroker[b]
			if q == nil || !q.stopsLeading(p) || !q.up || ls.now < q.retryAt || ls.image.Suspected(b) || slices.Contains(p.FailedDirBrokers(), b) {
				continue
			}
			if !yield(b, q) {
				return
			}
		}
	}
}

// leaderReplaced queues a new leader epoch for the broker that led a partition before, and for earlier leaders that do not know yet that
// they were replaced. They may not be replicas any more. A replaced leader accepts records until it is told, so the new one waits for it.
func (ls *Leaders) leaderReplaced(p *cluster.Partition, from int32) {
	before := ls.replaced.predecessors[p.Slot()]
	if t, _ := ls.image.At(p.Slot()); from == p.State.Leader && len(before) == 0 || t.Deleting {
		return
	}
	if q := ls.queues.byBroker[from]; q != nil && !slices.Contains(before, from) { // a broker that is offline needs no list
		before = append(before, from)
	}
	ls.keepPredecessors(p, before)
	for _, b := range ls.replaced.predecessors[p.Slot()] {
		ls.replaced.waiting.add(p.Slot())
		ls.queues.byBroker[b].addLeaderAndISR(p.Slot(), false)
		if p.State.ISR.Has(b) {
			ls.replaced.stayInSync.Add(p.Slot())
		}
	}
}

// keepPredecessors ends the waits of a partition, and keeps as its predecessors the given brokers that may still lead it. One that has no
// connection now may have one again at the next election.
func (ls *Leaders) keepPredecessors(p *cluster.Partition, brokers []int32) {
	ls.replaced.forget(p.Slot())
	brokers = slices.DeleteFunc(brokers, func(b int32) bool {
		q := ls.queues.byBroker[b]
		return q == nil || b == p.State.Leader || !q.leads.Has(p.Slot())
	})
	if len(brokers) > 0 {
		ls.replaced.predecessors[p.Slot()] = brokers
	}
}

// stopsLeading reports whether a broker still has to be sent that it does not lead a partition any more.
func (q *brokerQueue) stopsLeading(p *cluster.Partition) bool {
	return q.leads.Has(p.Slot()) && p.State.Leader != q.id && p.State.Leader != isr.NoLeader
}

// awaitsPredecessor reports whether a new leader has to wait until its predecessor was sent the new state.
func (ls *Leaders) awaitsPredecessor(p *cluster.Partition) bool {
	if ls.replaced.hasEarlierEpoch(p.Slot()) {
		return ls.replaced.delays(p.Slot()) && ls.predecessorMayLead(p)
	}
	if !ls.replaced.delays(p.Slot()) || ls.together.Has(p.Slot()) {
		return false
	}
	for _, q := range ls.replacedLeaders(p) {
		if q.delaysSuccessor(p) {
			return true
		}
	}
	return false
}

// delaysSuccessor reports whether a replaced leader still has to be sent the new state, or has to answer it first.
func (q *brokerQueue) delaysSuccessor(p *cluster.Partition) bool {
	return !p.State.ISR.Has(q.id) && !q.image.ShuttingDown(q.id) || q.inFlight == nil || !q.inFlight.stops.Has(p.Slot())
}

// awaitsBusyPredecessor is asked at the time limit, and reports whether a new leader goes on waiting because its predecessor works through
// its requests. The predecessor then waits no longer for it, because two busy connections may never be free at the same time.
func (ls *Leaders) awaitsBusyPredecessor(slot int32) bool {
	if ls.isHeldBack(slot) {
		return true
	}
	_, p := ls.image.At(slot)
	for b := range ls.replacedLeaders(p) { // one that has stopped leading is a follower, and waits for the new leader itself
		if ls.queues.isBusyBefore(b, slot) {
			ls.replaced.stayInSync.Remove(slot)
			return true
		}
	}
	return false
}

// staysUntilReplaced reports whether a replaced leader goes on leading until its successor can be sent a request in the same step.
func (ls *Leaders) staysUntilReplaced(broker int32, p *cluster.Partition) bool {
	if ls.replaced.hasEarlierEpoch(p.Slot()) {
		return false
	}
	q := ls.queues.byBroker[p.State.Leader]
	return ls.replaced.delays(p.Slot()) && ls.replaced.stayInSync.Has(p.Slot()) && !ls.together.Has(p.Slot()) && p.State.ISR.Has(broker) &&
		q != nil && q.up && ls.now >= q.retryAt && q.leaderAndISR.Has(p.Slot())
}

// sendReplaced sends LeaderAndIsr to the replaced leaders that stay in the ISR and to their successors in one step, if the connections of
// both are free. A partition is sent to all of these brokers or to none. It has to run before any other request of the step takes a
// connection.
func (sc *scheduler) sendReplaced() {
	if sc.leaders.replaced.stayInSync.Len() == 0 {
		return
	}
	free := map[int32]bool{}
	for _, b := range sc.image.Brokers() { // in order, because the question may build a body that other brokers then share
		if q := sc.queues.byBroker[b.ID]; q != nil && sc.takesLeaderAndISR(q) {
			free[b.ID] = true
		}
	}
	if len(free) < 2 {
		return
	}
	due, leads := map[int32][]int32{}, map[int32]int{}
	for slot := range sc.leaders.replaced.stayInSync.AllExcept(sc.undecided) {
		t, p := sc.image.At(slot)
		brokers, waits := []int32{p.State.Leader}, false
		for b, q := range sc.leaders.replacedLeaders(p) {
			if p.State.ISR.Has(b) {
				brokers = append(brokers, b)
			} else if q.delaysSuccessor(p) {
				waits = true // an earlier leader, which has left the ISR, goes first
			}
		}
		if waits || len(brokers) == 1 || slices.ContainsFunc(brokers, func(b int32) bool {
			q := sc.queues.byBroker[b]
			return !free[b] || len(due[b]) == q.partitionLimit() || !sc.selector.canSend(q, t, p)
		}) {
			continue
		}
		sc.leaders.sendTogether(slot)
		for _, b := range brokers {
			due[b] = append(due[b], slot)
		}
		leads[p.State.Leader]++
	}
	order := slices.Sorted(maps.Keys(due))
	slices.SortStableFunc(order, func(a, b int32) int { return cmp.Compare(leads[a], leads[b]) }) // those that only stop leading first
	for _, b := range order {
		q, slots := sc.queues.byBroker[b], due[b]
		if all, unknownLeader, _ := sc.selector.sendableLeaderAndISR(q); !unknownLeader && containsAll(all, slots) {
			slots = all // one request is enough for what else there is to send
		}
		sc.image.SortByName(slots)
		sc.requests = append(sc.requests, sc.builder.leaderAndISR(q, slots))
	}
}

// takesLeaderAndISR reports whether a broker can be sent a LeaderAndIsr now, and nothing else has to be sent before.
func (sc *scheduler) takesLeaderAndISR(q *brokerQueue) bool {
	if !q.up || q.inFlight != nil || sc.now < q.retryAt || q.justRegistered || q.liveGeneration == 0 || sc.delaysRequest(q) {
		return false
	}
	return sc.isLeaderAndISRNext(q)
}

func containsAll(all, some []int32) bool {
	var in cluster.Slots
	for _, slot := range all {
		in.Add(slot)
	}
	return !slices.ContainsFunc(some, func(slot int32) bool { return !in.Has(slot) })
}

// stoppedLeading notes what a broker has stopped leading. It does not lead either what it has a newer leader epoch for, or what is in a
// failed log directory. If its log has another topic id and has to be deleted, only that deletion can end the leadership.
func (rr *responseReader) stoppedLeading(q *brokerQueue, out *outstanding, accepted *cluster.Slots, codes map[int32]int16) {
	for slot := range out.stops.All() {
		rr.leaders.earlierEpochAnswered(slot)
		_, p := rr.image.At(slot)
		code, answered := codes[slot]
		stopped := answered && (code == 0 || code == kerr.StaleControllerEpoch.Code || code == kerr.KafkaStorageError.Code ||
			code == kerr.InconsistentTopicID.Code && rr.carryOver.MayHaveOrphan(q.id, rr.image.ID(slot)))
		if !accepted.Has(slot) && !stopped && p.IsVisibleOn(q.id) {
			continue
		}
		q.leads.Remove(slot)
		rr.leaders.predecessorStopped(p)
		if rr.image.ShuttingDown(q.id) && p.IsVisibleOn(q.id) && p.State.Leader != q.id {
			q.stopReplica.Add(slot) // it follows now, and would go on asking to join the ISR
		}
	}
}

// predecessorStopped ends the waits of a partition if no other connected broker may still lead it.
func (ls *Leaders) predecessorStopped(p *cluster.Partition) {
	if !ls.predecessorMayLead(p) {
		ls.keepPredecessors(p, ls.replaced.predecessors[p.Slot()])
	}
}

// predecessorMayLead reports whether a connected broker may still lead a partition although it was replaced.
func (ls *Leaders) predecessorMayLead(p *cluster.Partition) bool {
	for range ls.replacedLeaders(p) {
		return true
	}
	return false
}

// stateForRemoved returns the state for a replaced leader that is not a replica any more. A broker ignores partitions whose replicas do not
// include it, and would go on leading until it has deleted its replica.
func stateForRemoved(broker int32, p *cluster.Partition) *api.PartitionState {
	return &api.PartitionState{Number: p.Number, State: p.State,
		Assignment: &partition.Assignment{Replicas: append(slices.Clone(p.VisibleAssignment().Replicas), broker)}}
}
