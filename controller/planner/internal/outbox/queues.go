package outbox

import (
	"baton/cluster"
	"baton/internal/clock"
	"baton/partition"
)

// queues has the queue of each registered broker, and answers what the brokers have confirmed.
type queues struct {
	*env
	byBroker      map[int32]*brokerQueue // the image has each broker with the same broker epoch
	registrations int                    // counts the registrations of all brokers
	deleted       deletedPartitions
	nextStuck     clock.Millis // when to check next for followers that may not fetch
}

// add gives a broker that has registered an empty queue.
func (qs *queues) add(b cluster.Broker) *brokerQueue {
	qs.registrations++
	q := &brokerQueue{
		env: qs.env, deleted: &qs.deleted, id: b.ID, epoch: b.Epoch, registration: qs.registrations, withheldReplicas: map[int32]clock.Millis{},
		pacing: pacing{delayed: map[partition.ID]wait{}}, lostRequests: lostRequests{lateLeaderAndISR: map[partition.ID]clock.Millis{}},
	}
	qs.byBroker[b.ID] = q
	return q
}

func (qs *queues) remove(broker int32) { delete(qs.byBroker, broker) }

// addMetadata queues the states of some partitions for all brokers, and has their parked entries looked at again.
func (qs *queues) addMetadata(slots *cluster.Slots) {
	for _, q := range qs.byBroker {
		q.metadata.AddAll(slots)
		q.parked.RemoveAll(slots)
		q.parkedLogs.RemoveAll(slots)
	}
}

// addDeletion has all registered brokers remove a partition from their metadata.
func (qs *queues) addDeletion(id partition.ID) {
	n := qs.deleted.number(id)
	for _, q := range qs.byBroker {
		q.deletions.Add(n)
	}
}

// needNoStates reports whether no broker has a request in flight, or has to be sent a state.
func (qs *queues) needNoStates() bool {
	for _, q := range qs.byBroker {
		if q.inFlight != nil || q.leaderAndISR.Len()+q.metadata.Len() > 0 {
			return false
		}
	}
	return true
}

// anyBacklog reports whether a broker that answers still has to be sent many new leader epochs.
func (qs *queues) anyBacklog() bool {
	for id, q := range qs.byBroker {
		if min(q.changed.Len(), q.leaderAndISR.Len()-q.parked.Len()) > manyPartitions && qs.Answers(id) {
			return true
		}
	}
	return false
}

// unpark has the next requests look again at the partitions that could not be sent.
func (qs *queues) unpark() {
	for _, q := range qs.byBroker {
		q.parked.Clear()
		q.parkedLogs.Clear()
	}
}

// AwaitList delays all but the first UpdateMetadata of a broker until a time, because it is listing its logs. 0 ends that.
func (qs *queues) AwaitList(broker int32, until clock.Millis) {
	if q := qs.byBroker[broker]; q != nil {
		q.listsUntil = until
	}
}
