package planner

import (
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"
)

// After a power failure of the whole cluster, some brokers may never return. A partition waits for such a broker only if its replica may have records
// that the online replicas have lost. The partition states say who is in sync and since when, but not since when a broker is offline, nor when the power
// failed. So the active Baton records that in ZooKeeper for the next one:
//
//   - when a broker registers, because its replicas catch up from then on;
//   - a minute after a replica has left an ISR, or a registration has ended. This shows that the others have gone on without it
//     for that long;
//   - while partitions wait for a comparison of their logs (comparison_history.go);
//   - when it finds replicas that elections should avoid (replica_history.go);
//   - when an online broker does not delete a removed replica (removal_history.go).
//
// Nothing is recorded while all replicas are in sync and complete.

// BrokerHistory is the content of /baton/brokers. Its times are durations before it was written.
type BrokerHistory struct {
	ControllerEpoch epoch.Controller // the epoch of the controller that wrote the history
	// Seen is when the cluster was seen alive last. It is above 0 if a Baton wrote this right after its claim.
	Seen Millis
	// Offline has the offline brokers with replicas, and Registered those that have registered in the minute before.
	Offline, Registered []BrokerSince
	// Unknown are ids in assignments that were never a broker's.
	Unknown []int32
	// LossFor is how much longer elections take the long wait, because a log has lost records.
	LossFor Millis
	// Compared has how far the registered brokers have come, while logs are compared.
	Compared []ComparedBroker
	// Incomplete has the replicas that elections avoid.
	Incomplete []IncompleteReplicas
	// Removed has the replicas that online brokers have yet to delete.
	Removed []RemovedReplica
	Age     Millis // the time since it was written; only set when it is read
}

// BrokerSince is a broker, and since when something is true of it.
type BrokerSince struct {
	ID  int32
	For Millis
}

// SaveBrokerHistory writes /baton/brokers.
type SaveBrokerHistory struct{ BrokerHistory }

func (SaveBrokerHistory) write() {}

const (
	// longAgo stands for an unknown time.
	longAgo Millis = 10 * 365 * 24 * 3_600_000
	// recordAfter is how long after an ISR change the history is recorded. It exceeds sameCause, because the times of ISR changes are rounded to a second,
	// and one write is enough for the changes of a second.
	recordAfter = sameCause + 2_500
	// retrySaveAfter is the pause after a failed write.
	retrySaveAfter Millis = 5_000
	// recordUnknownAfter is how long after their discovery ids are recorded that were never a broker's.
	recordUnknownAfter Millis = 5_000
	// maxAbsences is how many absences are kept of one broker.
	maxAbsences = 8
)

// absence is a time in which a broker was offline. A restart that is faster than the broker's session expires is an absence of no length.
type absence struct{ from, until Millis }

// brokerHistory is when brokers were offline, also before the claim.
type brokerHistory struct {
	base
	absences map[int32][]absence // when each broker was offline, oldest first; the last period may not have ended
	// outOfSync has the last ISR changes before the claim, in seconds, of the partitions in whose ISRs a broker was not, by slot. It has the brokers that
	// have not been seen alive since. Later ISR changes say nothing about them.
	outOfSync map[int32]map[int32]int32
	// connected has the first registration of each broker under this claim that has accepted a connection.
	connected map[int32]epoch.Broker
	recorded  bool   // ZooKeeper has a history
	seenAt    Millis // when the previous active Baton saw the cluster last; long ago if that is not known
	// replaced: another controller was active since the history was written, and brokers may have caught up under it.
	replaced bool
	// unknown says which ids in assignments were never a broker's, of those that have not been registered since the claim.
	unknown map[int32]bool
	// initialised are the partitions whose first state this controller has written. everRegistered are all brokers that were registered since the
	// claim.
	initialised    cluster.Slots
	everRegistered map[int32]bool

	comparisons comparisonHistory
	incomplete  cluster.Slots // the partitions whose incomplete replicas are recorded
	removed     []RemovedReplica
	provenUpTo  map[int32]epoch.Partition // IncompleteReplicas.UpTo of the last record, by slot

	due    []Millis // the times at which the history is written, sorted and without duplicates
	saving bool
}

func (bh *brokerHistory) reset(m *Machine) {
	*bh = brokerHistory{base: base{m}, absences: map[int32][]absence{}, outOfSync: map[int32]map[int32]int32{}, connected: map[int32]epoch.Broker{}, unknown: map[int32]bool{},
		everRegistered: map[int32]bool{}, seenAt: m.now - longAgo, comparisons: comparisonHistory{brokers: map[int32]brokerProgress{}}}
}

