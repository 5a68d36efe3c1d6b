package planner

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// removal is the removal of one replica: its broker stops it and deletes its log.
type removal struct {
	epoch epoch.Leader
	done  func(code int16)
	// again is the earliest time to send it. It is later than now if a response was lost, see delayAfterLostRequest, or did not name the replica.
	again Millis
}

// cancellable reports whether the removal is dropped if the replica belongs to its partition again. That is not so for topics that are being deleted.
func (r *removal) cancellable() bool { return r.epoch != epoch.LeaderDuringDelete }

// stopAndDelete makes a broker stop a replica and delete its log, by a StopReplica with deletePartition. e is the leader epoch in the request. For a
// topic that is being deleted it is epoch.LeaderDuringDelete, which brokers do not compare. Otherwise it is the partition's own.
//
// done is called once, with the broker's error code for this replica. Until then the request is sent again if it was rejected as a whole, or lost
// with its connection. done is not called if the broker's registration ends, or if this process stops being the active controller. stopAndDelete
// returns false if the broker is not registered. Then nothing is sent.
//
// Until the broker has answered, it is sent no LeaderAndIsr for this partition, not even for a new topic of the same name: the broker could delete
// the new log instead of the old one. A second call for the same replica replaces the first. But a removal for a topic that is being deleted stays
// one.
func (bu *brokerUpdates) stopAndDelete(broker int32, id partition.ID, e epoch.Leader, done func(code int16)) bool {
	bu.m.leaderISRs.logDeleted(id, broker)
	l := bu.byBroker[broker]
	if l == nil {
		return false
	}
	r := &removal{epoch: e, done: done}
	if l.inFlight != nil && l.inFlight.removals[id] != nil {
		r.replaceUnanswered(l.inFlight.removals[id])
		l.inFlight.removals[id] = r // the response to the request in flight answers this call too
		return true
	}
	if old := l.removals[id]; old != nil {
		r.replaceUnanswered(old)
		r.again = old.again
	}
	l.removals[id] = r
	if p := bu.m.image.Partition(id); p != nil {
		l.stopReplica.Remove(p.Slot())
	}
	return true
}

// replaceUnanswered makes r replace an unanswered removal.
func (r *removal) replaceUnanswered(old *removal) {
	if !old.cancellable() {
		r.epoch = epoch.LeaderDuringDelete
	}
}

// dueRemovals returns the removals that may be sent now. As in Kafka's order, a broker is first sent that the partition does not exist any more. A
// replaced leader is first sent its successor.
func (bu *brokerUpdates) dueRemovals(broker int32, l *pendingUpdates) []partition.ID {
	if len(l.removals) == 0 {
		return nil
	}
	bu.cancelRemovals(broker, l)
	var ids []partition.ID
	for id, r := range l.removals {
		// A write of the topic's znode may assign the replica to the partition again.
		if r.again > bu.m.now || l.lateLeaderAndISR[id] > bu.m.now || r.cancellable() && bu.m.topicWrites.writing(id.Topic) {
			continue
		}
		if p := bu.m.image.Partition(id); p == nil || !l.metadata.Has(p.Slot()) && (!bu.replaced.has(p.Slot()) || !l.stopsLeading(broker, p)) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, partition.Compare) // after the selection, because many may wait
	return ids[:min(len(ids), bu.stopReplicaLimit(l))]
}

// deleteReplicas returns a StopReplica for removals only: up to v2 the delete flag holds for the whole request.
func (bu *brokerUpdates) deleteReplicas(b *cluster.Broker, l *pendingUpdates, ids []partition.ID) Request {
	r := bu.request(StopReplica, b, l)
	r.Delete = true
	l.inFlight.removals = make(map[partition.ID]*removal, len(ids))
	for _, id := range ids {
		x := l.removals[id]
		delete(l.removals, id)
		l.inFlight.removals[id] = x
		topic := bu.m.image.Topic(id.Topic)
		if topic == nil {
			topic = &cluster.Topic{Name: id.Topic} // its znodes were deleted before the broker was sent the request
		}
		r.add(topic, PartitionState{Number: id.Number, Assignment: &partition.Assignment{}, State: partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: isr.NoLeader, LeaderEpoch: x.epoch}}})
	}
	return r
}

// requeueRemovals queues the removals of a request without a response again.
func (l *pendingUpdates) requeueRemovals(again Millis) {
	for id, r := range l.inFlight.removals {
		r.again = again
		l.removals[id] = r
	}
}

// delayAfterLostRequest handles a connection that was closed: the broker may still process the last request. No later request fences a removal with
// epoch.LeaderDuringDelete, or a LeaderAndIsr after the replica was removed. So removals are sent only when the broker must have processed the lost
// request. Then a successful response means that no log is left.
func (bu *brokerUpdates) delayAfterLostRequest(l *pendingUpdates) {
	if l.inFlight != nil && l.inFlight.kind == LeaderAndISR {
		for id := range partitionsOf(l.inFlight.named) {
			l.lateLeaderAndISR[id] = bu.m.now + resendAfter
		}
	}
	if l.inFlight != nil && len(l.inFlight.removals) > 0 {
		l.requeueRemovals(bu.m.now + resendAfter)
		l.inFlight.removals = nil
	}
}

// removalsReplied passes the error codes to the callers of stopAndDelete. Removals that the response does not name are sent again.
func (bu *brokerUpdates) removalsReplied(e BrokerReplied, l *pendingUpdates, out *outstanding) {
	l.failures = 0
	codes := make(map[partition.ID]int16, len(e.Partitions))
	for _, p := range e.Partitions {
		codes[p.ID] = p.Code
	}
	missing := 0
	for _, id := range sorted(out.removals) {
		code, answered := codes[id]
		if !answered {
			r := out.removals[id]
			r.again = bu.m.now + 4*bu.m.settings.RetryAfter
			l.removals[id] = r
			missing++
			continue
		}
		if p := bu.m.image.Partition(id); p != nil && code == 0 {
			l.leads.Remove(p.Slot())
		}
		out.removals[id].done(code)
	}
	if missing > 0 {
		bu.m.note(Note{Kind: NoteTold, Broker: e.Broker, Text: fmt.Sprintf("broker %d did not confirm the deletion of %d of %d replicas", e.Broker, missing, len(out.removals))})
	}
}

// cancelRemovals drops the removals of replicas that belong to their partitions again. If a removal may have been sent on an earlier connection, the
// broker must first have processed it, before it is sent anything else about the partition.
func (bu *brokerUpdates) cancelRemovals(broker int32, l *pendingUpdates) {
	for id, r := range l.removals {
		if p := bu.m.image.Partition(id); r.cancellable() && r.again <= bu.m.now && p != nil && p.IsVisibleOn(broker) {
			delete(l.removals, id)
		}
	}
}
