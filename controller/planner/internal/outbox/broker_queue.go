package outbox

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/clock"
	"baton/partition"
)

// brokerQueue is what a broker still has to be sent under its current registration. It has confirmed everything else. The queue only says
// which partitions are outdated: a request is built from the image when the connection is free. So a broker always gets the newest state,
// and a slow one costs no memory. Its methods are the rules that need no other broker. The other parts of the outbox work on the queue that
// they are given.
type brokerQueue struct {
	*env
	deleted *deletedPartitions // all queues share these numbers

	id           int32
	epoch        epoch.Broker
	registration int // a number that is different for each registration of the broker
	conn         uint64
	up           bool
	inFlight     *outstanding // the request without a response; always nil while there is no connection

	leaderAndISR cluster.Slots // LeaderAndIsr to send
	isNew        cluster.Slots // the part of leaderAndISR to send as new; kept until the broker confirms it
	resumed      cluster.Slots // replicas that were being added already when the queue was made; see MayHideLog
	metadata     cluster.Slots // UpdateMetadata to send
	stopReplica  cluster.Slots // StopReplica without delete
	// deletions are numbers of deleted, and no slots. These partitions leave its metadata before all else.
	deletions         cluster.Slots
	removals          nameQueue[*removal] // the replicas to stop and delete, except those in flight; see removals.go
	removalsCheckedAt clock.Millis        // when dueRemovals last looked at them
	cancellable       cluster.Slots       // the partitions that may have a removal that can be cancelled
	// withheldReplicas has the time limits of the withheld replicas by slot, 0 only while the broker is not connected. unopened are those of
	// them whose logs it has not opened yet. See withheld_replicas.go.
	withheldReplicas map[int32]clock.Millis
	unopened         cluster.Slots
	// parked are partitions whose LeaderAndIsr cannot be sent, and parkedLogs those whose logs cannot be opened, until their state, their
	// suspension, their withholding or the live brokers change. After a power failure these can be most partitions, so only the first step
	// after a tick looks at them again.
	parked, parkedLogs cluster.Slots

	knowledge
	pacing
	rejections // see rejected.go
	lostRequests
	probes
}

// knowledge is what a broker knows from requests under its current registration.
type knowledge struct {
	// justRegistered: as far as is known, no controller has sent it a LeaderAndIsr since it registered; see first_requests.go.
	justRegistered bool
	started        bool // it has answered a LeaderAndIsr of this controller
	hasFailedDir   bool // it has answered one with a storage error
	// knowsAll: no metadata was pending at some time since the registration, so the broker knows every partition.
	knowsAll       bool
	liveGeneration uint64         // the last env.liveGen that the broker has confirmed, 0: none
	liveBrokers    map[int32]bool // the brokers that it certainly knows
	leads          cluster.Slots  // partitions that it was told to lead, until it confirms another leader; see replaced_leaders.go
	// opened are the partitions for which it has answered a LeaderAndIsr, inMetadata those for which it has answered an UpdateMetadata.
	opened, inMetadata cluster.Slots
	sentLeader         cluster.Slots // the partitions for which it was sent a leader, even if it has not answered
	ignored            cluster.Slots // the partitions whose leader epoch this controller has written, and that it says it knows already
	unsent             cluster.Slots // the partitions whose leader epoch this controller has written, and has never sent to it
	stopped            cluster.Slots // the partitions for which it was sent a StopReplica without delete
	// changed are the partitions whose leader epoch this controller has written, until the broker has answered for that. elected are those of
	// them that have got another leader.
	changed, elected cluster.Slots
	// stopsWithoutEpoch: it has rejected the leader epoch of a StopReplica without delete; see stopReplicaReplied.
	stopsWithoutEpoch bool
}

