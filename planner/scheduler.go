package planner

import (
	"cmp"
	"math"
	"slices"

	"baton/cluster"
	"baton/isr"
	"baton/partition"
	"baton/planner/internal/outbox"
)

// scheduler selects the partitions to decide next, and keeps the state writes in flight.
type scheduler struct {
	base
	work *workTable[decisionWork]
	// pending partitions are decided before the step ends, or in later steps if there are many. Those of pendingUrgent are decided first.
	pending, pendingUrgent cluster.Slots
	pendingRemoved         map[partition.ID]struct{} // partitions to decide that do not exist any more
	sliced                 bool                      // pending partitions are deferred to later steps
	deferred               deferred                  // the pending partitions that earlier steps have deferred
	// inflight has at most one write for each partition. The partition is decided again after it.
	inflight writesInFlight
	// shrinks are writes that follow all other writes of the step; see propose.
	shrinks []Write
	retries workIndex // partitions with a retryAt
}

// decisionWork is what is pending for the next decision of a partition. The write of its state is not part of it: after a broker failure
// that is all that most partitions have, so it is kept by slot.
type decisionWork struct {
	trigger   *Trigger           // why it is decided, while the decision has to wait
	retryAt   Millis             // when it is decided again, after a failed write
	conflicts int                // version conflicts in a row, fewer than maxConflicts
	newEpoch  partition.Strategy // why it needs a new leader epoch, although its leader stays
	epochFor  *Asked             // the request that has moved its leader, if newEpoch is SecondEpoch
}

func (w decisionWork) empty() bool {
	return w.trigger == nil && w.newEpoch == "" && w.retryAt == 0 && w.conflicts == 0
}

func (sc *scheduler) reset(m *Machine) {
	*sc = scheduler{base: base{m}, work: newWorkTable[decisionWork](&m.work), pendingRemoved: map[partition.ID]struct{}{}}
}

func (sc *scheduler) tick() {
	for id, w := range sc.work.each(&sc.retries, func(w *decisionWork) bool { return w.retryAt != 0 }) {
		if w.retryAt <= sc.m.now {
			w.retryAt = 0
			sc.recheck(id)
		}
	}
}

func (sc *scheduler) forgetPartition(id partition.ID, p *cluster.Partition) {
	sc.pendingRemoved[id] = struct{}{} // open calls about its assignment are answered
	if c := sc.inflight.of(p); c != nil {
		sc.inflight.remove(c)
	}
	sc.pending.Remove(p.Slot())
	sc.pendingUrgent.Remove(p.Slot())
}

// isPostponed reports whether a partition's decision waits for something.
func (sc *scheduler) isPostponed(id partition.ID) bool { return sc.work.of(id).trigger != nil }

// isSettled reports whether a partition needs neither a postponed decision nor a new leader epoch.
func (sc *scheduler) isSettled(id partition.ID) bool {
	w := sc.work.of(id)
	return w.trigger == nil && w.newEpoch == ""
}

// needEpoch notes that a partition needs a new leader epoch although its leader stays: its assignment was repaired or changed by a reassignment, or a
// replica ignores the epoch that it has.
func (sc *scheduler) needEpoch(id partition.ID, why partition.Strategy) {
	sc.work.add(id).newEpoch = why
}

// needSecondEpoch follows the write with which a job, a drain or the auto leader rebalance has moved a leader. The second epoch spares
// producers the back-off of the replaced leader; see internal/outbox/two_epochs.go. They do not wait for one that has left the ISR.
func (sc *scheduler) needSecondEpoch(c *change) {
	if c.To.ISR.Has(c.From.Leader) {
		w := sc.work.add(c.ID)
		w.newEpoch, w.epochFor = partition.SecondEpoch, c.Asked
	}
}

// epochAsker returns the request that a partition's second epoch belongs to.
func (sc *scheduler) epochAsker(id partition.ID) *Asked { return sc.work.of(id).epochFor }

