package outbox

import (
	"fmt"
	"maps"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/backoff"
	"baton/internal/clock"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Connect notes that the connection to a registration of a broker accepts requests. It reports whether that is the current registration. A
// request that was in flight on an earlier connection is queued again, and the broker may still process it, so removals are delayed first.
func (o *Outbox) Connect(broker int32, e epoch.Broker, conn uint64) bool {
	q := o.byBroker[broker]
	if q == nil || q.epoch != e {
		return false
	}
	o.delayAfterLostRequest(q)
	q.requeue()
	q.up, q.conn, q.retryAt, q.failures = true, conn, 0, 0
	o.startTimeLimits(q)
	return true
}

// Disconnect notes that a connection was closed. A request without a response is sent again on the next one. The broker may still process
// it, even after later ones, so its metadata is sent once more after resendAfter, and removals wait as long. A large request may have
// caused the close, so the next ones are half as large. requeue comes last, because it ends the request in flight.
func (o *Outbox) Disconnect(broker int32, conn uint64) {
	if q := o.byBroker[broker]; q != nil && q.conn == conn {
		if q.inFlight != nil && q.inFlight.items.Len() > largeRequest {
			q.maxPartitions = q.inFlight.items.Len() / 2
		}
		if q.inFlight != nil && q.inFlight.kind == api.UpdateMetadata {
			q.resendAt, q.toResend = o.now+resendAfter, o.partitionIDs(q.inFlight)
			if q.inFlight.deletions.Len() > 0 {
				q.toResend = o.deleted.list(&q.inFlight.deletions)
			}
		}
		o.delayAfterLostRequest(q)
		q.requeue()
		q.up = false
	}
}

// largeRequest is the number of partitions above which a request is large.
const largeRequest = 10_000

// partitionIDs returns the partitions of a request, without those deleted meanwhile.
func (o *Outbox) partitionIDs(out *outstanding) []partition.ID {
	ids := make([]partition.ID, 0, out.items.Len())
	for slot := range out.items.All() {
		ids = append(ids, o.image.ID(slot))
	}
	return ids
}

// resendOverwritten sends the partitions, and the live brokers, of an UpdateMetadata again that was lost with its connection. The broker
// may have processed it after newer ones.
func (o *Outbox) resendOverwritten() {
	for _, q := range o.byBroker {
		maps.DeleteFunc(q.lateLeaderAndISR, func(_ partition.ID, until clock.Millis) bool { return until <= o.now })
		if q.toResend == nil || o.now < q.resendAt {
			continue
		}
		for _, id := range q.toResend {
			if t := o.image.Topic(id.Topic); t == nil || t.Deleting || t.Partition(id.Number) == nil {
				q.deletions.Add(o.deleted.number(id))
			} else if p := t.Partition(id.Number); p.Known { // a new topic of that name may have no state yet
				q.metadata.Add(p.Slot())
			}
		}
		q.toResend, q.liveGeneration = nil, 0
	}
}

// Answered processes a broker's response to the request in flight, and returns what follows from it for the areas. Any other response, such
// as one from an earlier connection, is ignored, because its request has been queued again.
func (o *Outbox) Answered(e Response) []Fact {
	q := o.byBroker[e.Broker]
	if q == nil || q.inFlight == nil || q.conn != e.Conn || q.inFlight.seq != e.Seq {
		return o.takeFacts()
	}
	q.answeredAt, q.slowUntil = o.now, max(q.slowUntil, o.now+2*(o.now-q.inFlight.sentAt))
	q.noteLateness(o.now - q.inFlight.sentAt)
	if q.inFlight.kind == api.LeaderAndISR {
		o.restartTimeLimits(q)
	}
	if e.Code != 0 {
		o.requestRejected(e, q)
	} else {
		o.requestAccepted(e, q)
	}
	return o.takeFacts()
}

// requestAccepted ends the request in flight. What the broker has not confirmed of it is pending again afterwards. hangs is cleared only
// after removalsReplied, which repeats the removals of a broker that has hung.
func (o *Outbox) requestAccepted(e Response, q *brokerQueue) {
	out := q.inFlight
	q.inFlight, q.lastAnswered, q.repeats = nil, out.seq, false
	switch out.kind {
	case api.UpdateMetadata:
		q.liveGeneration, q.liveBrokers, q.failures = out.liveGeneration, out.liveBrokers, 0
		q.inMetadata.AddAll(&out.items)
		q.knowsAll = q.knowsAll || out.allMetadata || !o.hasMetadata(q)
		if out.deletions.Len() > 0 {
			o.report(DeletionsConfirmed{topicsOf(out.named)})
		}
	case api.StopReplica:
		q.stopReplicaAccepted()
		o.removalsReplied(e, q, out)
		o.stopReplicaReplied(e, q, out)
		q.hangs = false
	case api.LeaderAndISR:
		q.hangs = false
		if out.opensLogs {
			o.logsOpened(e, q, out)
			return
		}
		o.leaderAndISRReplied(e, q, out)
	}
}

// requestRejected ends the request in flight, and queues all of it again. If one partition may be the cause, the request is halved
// (rejected.go). Otherwise the broker gets a pause.
func (o *Outbox) requestRejected(e Response, q *brokerQueue) {
	kind := q.inFlight.kind
	switch {
	case concernsRequest(e.Code):
	case kind == api.LeaderAndISR:
		o.leaderAndISRRejected(e, q)
		return
	case kind == api.StopReplica:
		o.stopReplicaRejected(e, q)
		return
	}
	q.requeue()
	o.backOff(q)
	if e.Code == kerr.StaleBrokerEpoch.Code || e.Code == kerr.StaleControllerEpoch.Code {
		o.report(StaleEpoch{OfController: e.Code == kerr.StaleControllerEpoch.Code})
	}
	o.report(Problem{Broker: e.Broker, Text: fmt.Sprintf("broker %d rejected %v: %v", e.Broker, kind, kerr.ErrorForCode(e.Code))})
}

// backOff pauses all requests to a broker after it has rejected one as a whole.
func (o *Outbox) backOff(q *brokerQueue) {
	q.failures++
	q.retryAt = o.now + o.retryPause(q.failures)
}

// retryPause returns the pause after a number of failures in a row. It doubles with each.
func (o *Outbox) retryPause(fails int) clock.Millis {
	return backoff.Doubling[clock.Millis]{First: o.settings.RetryAfter, Max: 32 * o.settings.RetryAfter}.Pause(fails - 1)
}

// stopReplicaReplied queues the replicas again that the broker did not stop. They would fetch, and join the ISR that the broker has to
// leave. This does not happen to replicas in a failed log directory.
//
// Brokers 2.6 to 3.4.0 reject the leader epoch that they have (KAFKA-13972), which is the current one for a replaced leader and for a
// follower outside of the ISR. They are asked again without an epoch, as older brokers always are. That is safe, because the broker is
// shutting down and keeps its logs.
func (o *Outbox) stopReplicaReplied(e Response, q *brokerQueue, out *outstanding) {
	q.failures = 0
	failed, hadEpochs := out.items.Clone(), !q.stopsWithoutEpoch
	for _, a := range e.Partitions {
		p := o.image.Partition(a.ID)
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
		q.retryStopAt = o.now + 4*o.settings.RetryAfter
		o.report(Problem{Broker: e.Broker, Text: fmt.Sprintf("broker %d did not stop %d of %d replicas", e.Broker, failed.Len(),
			out.items.Len())})
	}
}

// leaderAndISRReplied processes the error code of each partition. STALE_CONTROLLER_EPOCH means that the broker already has this leader
// epoch. KAFKA_STORAGE_ERROR means that the replica is in a failed log directory. After any other error the partition is sent again.
func (o *Outbox) leaderAndISRReplied(e Response, q *brokerQueue, out *outstanding) {
	o.leaderAndISRAccepted(e, q, out)
	q.justRegistered = false
	// A partition that was queued again meanwhile keeps its urgency.
	current := out.items.Clone()
	current.RemoveAll(&q.leaderAndISR)
	q.changed.RemoveAll(&current)
	q.elected.RemoveAll(&current)
	accepted, codes := o.splitByCode(e, out)
	if accepted.Intersects(&out.isNew) {
		q.createdLogAt = o.now
	}
	q.opened.AddAll(&accepted)
	o.stoppedLeading(e.Broker, q, out, &accepted, codes)
	if out.withoutLeader.Len() > 0 { // the broker has not stored these states, so the rest must not take them for confirmed
		o.logsOpened(e, q, out)
		o.removeOpenedOnly(q, out, &accepted, codes)
	}
	q.maybeStored.RemoveAll(&accepted)
	q.alreadyStored.RemoveAll(&accepted)
	q.ignored.RemoveAll(&accepted)
	if len(q.delayed) > 0 {
		for slot := range accepted.All() {
			delete(q.delayed, o.image.ID(slot))
		}
	}
	q.failures = 0
	if accepted.Len() < out.items.Len() {
		rest := out.items.Clone()
		rest.RemoveAll(&accepted)
		o.partitionErrors(e.Broker, q, out, rest.List(), codes)
	}
}

// splitByCode returns the partitions of a LeaderAndIsr that need nothing more, and the codes of the others, as far as the response has
// them. A partition with a failed log directory is in codes even without an error, because its replica may be online again. accepted may
// share its memory with out.items.
func (o *Outbox) splitByCode(e Response, out *outstanding) (accepted cluster.Slots, codes map[int32]int16) {
	codes = map[int32]int16{}
	for _, a := range e.Partitions {
		p := o.image.Partition(a.ID)
		switch {
		case p == nil || !out.items.Has(p.Slot()): // the partition was deleted meanwhile
		case a.Code == 0 && len(p.FailedDirBrokers()) == 0:
			accepted.Add(p.Slot())
		default:
			codes[p.Slot()] = a.Code
		}
	}
	if e.Whole {
		accepted = o.withoutErrors(out, codes)
	}
	return accepted, codes
}

// partitionErrors processes the partitions of a LeaderAndIsr that a broker has not simply accepted. It reports them as PartitionErrors, and
// queues those again that may succeed later. STALE_CONTROLLER_EPOCH only says that the broker has the leader epoch already. In the first
// request with that epoch, it proves that ZooKeeper has lost a state (EpochKnown).
func (o *Outbox) partitionErrors(broker int32, q *brokerQueue, out *outstanding, slots []int32, codes map[int32]int16) {
	f := PartitionErrors{Broker: broker, Sent: out.items.Len()}
	o.image.SortByName(slots)
	for _, slot := range slots {
		id := o.image.ID(slot)
		code, answered := codes[slot]
		e := PartitionError{ID: id, Code: code, Missing: !answered, slot: slot, isNew: out.isNew.Has(slot), failures: q.delayed[id].failures}
		delete(q.delayed, id)
		if answered {
			o.reportIfStored(q, slot, code)
		}
		if answered && (code == 0 || code == kerr.StaleControllerEpoch.Code) && !out.withoutLeader.Has(slot) {
			q.opened.Add(slot)
		}
		switch {
		case code == kerr.StaleControllerEpoch.Code:
			if _, p := o.image.At(slot); p.State.ControllerEpoch == o.controllerEpoch {
				q.ignored.Add(slot)
			}
			if out.first.Has(slot) {
				o.report(EpochKnown{Broker: broker, ID: id, Late: q.unsent.Has(slot) || o.unwritten.Has(slot)})
			}
			continue
		case code == kerr.KafkaStorageError.Code:
			q.hasFailedDir = true
			o.stopFailedReplica(broker, q, slot)
		case code == kerr.InconsistentTopicID.Code && o.MayHaveOrphan(broker, id):
			// The log is deleted, and the partition is sent again. If that has not helped before, there is a pause.
			if q.delayed[id] = (wait{until: o.now, failures: 1}); e.failures > 0 {
				o.Retry(broker, e)
			}
		case !answered || code != 0 && code != kerr.InconsistentTopicID.Code:
			o.Retry(broker, e)
		}
		f.Errors = append(f.Errors, e)
	}
	o.report(f)
}

// Retry queues a partition of the last response of a broker again, with a pause that grows with each failure.
func (o *Outbox) Retry(broker int32, e PartitionError) {
	q := o.byBroker[broker]
	q.addLeaderAndISR(e.slot, e.isNew)
	q.delayed[e.ID] = wait{until: o.now + o.retryPause(e.failures+1), failures: e.failures + 1}
}

// withoutErrors returns the partitions without an error in a response that names only those with errors. If a partition's log directory had
// failed, it is online again. These partitions are added to codes.
func (o *Outbox) withoutErrors(out *outstanding, codes map[int32]int16) cluster.Slots {
	if len(codes) == 0 && !out.items.Intersects(o.image.FailedDirs()) {
		return out.items
	}
	accepted := out.items.Clone()
	for slot := range codes {
		accepted.Remove(slot)
	}
	online := accepted.Clone()
	online.RetainAll(o.image.FailedDirs())
	for slot := range online.All() {
		codes[slot] = 0
	}
	accepted.RemoveAll(&online)
	return accepted
}