// pacing is when a broker is sent its next requests, and how large they are.
type pacing struct {
	// reducedLimit is how many partitions its next requests may name, 0: as many as for other brokers. It is set when a connection was lost
	// with a large request, which the broker may not accept (socket.request.max.bytes) or not process in time.
	reducedLimit int
	// waitsForLeadersSince is since when it has waited for the leaders of partitions that it follows, 0: it does not wait; see
	// leaders_first.go.
	waitsForLeadersSince clock.Millis
	lastWaiting          int32         // the slot of a partition whose leader the broker waits for
	onlyFollowed         cluster.Slots // queued partitions that the broker was found not to lead while it waited for leaders
	overdueRest          cluster.Slots // the overdue metadata that did not fit into the last request
	leadersWentFirst     bool          // new leaders were sent after the last overdue metadata, so overdueRest is next
	answeredAt           clock.Millis  // when it last answered a request
	createdLogAt         clock.Millis  // when it last confirmed a new log
	manyNewLogsSince     clock.Millis  // see timeNewLogs
	repeats              bool          // its last request was lost or rejected
	lags                 bool          // see noteLateness
	slowUntil            clock.Millis  // see IsSlow
	leaderAndISRSentAt   clock.Millis  // when it was last sent a LeaderAndIsr, 0: never
	newLeadersSentAt     clock.Millis  // when it was last sent an UpdateMetadata with new leaders only, 0: never
	retryStopAt          clock.Millis  // when replicas that the broker did not stop are sent again
	retryAt              clock.Millis  // back-off after a rejected request
	listsUntil           clock.Millis  // see AwaitList
	failures             int
	// waitingSince is since when each kind of request has waited, 0: it does not wait; see overdue.go.
	waitingSince [turns]clock.Millis
	// delayed holds partitions that the broker has rejected. Each waits by itself, so that it does not delay the others.
	delayed map[partition.ID]wait
}

// lostRequests is what a broker may still process of requests whose connection was closed.
type lostRequests struct {
	// toResend is the metadata that a lost request may have overwritten. It is sent again at resendAt. Brokers apply UpdateMetadata in the
	// order of arrival, and a request that was in flight may arrive after its successor.
	toResend []partition.ID
	resendAt clock.Millis
	// lateLeaderAndISR holds partitions whose LeaderAndIsr may still arrive until the given time, and recreate a log that was deleted
	// meanwhile.
	lateLeaderAndISR map[partition.ID]clock.Millis
	// hangs: a LeaderAndIsr has timed out, so it may wait inside the broker for any time. The next answer that needs its lock ends that.
	hangs bool
}

// resendAfter is how long a broker may still process a request whose connection was closed. It is longer than a broker keeps a request that
// it has read.
const resendAfter clock.Millis = 10_000

// wait is the retry pause of a partition that a broker has rejected. It grows with the failures in a row.
type wait struct {
	until    clock.Millis
	failures int
}

// outstanding is the request that a broker has not answered yet.
type outstanding struct {
	seq            uint64
	sentAt         clock.Millis
	kind           api.RequestKind
	turn           turn
	items          cluster.Slots
	isNew          cluster.Slots
	stops          cluster.Slots     // LeaderAndIsr: the items that the broker may lead, and should stop leading
	first          cluster.Slots     // LeaderAndIsr: the items whose leader epoch no request has had before
	named          []api.TopicStates // LeaderAndIsr, UpdateMetadata: all partitions in the request, also those forgotten since
	opensLogs      bool              // LeaderAndIsr: it only opens logs
	part           []int32           // LeaderAndIsr: the part of a rejected request that it repeats
	withoutLeader  cluster.Slots     // LeaderAndIsr: the items that are sent without a leader, although they have one
	allMetadata    bool              // UpdateMetadata: no other metadata was pending
	liveGeneration uint64
	liveBrokers    map[int32]bool
	// removals are the replicas of a StopReplica with delete. Such a request has no items.
	removals  map[partition.ID]*removal
	deletions cluster.Slots // UpdateMetadata: the partitions that it deletes, by their numbers in queues.deleted
}

// appendSets appends the sets from which a forgotten partition has to be removed, because its slot is used again. Three sets may keep such a
// slot: onlyFollowed is corrected when the slot is queued again, and inFlight.withoutLeader and inFlight.first count only for partitions
// that are still in flight.
func (q *brokerQueue) appendSets(all []*cluster.Slots) []*cluster.Slots {
	all = append(all, &q.leaderAndISR, &q.isNew, &q.resumed, &q.metadata, &q.stopReplica, &q.leads, &q.opened, &q.inMetadata,
		&q.ignored, &q.isolated, &q.maybeStored, &q.alreadyStored, &q.unopened, &q.parked, &q.parkedLogs, &q.unsent, &q.stopped,
		&q.changed, &q.elected, &q.overdueRest, &q.cancellable, &q.sentLeader)
	if q.inFlight != nil {
		all = append(all, &q.inFlight.items, &q.inFlight.isNew, &q.inFlight.stops)
	}
	return all
}

