package outbox

import (
	"fmt"

	"baton/cluster"
	"baton/controller/api"

	"github.com/twmb/franz-go/pkg/kerr"
)

// responseReader works out what a broker has confirmed with a response, and passes that on to its queue, the leaders and the orphaned logs.
type responseReader struct {
	*env
	*decisions
	carryOver *carryOver
	leaders   *Leaders
}

// Answered processes a broker's response to the request in flight, and returns what follows from it for the areas. Any other response, such
// as one from an earlier connection, is ignored, because its request has been queued again.
func (o *Outbox) Answered(e Response) []Fact {
	q := o.byBroker[e.Broker]
	if q == nil || q.inFlight == nil || q.conn != e.Conn || q.inFlight.seq != e.Seq {
		return o.takeFacts()
	}
	q.timeResponse()
	if e.Code != 0 {
		q.requestRejected(e)
	} else {
		o.responses.requestAccepted(e, q)
	}
	return o.takeFacts()
}

// timeResponse notes when the broker has answered the request in flight, and how long it has needed.
func (q *brokerQueue) timeResponse() {
	took := q.now - q.inFlight.sentAt
	q.answeredAt, q.slowUntil = q.now, max(q.slowUntil, q.now+2*took)
	q.noteLateness(took)
	if q.inFlight.kind == api.LeaderAndISR {
		q.restartTimeLimits()
	}
}

// requestAccepted ends the request in flight. What the broker has not confirmed of it is pending again afterwards. hangs is cleared only
// after removalsReplied, which repeats the removals of a broker that has hung.
func (rr *responseReader) requestAccepted(e Response, q *brokerQueue) {
	out := q.inFlight
	q.inFlight, q.lastAnswered, q.repeats = nil, out.seq, false
	switch out.kind {
	case api.UpdateMetadata:
		q.liveGeneration, q.liveBrokers, q.failures = out.liveGeneration, out.liveBrokers, 0
		q.inMetadata.AddAll(&out.items)
		q.knowsAll = q.knowsAll || out.allMetadata || !rr.hasMetadata(q)
		if out.deletions.Len() > 0 {
			rr.report(DeletionsConfirmed{topicsOf(out.named)})
		}
	case api.StopReplica:
		q.stopReplicaAccepted()
		rr.removalsReplied(e, q, out)
		q.stopReplicaReplied(e, out)
		q.hangs = false
	case api.LeaderAndISR:
		q.hangs = false
		if out.opensLogs {
			q.logsOpened(e, out)
			return
		}
		rr.leaderAndISRReplied(e, q, out)
	}
}

// requestRejected ends the request in flight, and queues all of it again. If one partition may be the cause, the request is halved
// (rejected.go). Otherwise the broker gets a pause.
func (q *brokerQueue) requestRejected(e Response) {
	kind := q.inFlight.kind
	switch {
	case concernsRequest(e.Code):
	case kind == api.LeaderAndISR:
		q.leaderAndISRRejected(e)
		return
	case kind == api.StopReplica:
		q.stopReplicaRejected(e)
		return
	}
	q.requeue()
	q.backOff()
	if e.Code == kerr.StaleBrokerEpoch.Code || e.Code == kerr.StaleControllerEpoch.Code {
		q.report(StaleEpoch{OfController: e.Code == kerr.StaleControllerEpoch.Code})
	}
	q.report(Problem{Broker: e.Broker, Text: fmt.Sprintf("broker %d rejected %v: %v", e.Broker, kind, kerr.ErrorForCode(e.Code))})
}

// backOff pauses all requests to a broker after it has rejected one as a whole.
func (q *brokerQueue) backOff() {
	q.failures++
	q.retryAt = q.now + q.retryPause(q.failures)
}

// stopReplicaReplied queues the replicas again that the broker did not stop. They would fetch, and join the ISR that the broker has to
// leave. This does not happen to replicas in a failed log directory.
//
// Brokers 2.6 to 3.4.0 reject the leader epoch that they have (KAFKA-13972), which is the current one for a replaced leader and for a
// follower outside of the ISR. They are asked again without an epoch, as older brokers always are. That is safe, because the broker is
// shutting down and keeps its logs.
func (q *brokerQueue) stopReplicaReplied(e Response, out *outstanding) {
	q.failures = 0
	failed, hadEpochs := out.items.Clone(), !q.stopsWithoutEpoch
	for _, a := range e.Partitions {
		p := q.image.Partition(a.ID)
		switch {
		case p == nil || !failed.Has(p.Slot()):
		case a.Code == kerr.FencedLeaderEpoch.Code && hadEpochs:
			q.stopsWithoutEpoch = true
			q.stopReplica.Add(p.Slot())
			failed.Remove(p.Slot())
		case a.Code == 0, a.Code == kerr.StaleControllerEpoch.Code, a.Code == kerr.KafkaStorageError.Code:
			failed.Remove(p.Slot())
		}
	}
	q.stopReplica.AddAll(&failed)
	if failed.Len() > 0 {
		q.retryStopAt = q.now + 4*q.settings.RetryAfter
		q.report(Problem{Broker: e.Broker, Text: fmt.Sprintf("broker %d did not stop %d of %d replicas", e.Broker, failed.Len(),
			out.items.Len())})
	}
}

