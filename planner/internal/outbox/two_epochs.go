package outbox

import (
	"slices"

	"baton/cluster"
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

// keepEarlierEpoch keeps the state that a new leader epoch has replaced, if it can serve as that earlier epoch.
func (o *Outbox) keepEarlierEpoch(p *cluster.Partition, from partition.State) {
	slot := p.Slot()
	wasSent := func(b int32) bool { return o.byBroker[b] == nil || !o.byBroker[b].unsent.Has(slot) }
	if from.Leader == p.State.Leader && o.stayInSync.Has(slot) && !slices.ContainsFunc(o.predecessors[slot], wasSent) {
		o.stayInSync.Remove(slot)
		o.earlier[slot] = from
	}
}

func (o *Outbox) hasEarlierEpoch(slot int32) bool {
	_, ok := o.earlier[slot]
	return ok
}

// earlierEpochAnswered ends the use of the earlier epoch. A replaced leader that has answered with an error is sent the current one.
func (o *Outbox) earlierEpochAnswered(slot int32) {
	if o.hasEarlierEpoch(slot) {
		delete(o.earlier, slot)
		o.stayInSync.Add(slot)
		o.epochs.add(slot) // the successor has waited, so its followers wait from now on
	}
}

// stateToStopLeading returns the state with the earlier epoch if a broker is sent that instead of the current one, and otherwise nil.
func (o *Outbox) stateToStopLeading(broker int32, q *brokerQueue, p *cluster.Partition) *PartitionState {
	if earlier, ok := o.earlier[p.Slot()]; ok && q.stopsLeading(broker, p) && p.IsVisibleOn(broker) {
		return &PartitionState{Number: p.Number, State: earlier, Assignment: p.VisibleAssignment()}
	}
	return nil
}