// addLeaderAndISR queues a partition, and drops what was found out about its earlier state. An entry that is new stays new until it is
// sent, because a broker with a failed directory creates no log otherwise.
func (q *brokerQueue) addLeaderAndISR(slot int32, isNew bool) {
	q.onlyFollowed.Remove(slot)
	q.leaderAndISR.Add(slot)
	q.parked.Remove(slot)
	if isNew {
		q.isNew.Add(slot)
	}
}

// addDeletion has the broker remove a partition from its metadata.
func (q *brokerQueue) addDeletion(id partition.ID) { q.deletions.Add(q.deleted.number(id)) }

// endDelay ends the wait of a partition that has changed.
func (q *brokerQueue) endDelay(id partition.ID) {
	if w, waits := q.delayed[id]; waits && q.alone[id] != 0 {
		w.until = 0 // it is still sent apart from others
		q.delayed[id] = w
		return
	}
	delete(q.delayed, id)
}

// dropLeaderAndISR takes a partition out of the queue, together with the marks that give its urgency.
func (q *brokerQueue) dropLeaderAndISR(slot int32) {
	q.leaderAndISR.Remove(slot)
	q.isNew.Remove(slot)
	q.changed.Remove(slot)
	q.elected.Remove(slot)
}

// forget drops the pending updates of a topic, but not its deletion from the metadata and from the disk. A broker must be sent these before
// the name is used again. slots are those of the topic.
func (q *brokerQueue) forget(t *cluster.Topic, slots *cluster.Slots) {
	var room [32]*cluster.Slots
	for _, set := range q.appendSets(room[:0]) {
		if set.Len() > 0 {
			set.RemoveAll(slots)
		}
	}
	for i := 0; i < len(t.Partitions) && len(q.delayed)+len(q.alone)+len(q.withheldReplicas) > 0; i++ {
		id := partition.ID{Topic: t.Name, Number: t.Partitions[i].Number}
		delete(q.delayed, id)
		delete(q.alone, id)
		delete(q.withheldReplicas, t.Partitions[i].Slot())
	}
}

// requeue makes the request in flight pending again. It was not answered, so it counts as not sent. Only what building the request
// has taken out of the queue is put back; the other fields of outstanding describe the request, and the next one computes them again.
func (q *brokerQueue) requeue() {
	if q.inFlight == nil {
		return
	}
	switch q.inFlight.kind {
	case api.LeaderAndISR:
		q.leaderAndISR.AddAll(&q.inFlight.items)
		q.isNew.AddAll(&q.inFlight.isNew)
		if len(q.inFlight.part) > 0 {
			q.parts = append(q.parts, q.inFlight.part)
		}
	case api.UpdateMetadata:
		q.metadata.AddAll(&q.inFlight.items)
	case api.StopReplica:
		q.stopReplica.AddAll(&q.inFlight.items)
	}
	q.requeueRemovals(0)
	q.deletions.AddAll(&q.inFlight.deletions)
	q.inFlight, q.repeats = nil, true
}

// isUpToDate reports whether the broker has no pending updates for a partition.
func (q *brokerQueue) isUpToDate(slot int32) bool {
	return !q.leaderAndISR.Has(slot) && !q.metadata.Has(slot) && (q.inFlight == nil || !q.inFlight.items.Has(slot))
}

// lacksLeaderAndISR reports whether the broker has not confirmed the newest LeaderAndIsr of a partition.
func (q *brokerQueue) lacksLeaderAndISR(slot int32) bool {
	return q.leaderAndISR.Has(slot) || q.inFlight != nil && q.inFlight.kind == api.LeaderAndISR && q.inFlight.items.Has(slot)
}

// knowsLive reports whether the broker has confirmed the current list of live brokers.
func (q *brokerQueue) knowsLive() bool { return q.liveGeneration == q.liveGen }

// partitionLimit returns how many partitions a request to this broker may name. The limit is lower after a large request was lost.
func (q *brokerQueue) partitionLimit() int {
	if q.reducedLimit > 0 {
		return min(q.reducedLimit, q.maxPartitions())
	}
	return q.maxPartitions()
}
