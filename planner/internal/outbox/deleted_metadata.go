package outbox

import (
	"baton/cluster"
	"baton/isr"
	"baton/partition"
)

// metadataOfDeleted builds an UpdateMetadata request after which the broker removes partitions from its metadata: they have the leader -2, and otherwise
// their last state. It precedes all requests about a new topic of the same name.
func (o *Outbox) metadataOfDeleted(b *cluster.Broker, q *brokerQueue) Request {
	r := o.updateMetadata(b, q, nil)
	r.Body = 0
	q.inFlight.deletions = map[partition.ID]bool{}
	for _, id := range limited(o, sorted(q.deletions)) {
		delete(q.deletions, id)
		q.inFlight.deletions[id] = true
		topic, state := o.image.Topic(id.Topic), PartitionState{Number: id.Number, Assignment: &partition.Assignment{}}
		if p := o.image.Partition(id); p != nil {
			state.State.ControllerEpoch, state.State.ISR, state.Assignment = p.State.ControllerEpoch, p.State.ISR, p.VisibleAssignment()
		}
		state.State.Leader = isr.LeaderDuringDelete
		if topic == nil {
			topic = &cluster.Topic{Name: id.Topic}
		}
		r.add(topic, state)
	}
	return r
}

// DeletionDelivered reports whether all connected brokers have removed a topic's partitions from their metadata.
func (o *Outbox) DeletionDelivered(name string) bool {
	for _, q := range o.byBroker {
		if !q.up {
			continue
		}
		for id := range q.deletions {
			if id.Topic == name {
				return false
			}
		}
		if q.inFlight != nil {
			for id := range q.inFlight.deletions {
				if id.Topic == name {
					return false
				}
			}
		}
	}
	return true
}