// requestEpoch calls needEpoch unless the partition needs one already, and has it decided.
func (sc *scheduler) requestEpoch(id partition.ID, why partition.Strategy) {
	if sc.neededEpoch(id) == "" {
		sc.needEpoch(id, why)
		sc.recheck(id)
	}
}

// neededEpoch returns why a partition needs a new leader epoch, empty if it does not.
func (sc *scheduler) neededEpoch(id partition.ID) partition.Strategy {
	return sc.work.of(id).newEpoch
}

func (sc *scheduler) epochRaised(id partition.ID) { sc.work.of(id).newEpoch = "" }

// busy reports whether a partition's state is being written, or will be written again after a failure.
func (sc *scheduler) busy(id partition.ID, p *cluster.Partition) bool {
	return sc.inflight.of(p) != nil || sc.work.of(id).retryAt != 0
}

// start notes that the write of a change is in flight.
func (sc *scheduler) start(c *change) { sc.inflight.add(c) }

// finish reports whether the change was still in flight.
func (sc *scheduler) finish(c *change) bool { return sc.inflight.remove(c) }

// changeOf returns the change of a partition that is in flight, nil if there is none.
func (sc *scheduler) changeOf(p *cluster.Partition) *change { return sc.inflight.of(p) }

// beingWritten returns the partitions whose states are being written. The caller must not change the result.
func (sc *scheduler) beingWritten() *cluster.Slots { return &sc.inflight.slots }

// writeLast queues a write that follows all other writes of the step.
func (sc *scheduler) writeLast(w Write) { sc.shrinks = append(sc.shrinks, w) }

// appendShrinks appends these writes to the others.
func (sc *scheduler) appendShrinks(writes []Write) []Write {
	writes = append(writes, sc.shrinks...)
	clear(sc.shrinks)
	sc.shrinks = sc.shrinks[:0]
	if !sc.sliced { // a large change needs the memory again
		sc.shrinks = nil
	}
	return writes
}

// conflicted notes that a write was based on an outdated version. The partition is decided again at once, after maxConflicts with a pause.
func (sc *scheduler) conflicted(id partition.ID) {
	w := sc.work.add(id)
	w.conflicts++
	if w.conflicts >= maxConflicts {
		w.conflicts = 0
		sc.retryLater(id)
	}
}

func (sc *scheduler) applied(id partition.ID) { sc.work.of(id).conflicts = 0 }

func (sc *scheduler) retryLater(id partition.ID) {
	sc.work.add(id).retryAt = sc.m.now + sc.m.settings.RetryAfter
	sc.retries.add(id)
}

// delayed reports whether a partition's state may not be written yet, because the last write has failed.
func (sc *scheduler) delayed(id partition.ID) bool { return sc.work.of(id).retryAt > sc.m.now }

func (sc *scheduler) forgetFailures(id partition.ID) {
	w := sc.work.of(id)
	w.retryAt, w.conflicts = 0, 0
}

// take reports whether a partition is pending, and removes it from the pending ones.
func (sc *scheduler) take(slot int32) bool {
	if !sc.pending.Has(slot) {
		return false
	}
	sc.pending.Remove(slot)
	sc.pendingUrgent.Remove(slot)
	return true
}

// recheckAll marks all partitions as pending, without an order.
func (sc *scheduler) recheckAll() {
	sc.pending, sc.pendingUrgent = cluster.Slots{}, cluster.Slots{}
	sc.m.image.Each(func(_ *cluster.Topic, p *cluster.Partition) { sc.pending.Add(p.Slot()) })
}

func (sc *scheduler) recheckSlots(slots *cluster.Slots) { sc.pending.AddAll(slots) }

// anyBusy reports whether one of the partitions is pending or being written.
func (sc *scheduler) anyBusy(slots *cluster.Slots) bool {
	return slots.Intersects(&sc.inflight.slots) || slots.Intersects(&sc.pending)
}

// isSliced reports whether pending partitions are deferred to later steps.
func (sc *scheduler) isSliced() bool { return sc.sliced }

