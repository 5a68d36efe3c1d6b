package outbox

import (
	"fmt"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/clock"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
)

// removal is the removal of one replica: its broker stops it and deletes its log.
type removal struct {
	epoch epoch.Leader
	tag   any // the caller's value, which ReplicaDeleted returns
	// notBefore delays it after a response was lost (delayAfterLostRequest), or did not name the replica.
	notBefore clock.Millis
}

// RemovalRetry is the time until a rejected deletion of a replica is repeated. After a restart the broker is asked at once.
const RemovalRetry clock.Millis = 30_000

// cancellable reports whether the removal is dropped if the replica belongs to its partition again. That is not so for topics that are
// being deleted.
func (r *removal) cancellable() bool { return r.epoch != epoch.LeaderDuringDelete }

// DeleteReplica makes a broker stop a replica and delete its log, by a StopReplica with deletePartition. e is the leader epoch in the
// request. For a topic that is being deleted it is epoch.LeaderDuringDelete, which brokers do not compare. Otherwise it is the partition's
// own.
//
// The broker's error code for this replica comes as a ReplicaDeleted with the tag. Until then the request is sent again if it was rejected
// as a whole, or lost with its connection. Nothing is sent, and no answer comes, if the broker is not registered or its registration ends.
//
// Until the broker has answered, it is sent no LeaderAndIsr for this partition, not even for a new topic of the same name: the broker could
// delete the new log instead of the old one. A second call for the same replica replaces the first. But a removal for a topic that is being
// deleted stays one.
func (o *Outbox) DeleteReplica(broker int32, id partition.ID, e epoch.Leader, tag any) {
	p := o.image.Partition(id)
	if p != nil {
		o.Leaders.replicaDeleted(p, broker)
	}
	if q := o.byBroker[broker]; q != nil {
		q.addRemoval(id, p, &removal{epoch: e, tag: tag})
	}
}

// addRemoval queues a removal; see DeleteReplica. p is nil if the partition has left the image.
func (q *brokerQueue) addRemoval(id partition.ID, p *cluster.Partition, r *removal) {
	if p != nil && r.cancellable() {
		q.cancellable.Add(p.Slot())
	}
	if q.inFlight != nil && q.inFlight.removals[id] != nil {
		r.replaceUnanswered(q.inFlight.removals[id])
		q.inFlight.removals[id] = r // the response to the request in flight answers this call too
		return
	}
	if old := q.removals.get(id); old != nil {
		r.replaceUnanswered(old)
		r.notBefore = old.notBefore
	}
	q.removals.put(id, r)
	if p != nil {
		q.stopReplica.Remove(p.Slot())
	}
}

// replaceUnanswered lets a removal inherit from the unanswered one that it replaces: it cannot be cancelled if the old one could not, and
// an area that waits for the answer still gets it.
func (r *removal) replaceUnanswered(old *removal) {
	if !old.cancellable() {
		r.epoch = epoch.LeaderDuringDelete
	}
	if r.tag == (orphan{}) { // the first caller still waits for its answer
		r.tag = old.tag
	}
}

// removalsInterval is how often many removals are looked at while more is being written.
const removalsInterval clock.Millis = 100

// dueRemovals returns the removals for the next request, sorted by name, and drops the obsolete ones that it meets. It must not look at the
// rest of the queue, because a large deletion takes hundreds of requests.
func (se *selector) dueRemovals(q *brokerQueue) []partition.ID {
	if q.removals.len() == 0 {
		return nil
	}
	// A large reassignment has thousands of steps. The last one has nothing left to write.
	if q.removals.len() > manyPartitions && (se.bulk() || len(se.progress.WritingTopics) > 0) &&
		se.now-q.removalsCheckedAt < removalsInterval {
		return nil
	}
	q.removalsCheckedAt = se.now
	q.cancelBlockingRemovals()
	var obsolete []partition.ID
	due := q.removals.firstWhere(min(q.stopReplicaLimit(), q.deletionsPerRequest()), func(id partition.ID, r *removal) bool {
		if q.isObsolete(id, r) {
			obsolete = append(obsolete, id)
			return false
		}
		return !se.removalWaits(q, id, r)
	})
	for _, id := range obsolete {
		q.removals.remove(id)
	}
	return due
}

// removalWaits reports whether a queued removal cannot be sent yet.
func (se *selector) removalWaits(q *brokerQueue, id partition.ID, r *removal) bool {
	switch {
	case r.notBefore > se.now || q.lateLeaderAndISR[id] > se.now: // see delayAfterLostRequest
		return true
	case r.cancellable() && se.progress.WritingTopics[id.Topic] != 0: // the write may assign the replica to the partition again
		return true
	case q.deleted.has(&q.deletions, id): // as in Kafka's order, the broker first removes the partition from its metadata
		return true
	}
	// The broker is first sent the metadata without its replica, and a replaced leader its successor.
	p := se.image.Partition(id)
	return p != nil && (q.metadata.Has(p.Slot()) || se.leaders.replaced.delays(p.Slot()) && q.stopsLeading(p))
}

