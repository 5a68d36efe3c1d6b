package kernel

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
)

// After a power failure of the whole cluster, some brokers may never return. A partition waits for such a broker only if its replica may
// have records that the online replicas have lost. The partition states say who is in sync and since when, but not since when a broker is
// offline, nor when the power failed. So the active Baton records that in ZooKeeper for the next one:
//
//   - when a broker registers, because its replicas catch up from then on;
//   - a minute after a replica has left an ISR, or a registration has ended. This shows that the others have gone on without it
//     for that long;
//   - while partitions wait for a comparison of their logs (history_comparisons.go, history_waits.go);
//   - when it finds replicas that elections should avoid (history_replicas.go);
//   - when a broker does not delete a removed replica (reassign/removal_history.go), or a deleted topic (history_deletions.go);
//   - when the brokers' min.insync.replicas changes (broker_settings.go);
//   - before it starts a copy, which may have to be deleted, and when that ends;
//   - when a broker has returned that was offline under another controller (history_uncompared.go);
//   - every two minutes while a record in ZooKeeper could make the next Baton delete a log (history_backups.go).
//
// Nothing else is recorded while all replicas are in sync and complete.

const (
	// LongAgo stands for an unknown time.
	LongAgo api.Millis = 10 * 365 * 24 * 3_600_000
	// recordAfter is how long after an ISR change the history is recorded. It exceeds SameCause, because the times of ISR changes are rounded
	// to a second, and one write is enough for the changes of a second.
	recordAfter = SameCause + 2_500
	// RetrySaveAfter is the pause after a failed write.
	RetrySaveAfter api.Millis = 5_000
	// recordUnknownAfter is how long after their discovery ids are recorded that were never a broker's.
	recordUnknownAfter api.Millis = 5_000
)

// historyWriter says who has written the history that ZooKeeper has.
type historyWriter uint8

const (
	noTerm historyWriter = iota // there is none, so a registration has nothing to correct
	earlierTerm
	thisTerm
)

// History is when brokers were offline, also before the claim.
type History struct {
	base
	brokers map[int32]*brokerRecord
	// unseen has the records whose outOfSync may have entries, so that forgetting a partition needs no look at each broker.
	unseen []*brokerRecord

	writtenBy historyWriter
	seenAt    api.Millis // when the previous active Baton saw the cluster last; long ago if that is not known
	// oldestState is when the oldest partition state was written, if no Baton has recorded a history. Otherwise it is long ago.
	oldestState api.Millis
	// replaced: another controller was active since the history was written, and brokers may have caught up under it.
	replaced bool
	// uncompared has the brokers that another controller may have passed over; see history_uncompared.go.
	uncompared isr.Set
	// initialised are the partitions whose first state this controller has written.
	initialised cluster.Slots

	comparisons comparisonHistory
	incomplete  cluster.Slots // the partitions whose incomplete replicas are recorded
	removed     []api.RemovedReplica
	deletions   deletionHistory
	provenUpTo  map[int32]epoch.Partition // IncompleteReplicas.UpTo of the last record, by slot

	doubtedAtClaim, jobFromBackup bool // see history_backups.go

	savedAt   api.Millis   // when the last write was sent
	due       []api.Millis // the times at which the history is written, sorted and without duplicates
	saving    bool
	urgent    bool     // the next write does not wait for a tick
	afterSave []func() // what waits for the next write, whether that succeeds or not

	// FirstFailure returns the earliest time at which a replicated partition that is offline may have lost its leader, never if there is none.
	FirstFailure func() api.Millis
}

func (bh *History) Reset(ctx *Context) {
	*bh = History{
		base:         base{ctx: ctx},
		brokers:      map[int32]*brokerRecord{},
		FirstFailure: func() api.Millis { return Never },
		seenAt:       ctx.Now - LongAgo,
		oldestState:  ctx.Now - LongAgo,
		savedAt:      ctx.Now - LongAgo,
	}
}

