package outbox

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// metadataOfDeleted builds an UpdateMetadata request after which the broker removes partitions from its metadata: they have the leader -2,
// and otherwise their last state. It precedes all requests about a new topic of the same name.
func (bu *builder) metadataOfDeleted(q *brokerQueue) api.Request {
	body := bu.deletionBodies.builtFor(&q.deletions, allPending)
	if body == nil {
		body = bu.buildDeletions(&q.deletions)
	}
	r := bu.metadataRequest(q, body)
	q.takeTurn(deletionsTurn)
	q.deletions.RemoveAll(&body.sent)
	q.inFlight.deletions = body.sent.Clone()
	return r
}

// buildDeletions collects the first of some deleted partitions, and keeps them for other brokers.
func (bu *builder) buildDeletions(pending *cluster.Slots) *metadataBody {
	body := &metadataBody{pending: pending.Clone(), kind: allPending}
	var r api.Request
	for n, id := range bu.queues.deleted.byName(pending) {
		topic, state := bu.image.Topic(id.Topic), api.PartitionState{Number: id.Number, Assignment: &partition.Assignment{}}
		if p := bu.image.Partition(id); p != nil {
			state.State.ControllerEpoch, state.State.ISR, state.Assignment = p.State.ControllerEpoch, p.State.ISR, p.VisibleAssignment()
		}
		state.State.Leader = isr.LeaderDuringDelete
		if topic == nil {
			topic = &cluster.Topic{Name: id.Topic}
		}
		addPartition(&r, topic, state)
		if body.sent.Add(n); body.sent.Len() == bu.maxPartitions() {
			break
		}
	}
	body.topics = r.Topics
	bu.deletionBodies.keep(body)
	return body
}

// freeDeleted frees the numbers that no broker needs any more.
func (qs *queues) freeDeleted() {
	var needed cluster.Slots
	for _, q := range qs.byBroker {
		if needed.AddAll(&q.deletions); q.inFlight != nil {
			needed.AddAll(&q.inFlight.deletions)
		}
	}
	qs.deleted.retain(&needed)
}

// deletesReusedName reports whether a broker has to be sent the deletion of a topic whose name a new topic has. No request may overtake
// such a deletion, which would then remove the new topic from the broker's metadata.
func (q *brokerQueue) deletesReusedName() bool {
	last := ""
	for n := range q.deletions.All() {
		if name := q.deleted.ids[n].Topic; name != last {
			if t := q.image.Topic(name); t != nil && !t.Deleting {
				return true
			}
			last = name
		}
	}
	return false
}

func topicsOf(named []api.TopicStates) []string {
	names := make([]string, len(named))
	for i := range named {
		names[i] = named[i].Name
	}
	return names
}

// DeletionDelivered reports whether all connected brokers have removed a topic's partitions from their metadata. Only the topic's own
// partitions are looked up, because thousands of topics may be deleted at once.
func (qs *queues) DeletionDelivered(t *cluster.Topic) bool {
	for i := len(t.Partitions) - 1; i >= 0; i-- { // the last one is sent last
		n, known := qs.deleted.numbers[partition.ID{Topic: t.Name, Number: t.Partitions[i].Number}]
		if !known {
			continue
		}
		for _, q := range qs.byBroker {
			if q.up && q.lacksDeletion(n) {
				return false
			}
		}
	}
	return true
}

// lacksDeletion reports whether the broker has yet to confirm the deletion with a number.
func (q *brokerQueue) lacksDeletion(n int32) bool {
	return q.deletions.Has(n) || q.inFlight != nil && q.inFlight.deletions.Has(n)
}