// deleteReplicas returns a StopReplica for removals only: up to v2 the delete flag holds for the whole request.
func (bu *builder) deleteReplicas(q *brokerQueue, ids []partition.ID) api.Request {
	r := bu.request(api.StopReplica, q)
	r.Delete = true
	q.takeTurn(removalsTurn)
	q.inFlight.removals = make(map[partition.ID]*removal, len(ids))
	for _, id := range ids {
		x := q.removals.get(id)
		q.removals.remove(id)
		q.inFlight.removals[id] = x
		if p := bu.image.Partition(id); p != nil {
			q.opened.Remove(p.Slot()) // if the partition needs this replica again, a measurement must not overtake the deletion
		}
		topic := bu.image.Topic(id.Topic)
		if topic == nil {
			topic = &cluster.Topic{Name: id.Topic} // its znodes were deleted before the broker was sent the request
		}
		addPartition(&r, topic, api.PartitionState{Number: id.Number, Assignment: &partition.Assignment{},
			State: partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: isr.NoLeader, LeaderEpoch: x.epoch}}})
	}
	return r
}

// requeueRemovals queues the removals of a request without a response again.
func (q *brokerQueue) requeueRemovals(notBefore clock.Millis) {
	for id, r := range q.inFlight.removals {
		r.notBefore = notBefore
		q.removals.put(id, r)
	}
}

// delayAfterLostRequest handles a connection that was closed: the broker may still process the last request. No later request fences a
// removal with epoch.LeaderDuringDelete, or a LeaderAndIsr after the replica was removed. So removals are sent only when the broker must
// have processed the lost request. Then a successful response means that no log is left.
func (q *brokerQueue) delayAfterLostRequest() {
	if q.inFlight != nil && q.inFlight.kind == api.LeaderAndISR {
		for id := range partitionsOf(q.inFlight.named) {
			q.lateLeaderAndISR[id] = q.now + resendAfter
		}
		q.hangs = q.hangs || q.now-q.inFlight.sentAt >= silentAfter
	}
	if q.inFlight != nil && len(q.inFlight.removals) > 0 {
		q.requeueRemovals(q.now + resendAfter)
		q.inFlight.removals = nil
	}
}

// removalsReplied reports the error codes. Removals that the response does not name are sent again. So are all that a broker has
// carried out when it woke up, because a LeaderAndIsr that had timed out may have created their logs again afterwards.
func (rr *responseReader) removalsReplied(e Response, q *brokerQueue, out *outstanding) {
	q.failures = 0
	codes := make(map[partition.ID]int16, len(e.Partitions))
	for _, p := range e.Partitions {
		codes[p.ID] = p.Code
	}
	missing := 0
	for _, id := range ordered.KeysFunc(out.removals, partition.Compare) {
		code, answered := codes[id]
		if !answered {
			missing++
		}
		if !answered || q.hangs {
			r := out.removals[id]
			r.notBefore = rr.now + 4*rr.settings.RetryAfter
			q.removals.put(id, r)
			continue
		}
		if p := rr.image.Partition(id); p != nil && code == 0 {
			q.leads.Remove(p.Slot())
		}
		if tag := out.removals[id].tag; tag != (orphan{}) {
			rr.report(ReplicaDeleted{e.Broker, id, code, tag})
		}
		if !out.removals[id].cancellable() {
			rr.carryOver.orphanAnswered(e.Broker, id, code)
		}
	}
	if missing > 0 {
		rr.report(Problem{Broker: e.Broker, Text: fmt.Sprintf("broker %d did not confirm the deletion of %d of %d replicas", e.Broker, missing,
			len(out.removals))})
	}
}

// isObsolete reports whether a removal has to be dropped, because its replica belongs to the partition again. One that may have been sent
// on an earlier connection stays until the broker must have processed it, so that nothing else about the partition overtakes it.
func (q *brokerQueue) isObsolete(id partition.ID, r *removal) bool {
	if !r.cancellable() || r.notBefore > q.now {
		return false
	}
	p := q.image.Partition(id)
	return p != nil && p.IsVisibleOn(q.id)
}

// cancelBlockingRemovals drops the obsolete removals that keep a broker from being sent LeaderAndIsr, wherever they are in the queue. The
// broker must have no request in flight, whose removals could return to the queue.
func (q *brokerQueue) cancelBlockingRemovals() {
	if !q.cancellable.Intersects(&q.leaderAndISR) {
		return
	}
	blocking := q.cancellable.Clone()
	blocking.RetainAll(&q.leaderAndISR)
	for slot := range blocking.All() {
		id := q.image.ID(slot)
		if r := q.removals.get(id); r == nil || q.isObsolete(id, r) {
			q.removals.remove(id)
			q.cancellable.Remove(slot)
		}
	}
}

// MayHideLog reports whether a broker may still have a log in a failed directory after it has deleted a replica. A replica that is being
// added is sent as new again after a restart. If its directory has failed by then, the broker creates a second log, and deletes only that.
func (qs *queues) MayHideLog(broker int32, id partition.ID) bool {
	q, p := qs.byBroker[broker], qs.image.Partition(id)
	return q != nil && p != nil && q.hasFailedDir && q.resumed.Has(p.Slot())
}
