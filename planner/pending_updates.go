package planner

import (
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/partition"
)

// pendingUpdates is what a broker still has to be sent under its current registration. It has confirmed everything else. There are no states
// here, only which partitions are outdated: a request is built from the image when the connection is free. So a broker always gets the newest
// state, and a slow one costs no memory.
type pendingUpdates struct {
	epoch        epoch.Broker
	conn         uint64
	up           bool
	leaderAndISR cluster.Slots // LeaderAndIsr to send
	isNew        cluster.Slots // those of leaderAndISR to send as new; kept until the broker confirms them
	leads        cluster.Slots // what it may lead: it was sent that, and has not confirmed another leader since; see replaced_leaders.go
	metadata     cluster.Slots
	stopReplica  cluster.Slots // StopReplica without delete
	// deletions are partitions of topics that are deleted or being deleted. The broker is sent that before anything else.
	deletions map[partition.ID]struct{}
	// removals are the replicas to stop and delete, see replica_removals.go.
	removals map[partition.ID]*removal
	// knowsAll: metadata was empty at some time since the registration, so the broker knows every partition.
	knowsAll bool
	// justRegistered: as far as is known, no controller has sent it a LeaderAndIsr since it registered; see first_requests.go.
	justRegistered bool
	// maxPartitions is how many partitions its next requests may name, 0: as many as for other brokers. It is set when a connection was lost
	// with a large request, which the broker may not accept (socket.request.max.bytes) or not process in time.
	maxPartitions int
	// waitsForLeadersSince is since when it has waited for the leaders of partitions that it follows, 0: it does not wait; see leadersfirst.go.
	waitsForLeadersSince Millis
	// metadataSince is since when metadata has been pending, 0: none is.
	metadataSince      Millis
	leaderAndISRSentAt Millis // when it was last sent a LeaderAndIsr, 0: never
	newLeadersSentAt   Millis // when it was last sent an UpdateMetadata with new leaders only, 0: never
	sendsNewLeaders    bool   // that request did not have room for all of them
	// retryStopAt is when replicas that the broker did not stop are sent again.
	retryStopAt    Millis
	liveGeneration uint64         // generation of the list of live brokers that it has confirmed, 0: none
	liveBrokers    map[int32]bool // the ids of that list
	inFlight       *outstanding
	retryAt        Millis // back-off after a rejected request
	failures       int
	// delayed holds partitions that the broker has rejected. Each waits by itself, so that it does not delay the others.
	delayed map[partition.ID]wait
	// unproven holds partitions whose ISR the broker may not join before provenAt; see unproven_replicas.go.
	unproven cluster.Slots
	provenAt Millis
	// resendAt is when metadata is sent again that a request on a broken connection may have overwritten. Brokers apply UpdateMetadata in the order
	// of arrival, and a request that was in flight may arrive after its successor.
	resendAt Millis
	toResend []partition.ID
	// lateLeaderAndISR holds partitions whose LeaderAndIsr was lost with its connection. Until the given time it may still arrive, and recreate
	// a log that was deleted meanwhile.
	lateLeaderAndISR    map[partition.ID]Millis
	awaitingMeasurement map[partition.ID]*unmeasuredReplica // see passed_over.go

	process    process       // see process.go
	restarted  cluster.Slots // see restarted.go
	rejections               // see rejected.go
	// opened are the partitions for which it has answered a LeaderAndIsr, inMetadata those for which it has answered an UpdateMetadata. It can
	// be asked what the logs of both contain.
	opened, inMetadata cluster.Slots
	// sent are the partitions of which it was sent a leader. Its answers about them do not show whether its process has ended.
	sent cluster.Slots
	// ignored are the partitions for which it has answered that it already knows a leader epoch that this controller has written; see stuck_isrs.go.
	ignored cluster.Slots
	// toCompare are the logs to measure before an election, comparing those that are being measured; see log_comparisons.go.
	toCompare, comparing cluster.Slots
	hasRecords           bool // one of the measured logs has a record
}

// resendAfter is how long such a request may take at most, in milliseconds. That is longer than a broker keeps a request that it has read.
const resendAfter Millis = 10_000

