package outbox

import (
	"slices"

	"baton/cluster"
	"baton/partition"
)

// StateRead notes that a partition's state was read from ZooKeeper. Another controller or its leader has written it, and has sent it to the
// leader. from is the leader before.
func (o *Outbox) StateRead(p *cluster.Partition, from int32) {
	o.queues.noteLeader(p)
	o.Leaders.leaderReplaced(p, from)
	o.Leaders.leaderHasISR(p.Slot())
}

// QueueISRChange queues an ISR that a leader has requested. No LeaderAndIsr is needed: the leader gets it in the response.
func (o *Outbox) QueueISRChange(p *cluster.Partition) {
	o.Leaders.leaderHasISR(p.Slot())
	o.QueueMetadata(p)
}

// QueueFirstState queues the state of a new partition. Kafka sends it only to the ISR, and to other replicas when they register. But then a
// broker that has registered during the write would never get it.
func (o *Outbox) QueueFirstState(p *cluster.Partition) {
	o.Leaders.leaderHasISR(p.Slot())
	o.Leaders.newEpoch(p.Slot())
	for _, b := range p.Assignment.Replicas {
		if !o.image.ShuttingDown(b) {
			o.QueueNewReplica(b, p.Slot())
		}
	}
	o.QueueMetadata(p)
}

// QueueDecision queues a new leader epoch that this controller has written. from is the state before. deleted are the brokers that have
// deleted their logs of the partition. The order matters: Leaders needs the unsent marks as they were before this epoch. The loop comes
// last, because it takes back what QueueLeadership has queued for a broker that shuts down.
func (o *Outbox) QueueDecision(id partition.ID, p *cluster.Partition, from partition.State, deleted []int32) {
	elected := o.Leaders.decided(p, from)
	o.QueueLeadership(id, p, deleted)
	for _, b := range p.VisibleAssignment().Replicas {
		if q := o.byBroker[b]; q != nil {
			q.epochWritten(p, from.Leader, elected)
		}
	}
}

// epochWritten marks a queued leader epoch as one that this controller has written. from is the leader before.
func (q *brokerQueue) epochWritten(p *cluster.Partition, from int32, elected bool) {
	q.unsent.Add(p.Slot())
	q.changed.Add(p.Slot())
	if elected {
		q.elected.Add(p.Slot())
	}
	// Followers on a broker that is shutting down are stopped instead: they would fetch, and join the ISR again.
	if q.image.ShuttingDown(q.id) && q.id != p.State.Leader && q.id != from && !q.stopsLeading(p) {
		q.dropLeaderAndISR(p.Slot())
		q.stopReplica.Add(p.Slot())
	}
}

// QueueLeadership queues a partition's leader epoch for all replicas, and its state for all brokers. deleted are the brokers that have
// deleted their logs of the partition, and are therefore sent it as new.
func (o *Outbox) QueueLeadership(id partition.ID, p *cluster.Partition, deleted []int32) {
	if len(o.byBroker) == 0 {
		return // the claim has just begun: brokers will be sent everything
	}
	if t, _ := o.image.At(p.Slot()); t.Deleting {
		return
	}
	o.Leaders.newEpoch(p.Slot())
	for _, b := range p.VisibleAssignment().Replicas {
		if q := o.byBroker[b]; q != nil {
			q.addLeaderAndISR(p.Slot(), isBeingAdded(b, p) || slices.Contains(deleted, b))
			q.endDelay(id)
		}
	}
	if p.Known {
		o.changedNow.Add(p.Slot())
	}
}

// isBeingAdded reports whether a reassignment adds a replica, so that it is sent as new. It has no log anywhere, even if the broker has a
// failed log directory (KAFKA-10314).
func isBeingAdded(broker int32, p *cluster.Partition) bool {
	return slices.Contains(p.Assignment.Adding, broker) && !p.State.ISR.Has(broker)
}

// QueueNewReplica queues a LeaderAndIsr for a broker that has no log of the partition.
func (qs *queues) QueueNewReplica(broker, slot int32) {
	if q := qs.byBroker[broker]; q != nil {
		q.addLeaderAndISR(slot, true)
	}
}

// MarkNew has a partition sent as new to a broker that has no log of it, but only if its LeaderAndIsr is queued already.
func (qs *queues) MarkNew(broker, slot int32) {
	if q := qs.byBroker[broker]; q != nil && q.leaderAndISR.Has(slot) {
		q.isNew.Add(slot)
	}
}

// QueueReplicasOf queues a LeaderAndIsr with all replicas of a registered broker.
func (qs *queues) QueueReplicasOf(broker int32) {
	for slot := range qs.image.HostedBy(broker).All() {
		if _, p := qs.image.At(slot); p.Known {
			qs.byBroker[broker].addLeaderAndISR(slot, false)
		}
	}
}

// QueueShutdown queues what a broker's controlled shutdown changes without a decision: its followers that are not in sync stop, so that
// they do not join the ISR again, and the metadata lists its replicas as offline. The other partitions follow their decisions.
func (o *Outbox) QueueShutdown(broker int32) {
	q := o.byBroker[broker]
	for slot := range o.image.HostedBy(broker).All() {
		_, p := o.image.At(slot)
		if !p.Known || p.State.ISR.Has(broker) && len(p.State.ISR) > 1 {
			continue
		}
		o.QueueMetadata(p)
		if q != nil && p.State.Leader != broker && len(p.VisibleAssignment().Replicas) > 1 {
			q.stopReplica.Add(slot)
		}
	}
}

// StopFollowers queues a StopReplica for a partition's followers on brokers that are shutting down, while its next state is being written;
// see stopsFirst.
func (qs *queues) StopFollowers(p *cluster.Partition) {
	for _, b := range p.State.ISR {
		if q := qs.byBroker[b]; q != nil && b != p.State.Leader && qs.image.ShuttingDown(b) {
			q.stopReplica.Add(p.Slot())
		}
	}
}

// QueueMetadata queues a partition's state for all brokers, if it has one.
func (o *Outbox) QueueMetadata(p *cluster.Partition) {
	if t, _ := o.image.At(p.Slot()); p.Known && !t.Deleting {
		o.changedNow.Add(p.Slot())
	}
}

// Flush adds what one event has changed to the pending updates of all brokers at once, because there may be hundreds of states.
func (o *Outbox) Flush() {
	if o.changedNow.Len() > 0 {
		o.queueForAll(&o.changedNow)
		o.changedNow.Clear()
	}
}

// QueueMetadataOf queues the states of a broker's partitions for all brokers. Their lists of offline replicas change when it goes offline,
// even if no state does.
func (o *Outbox) QueueMetadataOf(broker int32) {
	slots := o.image.HostedBy(broker).Clone()
	for slot := range slots.All() {
		if t, p := o.image.At(slot); !p.Known || t.Deleting {
			slots.Remove(slot)
		}
	}
	o.queueForAll(&slots)
}

// queueForAll queues the states of some partitions for all brokers. Shared bodies with their earlier states are dropped.
func (o *Outbox) queueForAll(slots *cluster.Slots) {
	o.builder.statesChanged(slots)
	o.queues.addMetadata(slots)
}
