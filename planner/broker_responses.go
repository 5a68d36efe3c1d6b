package planner

import (
	"fmt"
	"maps"

	"baton/cluster"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

func (bu *brokerUpdates) channelUp(e ChannelUp) {
	if l := bu.byBroker[e.Broker]; l != nil && l.epoch == e.Epoch {
		bu.delayAfterLostRequest(l)
		l.requeue()
		l.up, l.conn, l.retryAt, l.failures = true, e.Conn, 0, 0
		delete(bu.missedEpochs, e.Broker) // it is sent them now
		bu.startTimeLimits(l)
	}
}

func (bu *brokerUpdates) channelDown(e ChannelDown) {
	if l := bu.byBroker[e.Broker]; l != nil && l.conn == e.Conn {
		if l.inFlight != nil && l.inFlight.items.Len() > largeRequest {
			l.maxPartitions = l.inFlight.items.Len() / 2
		}
		if l.inFlight != nil && l.inFlight.kind == UpdateMetadata {
			l.resendAt, l.toResend = bu.m.now+resendAfter, bu.partitionIDs(l.inFlight)
			if len(l.inFlight.deletions) > 0 {
				l.toResend = sorted(l.inFlight.deletions)
			}
		}
		bu.delayAfterLostRequest(l)
		l.requeue()
		l.up = false
	}
}

// largeRequest is the number of partitions above which a request is large.
const largeRequest = 10_000

// partitionIDs returns the partitions of a request, without those deleted meanwhile.
func (bu *brokerUpdates) partitionIDs(out *outstanding) []partition.ID {
	ids := make([]partition.ID, 0, out.items.Len())
	for slot := range out.items.All() {
		ids = append(ids, bu.m.image.ID(slot))
	}
	return ids
}

// resendOverwritten sends the partitions, and the live brokers, of an UpdateMetadata again that was lost with its connection. The broker may have
// processed it after newer ones.
func (bu *brokerUpdates) resendOverwritten() {
	for _, l := range bu.byBroker {
		maps.DeleteFunc(l.lateLeaderAndISR, func(_ partition.ID, until Millis) bool { return until <= bu.m.now })
		if l.toResend == nil || bu.m.now < l.resendAt {
			continue
		}
		for _, id := range l.toResend {
			if t := bu.m.image.Topic(id.Topic); t == nil || t.Deleting || t.Partition(id.Number) == nil {
				l.deletions[id] = struct{}{}
			} else if p := t.Partition(id.Number); p.Known { // a new topic of that name may have no state yet
				l.metadata.Add(p.Slot())
			}
		}
		l.toResend, l.liveGeneration = nil, 0
	}
}

// brokerReplied processes a response. One from an earlier connection is ignored.
func (bu *brokerUpdates) brokerReplied(e BrokerReplied) {
	l := bu.byBroker[e.Broker]
	if l == nil || l.inFlight == nil || l.conn != e.Conn || l.inFlight.seq != e.Seq {
		return
	}
	if e.Code != 0 {
		bu.requestRejected(e, l)
		return
	}
	out := l.inFlight
	l.inFlight = nil
	switch out.kind {
	case UpdateMetadata:
		l.liveGeneration, l.liveBrokers, l.failures = out.liveGeneration, out.liveBrokers, 0
		l.inMetadata.AddAll(&out.items)
		l.knowsAll = l.knowsAll || out.allMetadata || l.metadata.Len() == 0
		if len(out.deletions) > 0 {
			bu.m.topicDeletions.recheckAll()
		}
	case StopReplica:
		l.stopReplicaAccepted()
		bu.removalsReplied(e, l, out)
		bu.stopReplicaReplied(e, l, out)
	case LeaderAndISR:
		if out.opensLogs {
			bu.logsOpened(e, l, out)
			return
		}
		bu.leaderAndISRReplied(e, l, out)
	}
}

func (bu *brokerUpdates) requestRejected(e BrokerReplied, l *pendingUpdates) {
	kind := l.inFlight.kind
	switch {
	case concernsRequest(e.Code):
	case kind == LeaderAndISR:
		bu.leaderAndISRRejected(e, l)
		return
	case kind == StopReplica:
		bu.stopReplicaRejected(e, l)
		return
	}
	l.requeue()
	bu.backOff(l)
	switch e.Code {
	case kerr.StaleBrokerEpoch.Code:
		bu.m.plan.RereadBrokers = true
	case kerr.StaleControllerEpoch.Code:
		bu.m.plan.Reclaim = true
	}
	bu.m.note(Note{Kind: NoteTold, Broker: e.Broker, Text: fmt.Sprintf("broker %d rejected %v: %v", e.Broker, kind, kerr.ErrorForCode(e.Code))})
}

func (bu *brokerUpdates) backOff(l *pendingUpdates) {
	l.failures++
	l.retryAt = bu.m.now + bu.retryPause(l.failures)
}

// retryPause is the pause after that many failures in a row.
func (bu *brokerUpdates) retryPause(fails int) Millis {
	return bu.m.settings.RetryAfter << min(fails-1, 5)
}

// stopReplicaReplied queues the replicas again that the broker did not stop. They would fetch, and join the ISR that the broker has to leave. This
// does not happen to replicas in a failed log directory, or where the broker knows a newer epoch.
func (bu *brokerUpdates) stopReplicaReplied(e BrokerReplied, l *pendingUpdates, out *outstanding) {
	l.failures = 0
	failed := out.items.Clone()
	for _, p := range e.Partitions {
		switch p.Code {
		case 0, kerr.FencedLeaderEpoch.Code, kerr.StaleControllerEpoch.Code, kerr.KafkaStorageError.Code:
			if q := bu.m.image.Partition(p.ID); q != nil {
				failed.Remove(q.Slot())
			}
		}
	}
	l.stopReplica.AddAll(&failed)
	if failed.Len() > 0 {
		l.retryStopAt = bu.m.now + 4*bu.m.settings.RetryAfter
		bu.m.note(Note{Kind: NoteTold, Broker: e.Broker, Text: fmt.Sprintf("broker %d did not stop %d of %d replicas", e.Broker, failed.Len(), out.items.Len())})
	}
}

// leaderAndISRReplied processes the error code of each partition. STALE_CONTROLLER_EPOCH means that the broker already has this leader epoch.
// KAFKA_STORAGE_ERROR means that the replica is in a failed log directory. After any other error the partition is sent again.
func (bu *brokerUpdates) leaderAndISRReplied(e BrokerReplied, l *pendingUpdates, out *outstanding) {
	bu.leaderAndISRAccepted(e, l, out)
	l.justRegistered = false
	codes, accepted := map[int32]int16{}, cluster.Slots{}
	for _, a := range e.Partitions {
		p := bu.m.image.Partition(a.ID)
		switch {
		case p == nil || !out.items.Has(p.Slot()): // the partition was deleted meanwhile
		case a.Code == 0 && len(p.FailedDirBrokers()) == 0:
			accepted.Add(p.Slot())
		default:
			codes[p.Slot()] = a.Code
		}
	}
	if e.Whole {
		accepted = bu.withoutErrors(out, codes)
	}
	l.opened.AddAll(&accepted)
	bu.stoppedLeading(e.Broker, l, out, &accepted, codes)
	if out.withoutLeader.Len() > 0 {
		bu.logsOpened(e, l, out)
		bu.removeOpenedOnly(l, out, &accepted, codes)
	}
	l.maybeStored.RemoveAll(&accepted)
	l.alreadyStored.RemoveAll(&accepted)
	l.ignored.RemoveAll(&accepted)
	if len(l.delayed) > 0 {
		for slot := range accepted.All() {
			delete(l.delayed, bu.m.image.ID(slot))
		}
	}
	l.failures = 0
	if accepted.Len() == out.items.Len() {
		return
	}
	rest := out.items.Clone()
	rest.RemoveAll(&accepted)
	failed := 0
	var first string
	var opened cluster.Slots
	for _, d := range bu.m.scheduler.byName(&rest) {
		id := d.id
		code, answered := codes[d.slot]
		if answered {
			bu.refenceIfStored(l, d.slot, code)
		}
		switch {
		case answered && bu.m.topicIDConflicts.processIDError(e.Broker, l, id, code):
			delete(l.delayed, id)
		case answered && code == 0:
			delete(l.delayed, id)
			bu.m.setLogDirState(e.Broker, id, false)
		case answered && code == kerr.StaleControllerEpoch.Code:
			delete(l.delayed, id)
			if _, p := bu.m.image.At(d.slot); p.State.ControllerEpoch == bu.m.fence.Epoch {
				l.ignored.Add(d.slot)
			}
		case answered && code == kerr.KafkaStorageError.Code:
			delete(l.delayed, id)
			bu.m.setLogDirState(e.Broker, id, true)
		default:
			l.addLeaderAndISR(d.slot, out.isNew.Has(d.slot))
			w := wait{failures: l.delayed[id].failures + 1}
			w.until = bu.m.now + bu.retryPause(w.failures)
			l.delayed[id] = w
			if failed++; first == "" {
				first = fmt.Sprintf("%v: not in the response", id)
				if answered {
					first = fmt.Sprintf("%v: %v", id, kerr.ErrorForCode(code))
				}
			}
		}
		if answered && (code == 0 || code == kerr.StaleControllerEpoch.Code) && !out.withoutLeader.Has(d.slot) {
			opened.Add(d.slot)
		}
	}
	l.opened.AddAll(&opened)
	if failed == 0 {
		return
	}
	bu.m.note(Note{Kind: NoteTold, Broker: e.Broker, Text: fmt.Sprintf("broker %d rejected LeaderAndIsr for %d of %d partitions, first: %s", e.Broker, failed, out.items.Len(), first)})
}

// withoutErrors returns the partitions without an error in a response that names only those with errors. If a partition's log directory had failed,
// it is online again. These partitions are added to codes.
func (bu *brokerUpdates) withoutErrors(out *outstanding, codes map[int32]int16) cluster.Slots {
	if len(codes) == 0 && !out.items.Intersects(bu.m.image.FailedDirs()) {
		return out.items
	}
	accepted := out.items.Clone()
	for slot := range codes {
		accepted.Remove(slot)
	}
	online := accepted.Clone()
	online.RetainAll(bu.m.image.FailedDirs())
	for slot := range online.All() {
		codes[slot] = 0
	}
	accepted.RemoveAll(&online)
	return accepted
}
