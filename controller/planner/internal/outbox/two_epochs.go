package outbox

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/partition"
)

// With one new leader epoch, a replaced leader that stays in the ISR races with its successor: it has to stop leading first, and it fetches
// as soon as it has stopped. If the successor is not ready, it waits for replica.fetch.backoff.ms, and writes with acks=all wait with it.
//
// If ZooKeeper has acknowledged two leader epochs of the successor before the replaced leader was sent either, there is no race:
//
//  1. The replaced leader is sent the earlier epoch, in which no broker ever leads. It stops leading, and its fetch is rejected.
//  2. When it has answered, the successor is sent the current epoch.
//  3. When the successor has answered, all followers are sent the current epoch. That ends the back-off.
//
// The time limits are those of replaced_leaders.go and leaders_first.go. Jobs, drains, the auto leader rebalance and
// elections of several portions write two epochs.

// keepEarlierEpoch keeps the state from, which a new leader epoch has replaced, so that the predecessors are sent it first. It has to name
// the same new leader, and no predecessor may have been sent it.
func (ls *Leaders) keepEarlierEpoch(p *cluster.Partition, from partition.State) {
	slot := p.Slot()
	wasSent := func(b int32) bool { return ls.queues.byBroker[b] == nil || !ls.queues.byBroker[b].unsent.Has(slot) }
	if from.Leader == p.State.Leader && ls.replaced.stayInSync.Has(slot) && !slices.ContainsFunc(ls.replaced.predecessors[slot], wasSent) {
		ls.replaced.stayInSync.Remove(slot)
		ls.replaced.earlier[slot] = from
	}
}

// earlierEpochAnswered ends the use of the earlier epoch. A replaced leader that has answered with an error is sent the current one.
func (ls *Leaders) earlierEpochAnswered(slot int32) {
	if ls.replaced.hasEarlierEpoch(slot) {
		delete(ls.replaced.earlier, slot)
		ls.replaced.stayInSync.Add(slot)
		ls.epochs.add(slot) // the successor has waited, so its followers wait from now on
	}
}

// stateToStopLeading returns the state with the earlier epoch if a broker is sent that instead of the current one, and otherwise nil.
func (ls *Leaders) stateToStopLeading(q *brokerQueue, p *cluster.Partition) *api.PartitionState {
	if earlier, ok := ls.replaced.earlier[p.Slot()]; ok && q.stopsLeading(p) && p.IsVisibleOn(q.id) {
		return &api.PartitionState{Number: p.Number, State: earlier, Assignment: p.VisibleAssignment()}
	}
	return nil
}
