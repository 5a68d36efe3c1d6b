package outbox

import (
	"baton/cluster"
	"baton/isr"
	"baton/partition"
)

// metadataOfDeleted builds an UpdateMetadata request after which the broker removes partitions from its metadata: they have the leader -2,
// and otherwise their last state. It precedes all requests about a new topic of the same name.
func (o *Outbox) metadataOfDeleted(b *cluster.Broker, q *brokerQueue) Request {
	r := o.updateMetadata(b, q, nil)
	r.Body = 0
	q.takeTurn(deletionsTurn)
	q.inFlight.deletions = map[partition.ID]bool{}
	for _, id := range q.deletions.first(o.maxPartitions()) {
		q.deletions.remove(id)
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
	q.inFlight.named = r.Topics
	return r
}

// deletesReusedName reports whether a broker has to be sent the deletion of a topic whose name a new topic has. No request may overtake
// such a deletion, which would then remove the new topic from the broker's metadata.
func (o *Outbox) deletesReusedName(q *brokerQueue) bool {
	for id := range q.deletions.values {
		if t := o.image.Topic(id.Topic); t != nil && !t.Deleting {
			return true
		}
	}
	return false
}

func topicsOf(named []TopicStates) []string {
	names := make([]string, len(named))
	for i := range named {
		names[i] = named[i].Name
	}
	return names
}

// DeletionDelivered reports whether all connected brokers have removed a topic's partitions from their metadata. Only the topic's own
// partitions are looked up, because thousands of topics may be deleted at once.
func (o *Outbox) DeletionDelivered(t *cluster.Topic) bool {
	for _, q := range o.byBroker {
		var sent map[partition.ID]bool
		if q.inFlight != nil {
			sent = q.inFlight.deletions
		}
		if !q.up || q.deletions.len()+len(sent) == 0 {
			continue
		}
		for i := len(t.Partitions) - 1; i >= 0; i-- { // the last one is sent last
			id := partition.ID{Topic: t.Name, Number: t.Partitions[i].Number}
			if q.deletions.has(id) || sent[id] {
				return false
			}
		}
	}
	return true
}