type wait struct {
	until    Millis
	failures int
}

// outstanding is the request that a broker has not answered yet.
type outstanding struct {
	seq            uint64
	kind           RequestKind
	items          cluster.Slots
	isNew          cluster.Slots
	stops          cluster.Slots // LeaderAndIsr: those of items that the broker may lead, and another one should
	named          []TopicStates // LeaderAndIsr, UpdateMetadata: all that it names, also partitions that were forgotten since
	opensLogs      bool          // LeaderAndIsr: it only opens logs
	part           []int32       // LeaderAndIsr: the part of a rejected request that it repeats
	withoutLeader  cluster.Slots // LeaderAndIsr: those of items that it sends without a leader, although they have one
	allMetadata    bool          // UpdateMetadata: no other metadata was pending
	liveGeneration uint64
	liveBrokers    map[int32]bool
	// removals: the request is a StopReplica with delete, items is empty then.
	removals  map[partition.ID]*removal
	deletions map[partition.ID]bool // UpdateMetadata: the partitions that it deletes
}

func newPendingUpdates(e epoch.Broker) *pendingUpdates {
	return &pendingUpdates{
		epoch:    e,
		removals: map[partition.ID]*removal{}, deletions: map[partition.ID]struct{}{}, delayed: map[partition.ID]wait{},
		lateLeaderAndISR: map[partition.ID]Millis{}, awaitingMeasurement: map[partition.ID]*unmeasuredReplica{},
	}
}

func (l *pendingUpdates) addLeaderAndISR(slot int32, isNew bool) {
	l.leaderAndISR.Add(slot)
	if isNew {
		l.isNew.Add(slot)
	}
}

// endDelay ends the wait of a partition that has changed.
func (l *pendingUpdates) endDelay(id partition.ID) {
	if w, waits := l.delayed[id]; waits && l.alone[id] != 0 {
		w.until = 0 // it is still sent apart from others
		l.delayed[id] = w
		return
	}
	delete(l.delayed, id)
}

func (l *pendingUpdates) dropLeaderAndISR(slot int32) {
	l.leaderAndISR.Remove(slot)
	l.isNew.Remove(slot)
}

// forget drops the pending updates of a partition, but not its deletion from the metadata and from the disk. A broker must be sent these before
// the name is used again.
func (l *pendingUpdates) forget(id partition.ID, slot int32) {
	l.dropLeaderAndISR(slot)
	l.metadata.Remove(slot)
	l.stopReplica.Remove(slot)
	delete(l.delayed, id)
	l.unproven.Remove(slot)
	l.opened.Remove(slot)
	l.inMetadata.Remove(slot)
	l.toCompare.Remove(slot)
	l.sent.Remove(slot)
	l.ignored.Remove(slot)
	l.leads.Remove(slot)
	l.suspects.Remove(slot)
	l.maybeStored.Remove(slot)
	l.alreadyStored.Remove(slot)
	l.restarted.Remove(slot)
	delete(l.alone, id)
	delete(l.awaitingMeasurement, id)
	if l.inFlight != nil {
		l.inFlight.items.Remove(slot)
		l.inFlight.isNew.Remove(slot)
		l.inFlight.stops.Remove(slot)
	}
}

// requeue makes the request in flight pending again. It was not answered, so it counts as not sent.
func (l *pendingUpdates) requeue() {
	if l.inFlight == nil {
		return
	}
	switch l.inFlight.kind {
	case LeaderAndISR:
		l.leaderAndISR.AddAll(&l.inFlight.items)
		l.isNew.AddAll(&l.inFlight.isNew)
		if len(l.inFlight.part) > 0 {
			l.parts = append(l.parts, l.inFlight.part)
		}
	case UpdateMetadata:
		l.metadata.AddAll(&l.inFlight.items)
	case StopReplica:
		l.stopReplica.AddAll(&l.inFlight.items)
	}
	l.requeueRemovals(0)
	for id := range l.inFlight.deletions {
		l.deletions[id] = struct{}{}
	}
	l.inFlight = nil
}

