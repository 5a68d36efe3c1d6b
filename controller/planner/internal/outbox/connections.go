package outbox

import (
	"maps"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/clock"
	"baton/partition"
)

// Connect notes that the connection to a registration of a broker accepts requests. It reports whether that is the current registration. A
// request that was in flight on an earlier connection is queued again, and the broker may still process it, so removals are delayed first.
func (qs *queues) Connect(broker int32, e epoch.Broker, conn uint64) bool {
	q := qs.byBroker[broker]
	if q == nil || q.epoch != e {
		return false
	}
	q.delayAfterLostRequest()
	q.requeue()
	q.up, q.conn, q.retryAt, q.failures = true, conn, 0, 0
	q.startTimeLimits()
	return true
}

// Disconnect notes that a connection was closed. A request without a response is sent again on the next one. The broker may still process
// it, even after later ones, so its metadata is sent once more after resendAfter, and removals wait as long. A large request may have
// caused the close, so the next ones are half as large. requeue comes last, because it ends the request in flight.
func (qs *queues) Disconnect(broker int32, conn uint64) {
	if q := qs.byBroker[broker]; q != nil && q.conn == conn {
		if q.inFlight != nil && q.inFlight.items.Len() > largeRequest {
			q.reducedLimit = q.inFlight.items.Len() / 2
		}
		if q.inFlight != nil && q.inFlight.kind == api.UpdateMetadata {
			q.resendAt, q.toResend = qs.now+resendAfter, qs.partitionIDs(q.inFlight)
			if q.inFlight.deletions.Len() > 0 {
				q.toResend = qs.deleted.list(&q.inFlight.deletions)
			}
		}
		q.delayAfterLostRequest()
		q.requeue()
		q.up = false
	}
}

// largeRequest is the number of partitions above which a request is large.
const largeRequest = 10_000

// partitionIDs returns the partitions of a request, without those deleted meanwhile.
func (qs *queues) partitionIDs(out *outstanding) []partition.ID {
	ids := make([]partition.ID, 0, out.items.Len())
	for slot := range out.items.All() {
		ids = append(ids, qs.image.ID(slot))
	}
	return ids
}

// resendOverwritten sends the partitions, and the live brokers, of an UpdateMetadata again that was lost with its connection. The broker
// may have processed it after newer ones.
func (qs *queues) resendOverwritten() {
	for _, q := range qs.byBroker {
		maps.DeleteFunc(q.lateLeaderAndISR, func(_ partition.ID, until clock.Millis) bool { return until <= qs.now })
		if q.toResend == nil || qs.now < q.resendAt {
			continue
		}
		for _, id := range q.toResend {
			if qs.isDeleted(id) {
				q.addDeletion(id)
			} else if p := qs.image.Partition(id); p.Known { // a new topic of that name may have no state yet
				q.metadata.Add(p.Slot())
			}
		}
		q.toResend, q.liveGeneration = nil, 0
	}
}