func (sc *scheduler) undecided() int { return sc.pending.Len() }

// progress returns how far the decisions have come.
func (sc *scheduler) progress() outbox.Progress {
	return outbox.Progress{Writing: &sc.inflight.slots, Pending: &sc.pending, Sliced: sc.sliced, ElectsLeaders: sc.pendingUrgent.Len()+sc.inflight.leaders > 0}
}

// canDecideMore reports whether another step could decide more partitions now.
func (sc *scheduler) canDecideMore() bool {
	return sc.pendingUrgent.Len() > 0 && sc.freeSlots(sc.inflight.losses) > 0 || sc.pending.Len() > 0 && sc.freeSlots(sc.inflight.slots.Len()) > 0
}

func (sc *scheduler) dropTrigger(id partition.ID) { sc.work.of(id).trigger = nil }

// keepTrigger keeps the trigger of a change that was not applied, for the next decision about the partition.
func (sc *scheduler) keepTrigger(id partition.ID, t *Trigger) {
	if sc.work.of(id).trigger == nil {
		sc.work.add(id).trigger = t
	}
}

// takeTrigger returns why a partition is decided: the trigger that was kept for it, or that of the step.
func (sc *scheduler) takeTrigger(id partition.ID, slot int32) *Trigger {
	t := sc.work.of(id).trigger
	if t == nil {
		return sc.triggerOf(slot)
	}
	sc.work.of(id).trigger = nil
	return t
}

// candidate is a partition that is decided in this step.
type candidate struct {
	id   partition.ID
	slot int32 // noSlot if the partition does not exist
}

const noSlot int32 = -1

const (
	// maxDecided limits the partitions that are decided in one step. They take some milliseconds, and an ISR change may have to wait for them.
	maxDecided = 2_000
	// firstDecided is the limit while no write is in flight. It is lower, so that ZooKeeper gets the first leaders early.
	firstDecided = 250
	// maxWritesInFlight is the number of state writes in flight at which no more partitions are decided. They keep ZooKeeper busy, and other writes,
	// such as ISR changes, wait for some hundredths of a second.
	maxWritesInFlight = 1_250
)

func compareCandidates(a, b candidate) int { return partition.Compare(a.id, b.id) }

// deferred are the pending partitions that a step has left to later ones, and the trigger of each.
type deferred struct {
	slots    cluster.Slots
	triggers []*Trigger // by slot; valid for those in slots
}

func (sc *scheduler) recheck(id partition.ID) {
	if p := sc.m.image.Partition(id); p != nil {
		sc.pending.Add(p.Slot())
	} else {
		sc.pendingRemoved[id] = struct{}{}
	}
}

// recheckFirst marks a partition as pending, before others.
func (sc *scheduler) recheckFirst(id partition.ID) {
	sc.recheck(id)
	if p := sc.m.image.Partition(id); p != nil {
		sc.pendingUrgent.Add(p.Slot())
	}
}

// recheckAllOn marks all partitions that a broker hosts as pending, first those that it leads.
func (sc *scheduler) recheckAllOn(broker int32) {
	hosted := sc.m.image.HostedBy(broker)
	sc.pending.AddAll(hosted)
	for slot := range hosted.All() {
		if _, p := sc.m.image.At(slot); p.Known && p.State.Leader == broker {
			sc.pendingUrgent.Add(slot)
		}
	}
}

// recheckLeaderless marks all offline partitions as pending.
func (sc *scheduler) recheckLeaderless() {
	sc.m.image.Each(func(_ *cluster.Topic, p *cluster.Partition) {
		if !p.Known || p.State.Leader == isr.NoLeader {
			sc.pending.Add(p.Slot())
		}
	})
}

func (sc *scheduler) recheckTopic(name string) {
	if t := sc.m.image.Topic(name); t != nil {
		for i := range t.Partitions {
			sc.recheck(partition.ID{Topic: name, Number: t.Partitions[i].Number})
		}
	}
}