// announceLeadership queues a new leader epoch for all replicas, and the new state for all brokers.
func (bu *brokerUpdates) announceLeadership(id partition.ID, p *cluster.Partition) {
	bu.announceShrink(id, p)
	bu.news.others.Add(p.Slot())
}

// announceShrink is announceLeadership for a partition whose ISR has merely shrunk.
func (bu *brokerUpdates) announceShrink(id partition.ID, p *cluster.Partition) {
	if len(bu.byBroker) == 0 {
		return // the claim has just begun: brokers will be sent everything
	}
	if t, _ := bu.m.image.At(p.Slot()); t.Deleting {
		return
	}
	bu.epochs.add(p.Slot())
	for _, b := range p.VisibleAssignment().Replicas {
		if l := bu.byBroker[b]; l != nil {
			l.addLeaderAndISR(p.Slot(), bu.m.reassignments.isNewOn(b, id, p))
			l.endDelay(id)
		}
	}
	if p.Known {
		bu.announced.Add(p.Slot())
	}
}

// announceMetadata queues a partition's state for all brokers, if it has one.
func (bu *brokerUpdates) announceMetadata(p *cluster.Partition) {
	if t, _ := bu.m.image.At(p.Slot()); p.Known && !t.Deleting {
		bu.announced.Add(p.Slot())
		bu.news.others.Add(p.Slot())
	}
}

// flushAnnounced adds what one event has changed to the pending updates of all brokers at once, because there may be hundreds of states.
func (bu *brokerUpdates) flushAnnounced() {
	if bu.announced.Len() > 0 {
		bu.announce(&bu.announced)
		bu.announced.Clear()
	}
}

// announceHosted queues the states of a broker's partitions for all brokers.
func (bu *brokerUpdates) announceHosted(broker int32) {
	var news cluster.Slots
	for slot := range bu.m.image.HostedBy(broker).All() {
		if t, p := bu.m.image.At(slot); p.Known && !t.Deleting {
			news.Add(slot)
		}
	}
	bu.announce(&news)
}

// announce queues the states of some partitions for all brokers.
func (bu *brokerUpdates) announce(news *cluster.Slots) {
	bu.changes++
	bu.bodies = slices.DeleteFunc(bu.bodies, func(b *metadataBody) bool { return b.sent.Intersects(news) })
	for _, l := range bu.byBroker {
		l.metadata.AddAll(news)
	}
}

// isUpToDate reports whether the broker has no pending updates for a partition.
func (l *pendingUpdates) isUpToDate(slot int32) bool {
	return !l.leaderAndISR.Has(slot) && !l.metadata.Has(slot) && (l.inFlight == nil || !l.inFlight.items.Has(slot))
}

// confirmedByLeaders removes the partitions whose connected leaders have confirmed the newest state, up to the first one for which that is not so, or
// which a replaced leader may still lead. It reports whether none is left.
func (bu *brokerUpdates) confirmedByLeaders(slots *cluster.Slots) bool {
	var done cluster.Slots
	defer func() { slots.RemoveAll(&done) }()
	for slot := range slots.All() {
		_, p := bu.m.image.At(slot)
		l := bu.byBroker[p.State.Leader]
		if l != nil && l.up && l.lacksLeaderAndISR(slot) || bu.mayHaveReplaced(p) {
			return false
		}
		done.Add(slot)
	}
	return true
}

// knownToAll reports whether all connected brokers have confirmed the metadata of some partitions, and their replicas LeaderAndIsr.
func (bu *brokerUpdates) knownToAll(slots *cluster.Slots) bool {
	for _, l := range bu.byBroker {
		if l.up && (l.metadata.Intersects(slots) || l.leaderAndISR.Intersects(slots) || l.inFlight != nil && l.inFlight.kind != StopReplica && l.inFlight.items.Intersects(slots)) {
			return false
		}
	}
	return true
}

// lacksLeaderAndISR reports whether the broker has not confirmed the newest LeaderAndIsr of a partition.
func (l *pendingUpdates) lacksLeaderAndISR(slot int32) bool {
	return l.leaderAndISR.Has(slot) || l.inFlight != nil && l.inFlight.kind == LeaderAndISR && l.inFlight.items.Has(slot)
}