// Load handles what the previous active Baton has recorded, nil if there is nothing. The image has to be complete. Its durations become
// times of this machine. Removals are dropped if the record may be from a backup, because they delete logs. The image then corrects the
// record: registered brokers are online, and other hosts count as offline only since the claim, which makes elections wait for them. Last,
// it keeps when replicas left their ISRs, before new states hide that.
func (bh *History) Load(h *api.BrokerHistory) {
	if h != nil {
		at := bh.ctx.Now - h.Age
		bh.writtenBy, bh.seenAt, bh.replaced = earlierTerm, at-h.Seen, h.ControllerEpoch+1 != bh.ctx.Fence.Epoch
		bh.loadComparisons(h, at)
		bh.loadIncomplete(h)
		bh.ctx.BrokerSettings.load(h, at)
		bh.savedAt, bh.doubtedAtClaim = at, MayBeFromBackup(h) || h.JobFromBackup
		if !MayBeFromBackup(h) {
			bh.removed = h.Removed
		}
		for _, b := range h.Offline {
			bh.edit(b.ID).absences = []absence{{at - b.For, Never}}
		}
		for _, b := range h.Registered {
			r := bh.edit(b.ID)
			if !r.isAbsent() {
				r.absences = []absence{{from: at - b.For}}
			}
			r.absences[0].until = at - b.For
		}
		if !bh.replaced {
			bh.saveAt(bh.ctx.Now) // with this controller epoch, so that the next claim can use it, too
		}
		for _, id := range h.Unknown {
			if bh.ctx.Image.Broker(id) == nil && !bh.isInSync(id) {
				r := bh.edit(id)
				r.unknown, r.checked = true, true
			}
		}
	}
	for _, b := range bh.ctx.Image.Brokers() {
		bh.edit(b.ID).markRegistered(bh.ctx.Now)
	}
	for _, id := range bh.ctx.Image.UnreadableBrokers() {
		bh.edit(id).markRegistered(bh.ctx.Now)
	}
	bh.addOfflineHosts()
	bh.loadUncompared(h)
	bh.findUnknown(bh.ctx.Image.OfflineHosts())
	if h == nil {
		bh.oldestState = bh.ctx.Now
	}
	bh.ctx.Image.Each(func(_ *cluster.Topic, p *cluster.Partition) {
		if p.Known {
			bh.oldestState = min(bh.oldestState, api.Millis(p.ISRSince)*1000)
		}
		if !p.Known || len(p.State.ISR) >= len(p.Assignment.Replicas) {
			return
		}
		for _, b := range p.Assignment.Replicas {
			if p.State.ISR.Has(b) {
				continue
			}
			r := bh.edit(b)
			if r.outOfSync == nil {
				r.outOfSync, bh.unseen = map[int32]int32{}, append(bh.unseen, r)
			}
			r.outOfSync[p.Slot()] = p.ISRSince
		}
	})
	// Offline members of an ISR leave it only when the partition has a leader again.
	if len(bh.unseen) > 0 || len(bh.ctx.Image.OfflineHosts()) > 0 {
		bh.saveAt(bh.ctx.Now + recordAfter)
	}
}

func (bh *History) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	bh.initialised.Remove(p.Slot())
	bh.incomplete.Remove(p.Slot())
	delete(bh.provenUpTo, p.Slot())
	bh.unseen = slices.DeleteFunc(bh.unseen, func(r *brokerRecord) bool { return len(r.outOfSync) == 0 })
	for _, r := range bh.unseen {
		delete(r.outOfSync, p.Slot())
	}
}

// addOfflineHosts adds brokers that have replicas and have been offline since before the claim. They may have been online until then.
func (bh *History) addOfflineHosts() {
	for _, id := range bh.ctx.Image.OfflineHosts() {
		if !bh.of(id).isAbsent() && !slices.Contains(bh.ctx.Image.UnreadableBrokers(), id) {
			bh.edit(id).addAbsence(absence{bh.ctx.ClaimedAt, Never})
		}
	}
}

// findUnknown finds ids that were never a broker's. The partition states only show that until they change.
func (bh *History) findUnknown(ids []int32) {
	for _, id := range ids {
		if r := bh.of(id); r.checked || r.everRegistered || bh.ctx.Image.Broker(id) != nil {
			continue
		}
		r := bh.edit(id)
		if r.unknown, r.checked = bh.neverInSync(id), true; r.unknown {
			bh.saveAt(bh.ctx.Now + recordUnknownAfter)
		}
	}
}

// isInSync reports whether a broker is in an ISR.
func (bh *History) isInSync(broker int32) bool {
	for slot := range bh.ctx.Image.HostedBy(broker).All() {
		if _, p := bh.ctx.Image.At(slot); p.State.ISR.Has(broker) {
			return true
		}
	}
	return false
}

// BrokerOffline is called when a registration has ended.
func (bh *History) BrokerOffline(broker int32) {
	bh.edit(broker).addAbsence(absence{bh.ctx.Now, Never})
	bh.forgetProgress(broker)
	if bh.ctx.Image.HostedBy(broker).Len() > 0 {
		bh.saveAt(bh.ctx.Now + recordAfter) // its replicas may have left the ISRs long before its session expired
	}
}

// BrokerRegistered is called for each registration after the claim. A stored history is corrected at once: the next Baton would take the
// broker for offline, and not wait for the records that it gets from now on.
func (bh *History) BrokerRegistered(broker int32) {
	bh.forgetProgress(broker)
	r := bh.edit(broker)
	r.unknown, r.outOfSync = false, nil
	if !r.isAbsent() {
		r.addAbsence(absence{bh.ctx.Now, bh.ctx.Now})
	}
	r.markRegistered(bh.ctx.Now)
	if bh.writtenBy != noTerm {
		bh.saveAt(bh.ctx.Now + recordAfter)
		bh.saveNow()
	}
}