// load handles what the previous active Baton has recorded, nil if there is nothing. The image has to be complete.
func (bh *brokerHistory) load(h *BrokerHistory) {
	if h != nil {
		at := bh.m.now - h.Age
		bh.recorded, bh.seenAt, bh.replaced = true, at-h.Seen, h.ControllerEpoch+1 != bh.m.fence.Epoch
		bh.loadComparisons(h, at)
		bh.loadIncomplete(h)
		bh.removed = h.Removed
		for _, b := range h.Offline {
			bh.absences[b.ID] = []absence{{at - b.For, never}}
		}
		for _, b := range h.Registered {
			bh.absences[b.ID] = []absence{{at - b.For, at - b.For}}
		}
		if !bh.replaced {
			bh.saveAt(bh.m.now) // with this controller epoch, so that the next claim can use it, too
		}
		for _, id := range h.Unknown {
			if bh.m.image.Broker(id) == nil && !bh.isInSync(id) {
				bh.unknown[id] = true
			}
		}
	}
	for _, b := range bh.m.image.Brokers() {
		bh.endAbsence(b.ID)
		bh.everRegistered[b.ID] = true
	}
	for _, id := range bh.m.image.UnreadableBrokers() {
		bh.endAbsence(id)
	}
	bh.addOfflineHosts()
	bh.findUnknown(bh.m.image.OfflineHosts())
	bh.m.image.Each(func(_ *cluster.Topic, p *cluster.Partition) {
		if !p.Known || len(p.State.ISR) >= len(p.Assignment.Replicas) {
			return
		}
		for _, b := range p.Assignment.Replicas {
			if p.State.ISR.Has(b) {
				continue
			}
			if bh.outOfSync[b] == nil {
				bh.outOfSync[b] = map[int32]int32{}
			}
			bh.outOfSync[b][p.Slot()] = p.ISRSince
		}
	})
	if len(bh.outOfSync) > 0 || len(bh.m.image.OfflineHosts()) > 0 { // offline members of an ISR leave it only when the partition has a leader again
		bh.saveAt(bh.m.now + recordAfter)
	}
}

func (bh *brokerHistory) forgetPartition(_ partition.ID, p *cluster.Partition) {
	bh.initialised.Remove(p.Slot())
	bh.incomplete.Remove(p.Slot())
	delete(bh.provenUpTo, p.Slot())
	for _, out := range bh.outOfSync {
		delete(out, p.Slot())
	}
}

// addOfflineHosts adds brokers that have replicas and have been offline since before the claim. They may have been online until then.
func (bh *brokerHistory) addOfflineHosts() {
	for _, id := range bh.m.image.OfflineHosts() {
		if !bh.isAbsent(id) && !slices.Contains(bh.m.image.UnreadableBrokers(), id) {
			bh.addAbsence(id, absence{bh.m.claimedAt, never})
		}
	}
}

// findUnknown finds ids that were never a broker's. The partition states only show that until they change.
func (bh *brokerHistory) findUnknown(ids []int32) {
	for _, id := range ids {
		if _, checked := bh.unknown[id]; checked || bh.m.image.Broker(id) != nil || bh.everRegistered[id] {
			continue
		}
		bh.unknown[id] = bh.neverInSync(id)
		if bh.unknown[id] {
			bh.saveAt(bh.m.now + recordUnknownAfter)
		}
	}
}

// isInSync reports whether a broker is in an ISR.
func (bh *brokerHistory) isInSync(broker int32) bool {
	for slot := range bh.m.image.HostedBy(broker).All() {
		if _, p := bh.m.image.At(slot); p.State.ISR.Has(broker) {
			return true
		}
	}
	return false
}

func (bh *brokerHistory) isAbsent(broker int32) bool {
	all := bh.absences[broker]
	return len(all) > 0 && all[len(all)-1].until == never
}

func (bh *brokerHistory) addAbsence(broker int32, a absence) {
	all := append(bh.absences[broker], a)
	bh.absences[broker] = all[max(0, len(all)-maxAbsences):]
}

func (bh *brokerHistory) endAbsence(broker int32) {
	if bh.isAbsent(broker) {
		all := bh.absences[broker]
		all[len(all)-1].until = bh.m.now
	}
}

// brokerOffline is called when a registration has ended.
func (bh *brokerHistory) brokerOffline(broker int32) {
	bh.addAbsence(broker, absence{bh.m.now, never})
	bh.forgetProgress(broker)
	if bh.m.image.HostedBy(broker).Len() > 0 {
		bh.saveAt(bh.m.now + recordAfter) // its replicas may have left the ISRs long before its session expired
	}
}