// freeSlots returns how many more writes may be in flight. It returns 0 if there are only a few: small batches would lead to more small batches.
func (sc *scheduler) freeSlots(underWay int) int {
	most := cmp.Or(sc.m.settings.MaxUnderWay, maxWritesInFlight)
	if free := most - underWay; free >= min(firstDecided, most/4) {
		return free
	}
	return 0
}

// takePending returns the partitions to decide in this step, by topic and number. A claim decides all of them, because no other work can wait for
// it. Partitions that lost their leader wait only for writes of other such partitions.
func (sc *scheduler) takePending() []candidate {
	first, most := math.MaxInt, math.MaxInt
	if _, claims := sc.m.event.(Claimed); sc.m.event != nil && !claims {
		limit := cmp.Or(sc.m.settings.MaxDecided, maxDecided)
		if sc.m.settings.MaxDecided == 0 && sc.inflight.slots.Len() == 0 {
			limit = firstDecided
		}
		first, most = min(limit, sc.freeSlots(sc.inflight.losses)), min(limit, sc.freeSlots(sc.inflight.slots.Len()))
	}
	for id := range sc.pendingRemoved {
		if p := sc.m.image.Partition(id); p != nil { // the same step has added another topic of that name
			sc.pending.Add(p.Slot())
			delete(sc.pendingRemoved, id)
		}
	}
	var now cluster.Slots
	for slot := range sc.pendingUrgent.All() {
		if now.Len() >= first {
			break
		}
		now.Add(slot)
	}
	for slot := range sc.pending.AllExcept(&now) {
		if now.Len() >= most {
			break
		}
		now.Add(slot)
	}
	sc.pendingUrgent.RemoveAll(&now)
	sc.pending.RemoveAll(&now)
	out := sc.byName(&now)
	for id := range sc.pendingRemoved {
		out = append(out, candidate{id: id, slot: noSlot})
	}
	if len(sc.pendingRemoved) > 0 {
		slices.SortFunc(out, compareCandidates)
		clear(sc.pendingRemoved)
	}
	sc.sliced = sc.pending.Len() > 0
	if sc.sliced {
		sc.keepTriggers()
	}
	return out
}

// byName returns partitions sorted by topic and number.
func (sc *scheduler) byName(slots *cluster.Slots) []candidate {
	list := slots.List()
	sc.m.image.SortByName(list)
	out := make([]candidate, len(list))
	for i, slot := range list {
		out[i] = candidate{id: sc.m.image.ID(slot), slot: slot}
	}
	return out
}

// keepTriggers keeps the triggers of the partitions that the step defers.
func (sc *scheduler) keepTriggers() {
	l := &sc.deferred
	if more := sc.m.image.SlotsEnd() - len(l.triggers); more > 0 {
		l.triggers = append(l.triggers, make([]*Trigger, more)...)
	}
	for slot := range sc.pending.AllExcept(&l.slots) {
		l.slots.Add(slot)
		l.triggers[slot] = sc.m.decisionRecord.trigger()
	}
}

// triggerOf returns why a partition is decided: the trigger of this step, or of the earlier one that has deferred the partition.
func (sc *scheduler) triggerOf(slot int32) *Trigger {
	if sc.deferred.slots.Has(slot) {
		return sc.deferred.triggers[slot]
	}
	return sc.m.decisionRecord.trigger()
}

// forgetDeferred drops the triggers of partitions that are not pending any more.
func (sc *scheduler) forgetDeferred() {
	sc.deferred.slots.RetainAll(&sc.pending)
	if sc.deferred.slots.Len() == 0 {
		sc.deferred = deferred{}
	}
}

// postpone keeps the trigger of a partition that cannot be decided now.
func (sc *scheduler) postpone(id partition.ID, p *cluster.Partition) {
	sc.work.add(id).trigger = sc.triggerOf(p.Slot())
}

// maxConflicts is how many conflicts in a row are followed by a new decision at once. After that the partition waits for RetryAfter, so that two
// writers do not overwrite each other in a tight loop.
const maxConflicts = 5