// FirstState is called when a partition has its first state.
func (bh *History) FirstState(p *cluster.Partition) {
	bh.initialised.Add(p.Slot())
	bh.findUnknown(p.Assignment.Replicas)
}

// ISRShrunk is called when a replica has left an ISR.
func (bh *History) ISRShrunk() { bh.saveAt(bh.ctx.Now + recordAfter) }

// ChannelUp is called when a broker has accepted a connection. Unlike a registration, that proves that it runs, so its replicas may be
// catching up.
func (bh *History) ChannelUp(e api.ChannelUp) {
	if r := bh.edit(e.Broker); !r.connected {
		r.connected, r.firstConnected, r.outOfSync = true, e.Epoch, nil
	}
}

// saveAt has the history written at a time, or up to a second earlier.
func (bh *History) saveAt(at api.Millis) {
	i, found := slices.BinarySearch(bh.due, at)
	if !found && (i == 0 || bh.due[i-1] < at-1_000) {
		bh.due = slices.Insert(bh.due, i, at)
	}
}

// saveNow has the history written in this step, or as soon as the write in flight has ended.
func (bh *History) saveNow() {
	bh.saveAt(bh.ctx.Now)
	bh.urgent = true
	bh.Tick()
}

// Tick writes the history when it is due. One write is in flight at a time, so that an older history cannot replace a newer one, and a
// failed write is repeated. Deletions continue only after a write that was built after they began to wait.
func (bh *History) Tick() {
	if !bh.urgent {
		bh.reviewDeletions()
	}
	if bh.saving || len(bh.due) == 0 || bh.ctx.Now < bh.due[0] {
		return
	}
	bh.due = slices.DeleteFunc(bh.due, func(at api.Millis) bool { return at <= bh.ctx.Now })
	bh.saving, bh.urgent, bh.savedAt = true, false, bh.ctx.Now
	h, waiting, afterSave := bh.current(), bh.deletions.waiting, bh.afterSave
	bh.deletions.waiting, bh.afterSave = nil, nil
	bh.noteStoredOrders(h.Deletions)
	bh.ctx.Write(api.SaveBrokerHistory{BrokerHistory: h}, func(r api.Result) {
		if h.LossFor > 0 { // also after a failure: a znode that cannot be written must not keep damaged replicas in the ISR
			bh.comparisons.lossUnsaved = false
		}
		bh.ordersWritten(h.Deletions, r)
		bh.continueDeletions(waiting, r)
		for _, then := range afterSave {
			then()
		}
		if bh.saving = false; r.Outcome == api.Applied {
			bh.writtenBy = thisTerm
		} else {
			bh.saveAt(bh.ctx.Now + RetrySaveAfter)
		}
		if bh.urgent && r.Outcome == api.Applied || len(bh.afterSave) > 0 {
			bh.Tick()
		}
	})
}

// current returns what the next active Baton has to know. Times become durations before now, because Batons share no clock. In doubt, it
// says that the cluster was seen earlier and that a broker went offline later, so that the next Baton waits for more replicas and never for
// fewer. It marks the waits and the deletions as stored, so its result has to be written.
func (bh *History) current() api.BrokerHistory {
	h := api.BrokerHistory{ControllerEpoch: bh.ctx.Fence.Epoch, Removed: bh.removed, JobFromBackup: bh.jobFromBackup,
		Uncompared: bh.uncompared}
	if bh.ctx.Now < bh.ctx.ClaimedAt+recordAfter { // brokers may still be registered that have failed before the claim
		h.Seen = bh.ctx.Now - bh.seenAt
	}
	h.Seen = max(h.Seen, bh.ctx.Now-min(bh.FirstFailure(), bh.ctx.Now))
	bh.updateDeletions()
	h.Deletions = bh.deletions.stored
	bh.addComparisons(&h)
	bh.addIncomplete(&h)
	bh.ctx.BrokerSettings.addTo(&h)
	bh.addOfflineHosts()
	for _, id := range ordered.Keys(bh.brokers) {
		r := bh.brokers[id]
		if len(r.absences) == 0 {
			continue
		}
		last := r.absences[len(r.absences)-1]
		if bh.replaced {
			last.from = max(last.from, bh.ctx.ClaimedAt)
		}
		justRegistered := last.until != Never && bh.ctx.Now-last.until < recordAfter
		if (last.until == Never || justRegistered && last.from < last.until) && bh.ctx.Image.HostedBy(id).Len() > 0 {
			h.Offline = append(h.Offline, api.BrokerSince{ID: id, For: bh.ctx.Now - last.from})
		}
		if justRegistered {
			h.Registered = append(h.Registered, api.BrokerSince{ID: id, For: bh.ctx.Now - last.until})
		}
		if r.unknown {
			h.Unknown = append(h.Unknown, id)
		}
	}
	return h
}