// leaderAndISRReplied processes the error code of each partition. STALE_CONTROLLER_EPOCH means that the broker already has this leader
// epoch. KAFKA_STORAGE_ERROR means that the replica is in a failed log directory. After any other error the partition is sent again.
func (rr *responseReader) leaderAndISRReplied(e Response, q *brokerQueue, out *outstanding) {
	q.leaderAndISRAccepted(e, out)
	q.justRegistered = false
	// A partition that was queued again meanwhile keeps its urgency.
	current := out.items.Clone()
	current.RemoveAll(&q.leaderAndISR)
	q.changed.RemoveAll(&current)
	q.elected.RemoveAll(&current)
	accepted, codes := rr.splitByCode(e, out)
	if accepted.Intersects(&out.isNew) {
		q.createdLogAt = rr.now
	}
	q.opened.AddAll(&accepted)
	rr.stoppedLeading(q, out, &accepted, codes)
	if out.withoutLeader.Len() > 0 { // the broker has not stored these states, so the rest must not take them for confirmed
		q.logsOpened(e, out)
		q.removeOpenedOnly(out, &accepted, codes)
	}
	q.maybeStored.RemoveAll(&accepted)
	q.alreadyStored.RemoveAll(&accepted)
	q.ignored.RemoveAll(&accepted)
	if len(q.delayed) > 0 {
		for slot := range accepted.All() {
			delete(q.delayed, rr.image.ID(slot))
		}
	}
	q.failures = 0
	if accepted.Len() < out.items.Len() {
		rest := out.items.Clone()
		rest.RemoveAll(&accepted)
		rr.partitionErrors(q, out, rest.List(), codes)
	}
}

// splitByCode returns the partitions of a LeaderAndIsr that need nothing more, and the codes of the others, as far as the response has
// them. A partition with a failed log directory is in codes even without an error, because its replica may be online again. accepted may
// share its memory with out.items.
func (rr *responseReader) splitByCode(e Response, out *outstanding) (accepted cluster.Slots, codes map[int32]int16) {
	codes = map[int32]int16{}
	for _, a := range e.Partitions {
		p := rr.image.Partition(a.ID)
		switch {
		case p == nil || !out.items.Has(p.Slot()): // the partition was deleted meanwhile
		case a.Code == 0 && len(p.FailedDirBrokers()) == 0:
			accepted.Add(p.Slot())
		default:
			codes[p.Slot()] = a.Code
		}
	}
	if e.Whole {
		accepted = rr.withoutErrors(out, codes)
	}
	return accepted, codes
}

// partitionErrors processes the partitions of a LeaderAndIsr that a broker has not simply accepted. It reports them as PartitionErrors, and
// queues those again that may succeed later. STALE_CONTROLLER_EPOCH only says that the broker has the leader epoch already. In the first
// request with that epoch, it proves that ZooKeeper has lost a state (EpochKnown).
func (rr *responseReader) partitionErrors(q *brokerQueue, out *outstanding, slots []int32, codes map[int32]int16) {
	f := PartitionErrors{Broker: q.id, Sent: out.items.Len()}
	rr.image.SortByName(slots)
	for _, slot := range slots {
		id := rr.image.ID(slot)
		code, answered := codes[slot]
		e := PartitionError{ID: id, Code: code, Missing: !answered, slot: slot, isNew: out.isNew.Has(slot), failures: q.delayed[id].failures}
		delete(q.delayed, id)
		if answered {
			q.reportIfStored(slot, code)
		}
		if answered && (code == 0 || code == kerr.StaleControllerEpoch.Code) && !out.withoutLeader.Has(slot) {
			q.opened.Add(slot)
		}
		switch {
		case code == kerr.StaleControllerEpoch.Code:
			if _, p := rr.image.At(slot); p.State.ControllerEpoch == rr.controllerEpoch {
				q.ignored.Add(slot)
			}
			if out.first.Has(slot) {
				rr.report(EpochKnown{Broker: q.id, ID: id, Late: q.unsent.Has(slot) || rr.unwritten.Has(slot)})
			}
			continue
		case code == kerr.KafkaStorageError.Code:
			q.hasFailedDir = true
			q.stopFailedReplica(slot)
		case code == kerr.InconsistentTopicID.Code && rr.carryOver.MayHaveOrphan(q.id, id):
			// The log is deleted, and the partition is sent again. If that has not helped before, there is a pause.
			if q.delayed[id] = (wait{until: rr.now, failures: 1}); e.failures > 0 {
				q.retry(e)
			}
		case !answered || code != 0 && code != kerr.InconsistentTopicID.Code:
			q.retry(e)
		}
		f.Errors = append(f.Errors, e)
	}
	rr.report(f)
}

// Retry queues a partition of the last response of a broker again, with a pause that grows with each failure.
func (qs *queues) Retry(broker int32, e PartitionError) { qs.byBroker[broker].retry(e) }

func (q *brokerQueue) retry(e PartitionError) {
	q.addLeaderAndISR(e.slot, e.isNew)
	q.delayed[e.ID] = wait{until: q.now + q.retryPause(e.failures+1), failures: e.failures + 1}
}

// withoutErrors returns the partitions without an error in a response that names only those with errors. If a partition's log directory had
// failed, it is online again. These partitions are added to codes.
func (rr *responseReader) withoutErrors(out *outstanding, codes map[int32]int16) cluster.Slots {
	if len(codes) == 0 && !out.items.Intersects(rr.image.FailedDirs()) {
		return out.items
	}
	accepted := out.items.Clone()
	for slot := range codes {
		accepted.Remove(slot)
	}
	online := accepted.Clone()
	online.RetainAll(rr.image.FailedDirs())
	for slot := range online.All() {
		codes[slot] = 0
	}
	accepted.RemoveAll(&online)
	return accepted
}
