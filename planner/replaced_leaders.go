package planner

import (
	"cmp"
	"iter"
	"slices"

	"baton/cluster"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A leader that was replaced goes on accepting records until it is sent the new leader epoch. Nobody copies them, and it truncates them afterwards, so
// with acks=1 records are lost that were acknowledged. So a leader that is online is told no later than its successor:
//
//   - If it has left the ISR, as at the end of a reassignment, it is told first, and its successor once it has answered.
//   - If it is shutting down, its successor is told as soon as its own request is on the way. It stops leading at the start of that request, and
//     answers 100 ms later or more, which clients would have to wait.
//   - If it stays in the ISR, both are sent their requests in the same step. If it were told much earlier, its successor would reject its first fetch,
//     and writes with acks=all would wait for it; see leadersfirst.go. It goes on leading until both connections are free.
//
// This delays the new leader for a limited time: like a new leader for its followers, a replaced one counts for leaderDelay to twice that, and until
// the next tick. A broker that is not connected, or backs off after an error, does not count.

// noteLeader notes who leads a partition by a state that was read from ZooKeeper. Another controller has sent that to the broker. A broker that has
// restarted since leads nothing yet.
func (bu *brokerUpdates) noteLeader(p *cluster.Partition) {
	if l := bu.byBroker[p.State.Leader]; l != nil && !bu.m.image.Restarted(p, p.State.Leader) {
		l.leads.Add(p.Slot())
	}
}

// noteLeaders does this at a claim for all partitions.
func (bu *brokerUpdates) noteLeaders() {
	for _, b := range bu.m.image.Brokers() {
		if l := bu.byBroker[b.ID]; l != nil {
			for slot := range l.leaderAndISR.All() {
				if _, p := bu.m.image.At(slot); p.State.Leader == b.ID {
					bu.noteLeader(p)
				}
			}
		}
	}
}

// replacedLeaders returns the connected brokers that may still lead a partition although another replica should.
func (bu *brokerUpdates) replacedLeaders(p *cluster.Partition) iter.Seq2[int32, *pendingUpdates] {
	return func(yield func(int32, *pendingUpdates) bool) {
		for _, b := range bu.predecessors[p.Slot()] {
			l := bu.byBroker[b]
			if l == nil || !l.stopsLeading(b, p) || !l.up || bu.m.now < l.retryAt || bu.m.suspicions.has(b) || slices.Contains(p.FailedDirBrokers(), b) {
				continue
			}
			if !yield(b, l) {
				return
			}
		}
	}
}

// leaderReplaced queues a new leader epoch for the broker that led a partition before, and for earlier leaders that do not know yet that they were
// replaced. They may not be replicas any more.
func (bu *brokerUpdates) leaderReplaced(p *cluster.Partition, from int32) {
	before := bu.predecessors[p.Slot()]
	if t, _ := bu.m.image.At(p.Slot()); from == p.State.Leader && len(before) == 0 || t.Deleting {
		return
	}
	if !slices.Contains(before, from) {
		before = append(before, from)
	}
	bu.noneReplaced(p.Slot())
	before = slices.DeleteFunc(before, func(b int32) bool {
		l := bu.byBroker[b]
		return l == nil || b == p.State.Leader || !l.leads.Has(p.Slot())
	})
	if len(before) == 0 {
		return
	}
	bu.replaced.add(p.Slot())
	bu.predecessors[p.Slot()] = before
	for _, b := range before {
		bu.byBroker[b].addLeaderAndISR(p.Slot(), false)
		if p.State.ISR.Has(b) {
			bu.stayInSync.Add(p.Slot())
		}
	}
}

// noneReplaced notes that no broker leads a partition any more that another one should lead.
func (bu *brokerUpdates) noneReplaced(slot int32) {
	bu.replaced.remove(slot)
	bu.stayInSync.Remove(slot)
	delete(bu.predecessors, slot)
}

// stopsLeading reports whether a broker still has to be sent that it does not lead a partition any more.
func (l *pendingUpdates) stopsLeading(broker int32, p *cluster.Partition) bool {
	return l.leads.Has(p.Slot()) && p.State.Leader != broker && p.State.Leader != isr.NoLeader
}

// followsReplaced reports whether a new leader has to wait until its predecessor was told.
func (bu *brokerUpdates) followsReplaced(p *cluster.Partition) bool {
	if !bu.replaced.has(p.Slot()) || bu.together.Has(p.Slot()) {
		return false
	}
	for b, l := range bu.replacedLeaders(p) {
		if !p.State.ISR.Has(b) && !bu.m.image.ShuttingDown(b) || l.inFlight == nil || !l.inFlight.stops.Has(p.Slot()) {
			return true
		}
	}
	return false
}

// staysUntilReplaced reports whether a replaced leader goes on leading until its successor can be sent a request in the same step.
func (bu *brokerUpdates) staysUntilReplaced(broker int32, p *cluster.Partition) bool {
	l := bu.byBroker[p.State.Leader]
	return bu.replaced.has(p.Slot()) && !bu.together.Has(p.Slot()) && p.State.ISR.Has(broker) && l != nil && l.up && bu.m.now >= l.retryAt && l.leaderAndISR.Has(p.Slot())
}

// sendReplaced sends LeaderAndIsr to the replaced leaders that stay in the ISR and to their successors in one step, if the connections of both are free.
func (bu *brokerUpdates) sendReplaced() {
	bu.together.Clear()
	if bu.stayInSync.Len() == 0 {
		return
	}
	free := map[int32]bool{}
	for b, l := range bu.byBroker {
		if bu.takesLeaderAndISR(l) {
			free[b] = true
		}
	}
	if len(free) < 2 {
		return
	}
	due, leads := map[int32][]int32{}, map[int32]int{}
	for slot := range bu.stayInSync.AllExcept(bu.undecided) {
		t, p := bu.m.image.At(slot)
		brokers := []int32{p.State.Leader}
		for b := range bu.replacedLeaders(p) {
			if p.State.ISR.Has(b) {
				brokers = append(brokers, b)
			}
		}
		if len(brokers) == 1 || slices.ContainsFunc(brokers, func(b int32) bool {
			return !free[b] || len(due[b]) == bu.maxPartitionsFor(bu.byBroker[b]) || !bu.canSend(b, t, p)
		}) {
			continue
		}
		bu.together.Add(slot)
		for _, b := range brokers {
			due[b] = append(due[b], slot)
		}
		leads[p.State.Leader]++
	}
	order := sortedKeys(due)
	slices.SortStableFunc(order, func(a, b int32) int { return cmp.Compare(leads[a], leads[b]) }) // those that only stop leading first
	for _, b := range order {
		l, slots := bu.byBroker[b], due[b]
		if all, unknownLeader, _ := bu.sendableLeaderAndISR(b, l); !unknownLeader && containsAll(all, slots) {
			slots = all // one request is enough for what else there is to send
		}
		bu.m.image.SortByName(slots)
		bu.m.plan.Requests = append(bu.m.plan.Requests, bu.leaderAndISR(bu.m.image.Broker(b), l, slots))
	}
}

// takesLeaderAndISR reports whether a broker can be sent a LeaderAndIsr now, and nothing else has to be sent before.
func (bu *brokerUpdates) takesLeaderAndISR(l *pendingUpdates) bool {
	if !l.up || l.inFlight != nil || bu.m.now < l.retryAt || l.justRegistered || l.liveGeneration == 0 || len(l.deletions) > 0 || bu.delaysRequest(l) {
		return false
	}
	return l.metadataSince == 0 || bu.delaysMetadata(l) || bu.earlyMetadata(l) == nil
}

// canSend reports whether a partition's LeaderAndIsr is pending for a broker, and can be sent now.
func (bu *brokerUpdates) canSend(broker int32, t *cluster.Topic, p *cluster.Partition) bool {
	l := bu.byBroker[broker]
	if !l.leaderAndISR.Has(p.Slot()) || l.suspects.Has(p.Slot()) {
		return false
	}
	ready, unknownLeader := bu.isSendable(broker, l, t, p, false)
	return ready && !unknownLeader
}

func containsAll(all, some []int32) bool {
	var in cluster.Slots
	for _, slot := range all {
		in.Add(slot)
	}
	return !slices.ContainsFunc(some, func(slot int32) bool { return !in.Has(slot) })
}

// stoppedLeading notes what a broker has stopped leading. It does not lead either what it has a newer leader epoch for, or what is in a failed log
// directory.
func (bu *brokerUpdates) stoppedLeading(broker int32, l *pendingUpdates, out *outstanding, accepted *cluster.Slots, codes map[int32]int16) {
	for slot := range out.stops.All() {
		_, p := bu.m.image.At(slot)
		code, answered := codes[slot]
		if !accepted.Has(slot) && !(answered && (code == 0 || code == kerr.StaleControllerEpoch.Code || code == kerr.KafkaStorageError.Code)) && p.IsVisibleOn(broker) {
			continue
		}
		if l.leads.Remove(slot); !bu.mayHaveReplaced(p) {
			bu.noneReplaced(slot)
		}
		if bu.m.image.ShuttingDown(broker) && p.IsVisibleOn(broker) && p.State.Leader != broker {
			l.stopReplica.Add(slot) // it follows now, and would go on asking to join the ISR
		}
	}
}

func (bu *brokerUpdates) mayHaveReplaced(p *cluster.Partition) bool {
	for range bu.replacedLeaders(p) {
		return true
	}
	return false
}

// stateForRemoved returns the state for a replaced leader that is not a replica any more. A broker ignores partitions whose replicas do not include it,
// and would go on leading until it has deleted its replica.
func stateForRemoved(broker int32, p *cluster.Partition) *PartitionState {
	return &PartitionState{Number: p.Number, State: p.State, Assignment: &partition.Assignment{Replicas: append(slices.Clone(p.VisibleAssignment().Replicas), broker)}}
}