// OfflineSince returns since when a broker is known to have been offline without a break, never if it is not offline.
func (bh *History) OfflineSince(broker int32) api.Millis {
	switch all := bh.of(broker).absences; {
	case !bh.of(broker).isAbsent():
		return Never
	case bh.replaced: // it may have been online under the other controller
		return max(all[len(all)-1].from, bh.ctx.ClaimedAt)
	default:
		return all[len(all)-1].from
	}
}

// ReturnedAt returns when an online broker has registered, or long ago if that is not known.
func (bh *History) ReturnedAt(broker int32) api.Millis {
	if all := bh.of(broker).absences; len(all) > 0 && !bh.of(broker).isAbsent() {
		return all[len(all)-1].until
	}
	return bh.ctx.Now - LongAgo
}

// SeenAt returns when the previous active Baton saw the cluster last. No partition that was offline at the claim lost its leader earlier.
func (bh *History) SeenAt() api.Millis { return bh.seenAt }

// OldestState returns a time at which the cluster has worked, in case no Baton has recorded one. It is long ago otherwise.
func (bh *History) OldestState() api.Millis { return bh.oldestState }

// FailedAt returns the earliest time at which the leader may have failed that a partition loses now. Unless the leader was seen alive under
// this claim, that can be long ago: the power may have been off, and registrations from before may still exist.
func (bh *History) FailedAt(p *cluster.Partition, leader int32) api.Millis {
	if r := bh.of(leader); r.connected && (p.Seen == 0 || r.firstConnected <= epoch.Broker(p.Seen)) {
		return bh.ctx.Now
	}
	return bh.seenAt
}

// CaughtUpUntil returns the latest time at which a replica outside of the ISR may have had all records, if its partition has been offline
// since a time between offlineSince and latest. A replica may have been about to join the ISR if its broker had registered after the last
// ISR change. It cannot have caught up while its broker was offline. An election waits for the replica if this time is close to the
// leader's failure, so a result that is too late costs a wait, and one that is too early can cost records.
func (bh *History) CaughtUpUntil(p *cluster.Partition, broker int32, offlineSince, latest api.Millis) api.Millis {
	changed := p.ISRSince
	if at, ok := bh.of(broker).outOfSync[p.Slot()]; ok {
		changed = at
	}
	until := api.Millis(changed+1) * 1000
	all := bh.of(broker).absences
	if len(all) > 0 && offlineSince == bh.seenAt && bh.seenAt < all[0].until && all[0].until < min(bh.ctx.ClaimedAt, latest) {
		return max(until, all[0].until) // the leader may have failed at any time before the claim, also after this registration
	}
	// Absences that began after the partition went offline say nothing about its records.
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
	if bh.replaced && last.from < bh.ctx.ClaimedAt && until > bh.seenAt {
		return min(until, bh.ctx.ClaimedAt) // the broker may have returned under the other controller
	}
	if len(all) > 1 {
		until = max(until, all[len(all)-2].until)
	}
	return min(until, last.from)
}

func (bh *History) DropBroker(id int32) {
	bh.LogsCompared(id)
	bh.forgetProgress(id)
	delete(bh.brokers, id)
}

func (bh *History) Verify(v *Violations) {
	v.Require(slices.IsSorted(bh.due) && len(slices.Compact(slices.Clone(bh.due))) == len(bh.due),
		"the writes of the brokers' history are out of order, or one is due twice")
	v.Require(bh.ctx.Image.HasSlots(&bh.initialised), "an initialised partition is not in the image")
	for b, r := range bh.brokers {
		v.Require(len(r.absences) <= maxAbsences && !(r.isAbsent() && bh.ctx.Image.Broker(b) != nil),
			"a broker has too many absences, or is absent while it is registered")
	}
}

// SameCause is how long before its leader a replica may have gone offline from the same cause, such as a power loss.
const SameCause api.Millis = election.SameCauseMS

// RecordRemovals replaces the replicas that brokers have yet to delete, and has them written with the next tick.
func (bh *History) RecordRemovals(all []api.RemovedReplica) {
	bh.removed = all
	bh.saveAt(bh.ctx.Now)
}

// SaveThen has the history written at once, and then calls a function. A failure of the write does not delay that.
func (bh *History) SaveThen(then func()) {
	bh.afterSave = append(bh.afterSave, then)
	bh.saveNow()
}