// brokerRegistered is called for each registration after the claim.
func (bh *brokerHistory) brokerRegistered(broker int32) {
	bh.everRegistered[broker] = true
	delete(bh.unknown, broker)
	bh.forgetProgress(broker)
	delete(bh.outOfSync, broker)
	if bh.isAbsent(broker) {
		bh.endAbsence(broker)
	} else {
		bh.addAbsence(broker, absence{bh.m.now, bh.m.now})
	}
	if bh.recorded {
		bh.saveAt(bh.m.now)
		bh.saveAt(bh.m.now + recordAfter)
		bh.tick()
	}
}

// firstState is called when a partition has its first state.
func (bh *brokerHistory) firstState(p *cluster.Partition) {
	bh.initialised.Add(p.Slot())
	bh.findUnknown(p.Assignment.Replicas)
}

// isrShrunk is called when a replica has left an ISR.
func (bh *brokerHistory) isrShrunk() { bh.saveAt(bh.m.now + recordAfter) }

// channelUp is called when a broker has accepted a connection.
func (bh *brokerHistory) channelUp(e ChannelUp) {
	if _, known := bh.connected[e.Broker]; !known {
		bh.connected[e.Broker] = e.Epoch
		delete(bh.outOfSync, e.Broker)
	}
}

// saveAt has the history written at a time, or up to a second earlier.
func (bh *brokerHistory) saveAt(at Millis) {
	i, found := slices.BinarySearch(bh.due, at)
	if !found && (i == 0 || bh.due[i-1] < at-1_000) {
		bh.due = slices.Insert(bh.due, i, at)
	}
}

// tick writes the history when it is due.
func (bh *brokerHistory) tick() {
	if bh.saving || len(bh.due) == 0 || bh.m.now < bh.due[0] {
		return
	}
	bh.due = slices.DeleteFunc(bh.due, func(at Millis) bool { return at <= bh.m.now })
	bh.saving = true
	h := bh.current()
	bh.m.write(SaveBrokerHistory{h}, func(r Result) {
		if h.LossFor > 0 { // also after a failure: a znode that cannot be written must not keep damaged replicas in the ISR
			bh.comparisons.lossUnsaved = false
		}
		bh.saving = false
		if r.Outcome != Applied {
			bh.saveAt(bh.m.now + retrySaveAfter)
			return
		}
		bh.recorded = true
	})
}

// current returns what the next active Baton has to know.
func (bh *brokerHistory) current() BrokerHistory {
	h := BrokerHistory{ControllerEpoch: bh.m.fence.Epoch, Removed: bh.removed}
	if bh.m.now < bh.m.claimedAt+recordAfter { // brokers may still be registered that have failed before the claim
		h.Seen = bh.m.now - bh.seenAt
	}
	bh.addComparisons(&h)
	bh.addIncomplete(&h)
	bh.addOfflineHosts()
	for _, id := range ordered.Keys(bh.absences) {
		last := bh.absences[id][len(bh.absences[id])-1]
		if bh.replaced {
			last.from = max(last.from, bh.m.claimedAt)
		}
		switch {
		case last.until == never && bh.m.image.HostedBy(id).Len() > 0:
			h.Offline = append(h.Offline, BrokerSince{id, bh.m.now - last.from})
		case last.until != never && bh.m.now-last.until < recordAfter:
			h.Registered = append(h.Registered, BrokerSince{id, bh.m.now - last.until})
		}
		if bh.unknown[id] {
			h.Unknown = append(h.Unknown, id)
		}
	}
	return h
}

// failedAt returns the earliest time at which the leader may have failed that a partition loses now. Unless the leader was seen alive under this claim,
// that can be long ago: the power may have been off, and registrations from before may still exist.
func (bh *brokerHistory) failedAt(p *cluster.Partition, leader int32) Millis {
	if first, connected := bh.connected[leader]; connected && (p.Seen == 0 || first <= epoch.Broker(p.Seen)) {
		return bh.m.now
	}
	return bh.seenAt
}

// caughtUpUntil returns the latest time at which a replica outside of the ISR may have had all records, if its partition has been offline since a time. A
// replica may have been about to join the ISR if its broker had registered after the last ISR change.
func (bh *brokerHistory) caughtUpUntil(p *cluster.Partition, broker int32, offlineSince Millis) Millis {
	changed := p.ISRSince
	if at, ok := bh.outOfSync[broker][p.Slot()]; ok {
		changed = at
	}
	until := Millis(changed+1) * 1000
	all := bh.absences[broker]
	for len(all) > 0 && all[len(all)-1].from > offlineSince {
		all = all[:len(all)-1]
	}
	if len(all) == 0 {
		return until
	}
	last := all[len(all)-1]
	if last.until <= offlineSince {
		return max(until, last.until)
	}
	if bh.replaced && last.from < bh.m.claimedAt && until > bh.seenAt {
		return min(until, bh.m.claimedAt) // the broker may have returned under the other controller
	}
	if len(all) > 1 {
		until = max(until, all[len(all)-2].until)
	}
	return min(until, last.from)
}
