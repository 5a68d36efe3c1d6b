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
func (o *Outbox) keepEarlierEpoch(p *cluster.Partition, from partition.State) {
	slot := p.Slot()
	wasSent := func(b int32) bool { return o.byBroker[b] == nil || !o.byBroker[b].unsent.Has(slot) }
	if from.Leader == p.State.Leader && o.replaced.stayInSync.Has(slot) && !slices.ContainsFunc(o.replaced.predecessors[slot], wasSent) {
		o.replaced.stayInSync.Remove(slot)
		o.replaced.earlier[slot] = from
	}
}

// earlierEpochAnswered ends the use of the earlier epoch. A replaced leader that has answered with an error is sent the current one.
func (o *Outbox) earlierEpochAnswered(slot int32) {
	if o.replaced.hasEarlierEpoch(slot) {
		delete(o.replaced.earlier, slot)
		o.replaced.stayInSync.Add(slot)
		o.epochs.add(slot) // the successor has waited, so its followers wait from now on
	}
}

// stateToStopLeading returns the state with the earlier epoch if a broker is sent that instead of the current one, and otherwise nil.
func (o *Outbox) stateToStopLeading(broker int32, q *brokerQueue, p *cluster.Partition) *api.PartitionState {
	if earlier, ok := o.replaced.earlier[p.Slot()]; ok && q.stopsLeading(broker, p) && p.IsVisibleOn(broker) {
		return &api.PartitionState{Number: p.Number, State: earlier, Assignment: p.VisibleAssignment()}
	}
	return nil
}
