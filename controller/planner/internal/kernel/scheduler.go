package kernel

import (
	"cmp"
	"math"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/outbox"
	"baton/isr"
	"baton/partition"
)

// Scheduler selects the partitions to decide next, and keeps the state writes in flight.
type Scheduler struct {
	base
	work *WorkTable[decisionWork]
	// pending partitions are decided before the step ends, or in later steps if there are many. Those of pendingUrgent are decided first.
	pending, pendingUrgent cluster.Slots
	pendingRemoved         map[partition.ID]struct{} // partitions to decide that do not exist any more
	sliced                 bool                      // pending partitions are deferred to later steps
	deferred               deferred                  // the pending partitions that earlier steps have deferred
	// inflight has at most one write for each partition. The partition is decided again after it.
	inflight writesInFlight
	// shrinks are writes that follow all other writes of the step; see propose.
	shrinks []api.Write
	retries WorkIndex // partitions with a retryAt
	// These exist only so that a step allocates little.
	taken  cluster.Slots
	sorted []PendingPartition
}

// decisionWork is what is pending for the next decision of a partition. The write of its state is not part of it: after a broker failure
// that is all that most partitions have, so it is kept by slot.
type decisionWork struct {
	trigger   *api.Trigger       // why it is decided, while the decision has to wait
	retryAt   api.Millis         // when it is decided again, after a failed write
	conflicts int                // version conflicts in a row, fewer than maxConflicts
	newEpoch  partition.Strategy // why it needs a new leader epoch, although its leader stays
	epochFor  *api.Asked         // the request that has moved its leader, if newEpoch is SecondEpoch
}

func (w decisionWork) Empty() bool {
	return w.trigger == nil && w.newEpoch == "" && w.retryAt == 0 && w.conflicts == 0
}

func (sc *Scheduler) Reset(ctx *Context) {
	*sc = Scheduler{base: base{ctx: ctx}, work: NewWorkTable[decisionWork](&ctx.Work), pendingRemoved: map[partition.ID]struct{}{}}
}

// Tick marks the partitions as pending whose pause after a failed write is over.
func (sc *Scheduler) Tick() {
	for id, w := range sc.work.Each(&sc.retries, func(w *decisionWork) bool { return w.retryAt != 0 }) {
		if w.retryAt <= sc.ctx.Now {
			w.retryAt = 0
			sc.Recheck(id)
		}
	}
}

// ForgetPartition frees the slot of a deleted partition. The result of its write in flight is then ignored.
func (sc *Scheduler) ForgetPartition(id partition.ID, p *cluster.Partition) {
	sc.pendingRemoved[id] = struct{}{} // open calls about its assignment are answered
	if c := sc.inflight.of(p); c != nil {
		sc.inflight.remove(c)
	}
	sc.pending.Remove(p.Slot())
	sc.pendingUrgent.Remove(p.Slot())
}

// IsPostponed reports whether a partition's decision waits for something.
func (sc *Scheduler) IsPostponed(id partition.ID) bool { return sc.work.Of(id).trigger != nil }

// IsSettled reports whether a partition needs neither a postponed decision nor a new leader epoch.
func (sc *Scheduler) IsSettled(id partition.ID) bool {
	w := sc.work.Of(id)
	return w.trigger == nil && w.newEpoch == ""
}

// NeedEpoch notes that a partition needs a new leader epoch although its leader stays: its assignment was repaired or changed by a
// reassignment, or a replica ignores the epoch that it has.
func (sc *Scheduler) NeedEpoch(id partition.ID, why partition.Strategy) {
	sc.work.Add(id).newEpoch = why
}

// NeedSecondEpoch follows the write with which a job, a drain or the auto leader rebalance has moved a leader. The second epoch spares
// producers the back-off of the replaced leader; see outbox/two_epochs.go. They do not wait for one that has left the ISR.
func (sc *Scheduler) NeedSecondEpoch(c *Change) {
	if c.To.ISR.Has(c.From.Leader) {
		w := sc.work.Add(c.ID)
		w.newEpoch, w.epochFor = partition.SecondEpoch, c.Asked
	}
}

// EpochAsker returns the request that a partition's second epoch belongs to.
func (sc *Scheduler) EpochAsker(id partition.ID) *api.Asked { return sc.work.Of(id).epochFor }

// RequestEpoch calls NeedEpoch unless the partition needs one already, and has it decided.
func (sc *Scheduler) RequestEpoch(id partition.ID, why partition.Strategy) {
	if sc.NeededEpoch(id) == "" {
		sc.NeedEpoch(id, why)
		sc.Recheck(id)
	}
}

// NeededEpoch returns why a partition needs a new leader epoch, empty if it does not.
func (sc *Scheduler) NeededEpoch(id partition.ID) partition.Strategy {
	return sc.work.Of(id).newEpoch
}

// EpochRaised is called when ZooKeeper has a new leader epoch, which is all that NeedEpoch asks for.
func (sc *Scheduler) EpochRaised(id partition.ID) { sc.work.Of(id).newEpoch = "" }

// Busy reports whether a partition's state is being written, or will be written again after a failure.
func (sc *Scheduler) Busy(id partition.ID, p *cluster.Partition) bool {
	return sc.inflight.of(p) != nil || sc.work.Of(id).retryAt != 0
}

// Start notes that the write of a change is in flight.
func (sc *Scheduler) Start(c *Change) { sc.inflight.add(c) }

// Finish reports whether the change was still in flight.
func (sc *Scheduler) Finish(c *Change) bool { return sc.inflight.remove(c) }

// ChangeOf returns the change of a partition that is in flight, nil if there is none.
func (sc *Scheduler) ChangeOf(p *cluster.Partition) *Change { return sc.inflight.of(p) }

// BeingWritten returns the partitions whose states are being written. The caller must not change the result.
func (sc *Scheduler) BeingWritten() *cluster.Slots { return &sc.inflight.slots }

// WriteLast queues a write that follows all other writes of the step.
func (sc *Scheduler) WriteLast(w api.Write) { sc.shrinks = append(sc.shrinks, w) }

// AppendShrinks appends the writes of WriteLast to the other writes of the step, and forgets them.
func (sc *Scheduler) AppendShrinks(writes []api.Write) []api.Write {
	writes = append(writes, sc.shrinks...)
	clear(sc.shrinks)
	sc.shrinks = sc.shrinks[:0]
	if !sc.sliced { // a large change needs the memory again
		sc.shrinks = nil
	}
	return writes
}

// Conflicted notes that a write was based on an outdated version. The partition is decided again at once, after maxConflicts with a pause.
func (sc *Scheduler) Conflicted(id partition.ID) {
	w := sc.work.Add(id)
	w.conflicts++
	if w.conflicts >= maxConflicts {
		w.conflicts = 0
		sc.RetryLater(id)
	}
}

// Applied is called when ZooKeeper has acknowledged a partition's state.
func (sc *Scheduler) Applied(id partition.ID) { sc.work.Of(id).conflicts = 0 }

// RetryLater has a partition decided again after a pause, because its write has failed.
func (sc *Scheduler) RetryLater(id partition.ID) {
	sc.work.Add(id).retryAt = sc.ctx.Now + sc.ctx.Settings.RetryAfter
	sc.retries.Add(id)
}

// Delayed reports whether a partition's state may not be written yet, because the last write has failed.
func (sc *Scheduler) Delayed(id partition.ID) bool { return sc.work.Of(id).retryAt > sc.ctx.Now }

// ForgetFailures ends a partition's pause, and its count of conflicts.
func (sc *Scheduler) ForgetFailures(id partition.ID) {
	w := sc.work.Of(id)
	w.retryAt, w.conflicts = 0, 0
}

// Take reports whether a partition is pending, and removes it from the pending ones.
func (sc *Scheduler) Take(slot int32) bool {
	if !sc.pending.Has(slot) {
		return false
	}
	sc.pending.Remove(slot)
	sc.pendingUrgent.Remove(slot)
	return true
}

// RecheckAll marks all partitions as pending, without an order.
func (sc *Scheduler) RecheckAll() {
	sc.pending, sc.pendingUrgent = cluster.Slots{}, cluster.Slots{}
	sc.ctx.Image.Each(func(_ *cluster.Topic, p *cluster.Partition) { sc.pending.Add(p.Slot()) })
}

// RecheckSlots marks some partitions as pending.
func (sc *Scheduler) RecheckSlots(slots *cluster.Slots) { sc.pending.AddAll(slots) }

// AnyBusy reports whether one of the partitions is pending or being written.
func (sc *Scheduler) AnyBusy(slots *cluster.Slots) bool {
	return slots.Intersects(&sc.inflight.slots) || slots.Intersects(&sc.pending)
}

// IsSliced reports whether pending partitions are deferred to later steps.
func (sc *Scheduler) IsSliced() bool { return sc.sliced }

// Undecided returns the number of partitions that are left to later steps.
func (sc *Scheduler) Undecided() int { return sc.pending.Len() + sc.ctx.Pace.waiting.Len() }

// Progress returns how far the decisions have come.
func (sc *Scheduler) Progress() outbox.Progress {
	return outbox.Progress{Writing: &sc.inflight.slots, Pending: &sc.pending, Sliced: sc.sliced,
		ElectsLeaders: sc.pendingUrgent.Len()+sc.inflight.leaders > 0}
}

// CanDecideMore reports whether another step could decide more partitions now.
func (sc *Scheduler) CanDecideMore() bool {
	return sc.pendingUrgent.Len() > 0 && sc.freeSlots(sc.inflight.losses) > 0 ||
		sc.pending.Len() > 0 && sc.freeSlots(sc.inflight.slots.Len()) > 0
}

// DropTrigger forgets why a partition was to be decided, because its state stays.
func (sc *Scheduler) DropTrigger(id partition.ID) { sc.work.Of(id).trigger = nil }

// KeepTrigger keeps the trigger of a change that was not applied, for the next decision about the partition.
func (sc *Scheduler) KeepTrigger(id partition.ID, t *api.Trigger) {
	if sc.work.Of(id).trigger == nil {
		sc.work.Add(id).trigger = t
	}
}

// TakeTrigger returns why a partition is decided: the trigger that was kept for it, or that of the step.
func (sc *Scheduler) TakeTrigger(id partition.ID, slot int32) *api.Trigger {
	t := sc.work.Of(id).trigger
	switch {
	case t == nil && sc.ctx.Pace.waiting.Has(slot): // the change is not the one that waits
		return sc.ctx.DecisionRecord.trigger()
	case t == nil:
		return sc.triggerOf(slot)
	}
	sc.work.Of(id).trigger = nil
	return t
}

// PendingPartition is a partition that is decided in this step.
type PendingPartition struct {
	ID   partition.ID
	Slot int32 // NoSlot if the partition does not exist
}

// NoSlot is the slot of a partition that does not exist.
const NoSlot int32 = -1

const (
	// maxDecided limits the partitions that are decided in one step. They take some milliseconds, and an ISR change may have to wait for them.
	maxDecided = 2_000
	// firstDecided is the limit while no write is in flight. It is lower, so that ZooKeeper gets the first leaders early.
	firstDecided = 250
	// maxWritesInFlight is the number of state writes in flight at which no more partitions are decided. They keep ZooKeeper busy, and other
	// writes, such as ISR changes, wait for some hundredths of a second.
	maxWritesInFlight = 1_250
)

func compareCandidates(a, b PendingPartition) int { return partition.Compare(a.ID, b.ID) }

// deferred are the partitions that a step has left to later ones, and the trigger of each.
type deferred struct {
	slots    cluster.Slots
	triggers []*api.Trigger // by slot; valid for those in slots
}

// Recheck has a partition decided again: before the step ends, or in a later one if there are many.
func (sc *Scheduler) Recheck(id partition.ID) {
	if p := sc.ctx.Image.Partition(id); p != nil {
		sc.pending.Add(p.Slot())
	} else {
		sc.pendingRemoved[id] = struct{}{}
	}
}

// RecheckFirst marks a partition as pending, before others.
func (sc *Scheduler) RecheckFirst(id partition.ID) {
	sc.Recheck(id)
	if p := sc.ctx.Image.Partition(id); p != nil {
		sc.pendingUrgent.Add(p.Slot())
	}
}

// RecheckAllOn marks all partitions that a broker hosts as pending, first those that it leads. These may have lost their leader, while the
// others need at most a smaller ISR.
func (sc *Scheduler) RecheckAllOn(broker int32) {
	hosted := sc.ctx.Image.HostedBy(broker)
	for slot := range hosted.AllExcept(&sc.pending) { // one that waits for a portion now has another cause
		sc.deferred.slots.Remove(slot)
	}
	sc.pending.AddAll(hosted)
	for slot := range hosted.All() {
		if _, p := sc.ctx.Image.At(slot); p.Known && p.State.Leader == broker {
			sc.pendingUrgent.Add(slot)
		}
	}
}

// RecheckLeaderless marks all offline partitions as pending.
func (sc *Scheduler) RecheckLeaderless() {
	sc.ctx.Image.Each(func(_ *cluster.Topic, p *cluster.Partition) {
		if !p.Known || p.State.Leader == isr.NoLeader {
			sc.pending.Add(p.Slot())
		}
	})
}

// RecheckTopic marks all partitions of a topic as pending.
func (sc *Scheduler) RecheckTopic(name string) {
	if t := sc.ctx.Image.Topic(name); t != nil {
		for i := range t.Partitions {
			sc.Recheck(partition.ID{Topic: name, Number: t.Partitions[i].Number})
		}
	}
}

// freeSlots returns how many more writes may be in flight. It returns 0 if there are only a few: small batches would lead to more small
// batches.
func (sc *Scheduler) freeSlots(underWay int) int {
	most := cmp.Or(sc.ctx.Settings.MaxUnderWay, maxWritesInFlight)
	if free := most - underWay; free >= min(firstDecided, most/4) {
		return free
	}
	return 0
}

// TakePending returns the partitions to decide in this step, by topic and number. A claim decides all of them, because no other work can
// wait for it. Partitions that lost their leader wait only for writes of other such partitions. The next call overwrites the result. The
// limits keep a step short, and the rest stays pending with its triggers. Deleted partitions are always returned, so that their calls are
// answered. The fixed order makes the same events give the same plans.
func (sc *Scheduler) TakePending() []PendingPartition {
	first, most := math.MaxInt, math.MaxInt
	if _, claims := sc.ctx.Event.(api.Claimed); sc.ctx.Event != nil && !claims {
		limit := sc.ctx.PartitionsOfStep()
		if sc.ctx.Settings.MaxDecided == 0 && sc.inflight.slots.Len() == 0 {
			limit = firstDecided
		}
		first, most = min(limit, sc.freeSlots(sc.inflight.losses)), min(limit, sc.freeSlots(sc.inflight.slots.Len()))
	}
	for id := range sc.pendingRemoved {
		if p := sc.ctx.Image.Partition(id); p != nil { // the same step has added another topic of that name
			sc.pending.Add(p.Slot())
			delete(sc.pendingRemoved, id)
		}
	}
	now := &sc.taken
	now.Clear()
	for slot := range sc.pendingUrgent.All() {
		if now.Len() >= first {
			break
		}
		now.Add(slot)
	}
	for slot := range sc.pending.AllExcept(now) {
		if now.Len() >= most {
			break
		}
		now.Add(slot)
	}
	sc.pendingUrgent.RemoveAll(now)
	sc.pending.RemoveAll(now)
	out := sc.byName(now)
	for id := range sc.pendingRemoved {
		out = append(out, PendingPartition{ID: id, Slot: NoSlot})
	}
	if len(sc.pendingRemoved) > 0 {
		slices.SortFunc(out, compareCandidates)
		clear(sc.pendingRemoved)
	}
	sc.sliced = sc.pending.Len() > 0
	if sc.sliced {
		sc.keepTriggers(&sc.pending)
	}
	return out
}

// byName returns partitions sorted by topic and number. The order makes equal events give equal plans, whichever slots the partitions have.
// The next call overwrites the result.
func (sc *Scheduler) byName(slots *cluster.Slots) []PendingPartition {
	list := slots.List()
	sc.ctx.Image.SortByName(list)
	out := slices.Grow(sc.sorted, len(list))[:len(list)]
	if len(out) <= maxDecided { // only a claim needs more
		sc.sorted = out[:0]
	}
	for i, slot := range list {
		out[i] = PendingPartition{ID: sc.ctx.Image.ID(slot), Slot: slot}
	}
	return out
}

// keepTriggers keeps the triggers of partitions that the step defers. A later step decides them, and the journal should still name the
// event that has caused it. A partition that has a trigger keeps the first one.
func (sc *Scheduler) keepTriggers(slots *cluster.Slots) {
	l := &sc.deferred
	if more := sc.ctx.Image.SlotsEnd() - len(l.triggers); more > 0 {
		l.triggers = append(l.triggers, make([]*api.Trigger, more)...)
	}
	for slot := range slots.AllExcept(&l.slots) {
		l.slots.Add(slot)
		l.triggers[slot] = sc.ctx.DecisionRecord.trigger()
	}
}

// triggerOf returns why a partition is decided: the trigger of this step, or of the earlier one that has deferred the partition.
func (sc *Scheduler) triggerOf(slot int32) *api.Trigger {
	if sc.deferred.slots.Has(slot) {
		return sc.deferred.triggers[slot]
	}
	return sc.ctx.DecisionRecord.trigger()
}

// ForgetDeferred drops the triggers of partitions that are neither pending any more, nor wait for a portion.
func (sc *Scheduler) ForgetDeferred() {
	if sc.deferred.triggers == nil {
		return
	}
	sc.retainUndecided(&sc.deferred.slots)
	if sc.deferred.slots.Len() == 0 && sc.ctx.Pace.waiting.Len() == 0 { // the next portion needs the memory again
		sc.deferred = deferred{}
	}
}

// retainUndecided removes the partitions from a set that are neither pending nor wait for a portion.
func (sc *Scheduler) retainUndecided(slots *cluster.Slots) {
	slots.RetainEither(&sc.pending, &sc.ctx.Pace.waiting)
}

// Postpone keeps the trigger of a partition that cannot be decided now.
func (sc *Scheduler) Postpone(id partition.ID, p *cluster.Partition) {
	sc.work.Add(id).trigger = sc.triggerOf(p.Slot())
}

// maxConflicts is how many conflicts in a row are followed by a new decision at once. After that the partition waits for RetryAfter, so
// that two writers do not overwrite each other in a tight loop.
const maxConflicts = 5

func (sc *Scheduler) Verify(v *Violations) {
	v.Require(sc.pendingUrgent.SubsetOf(&sc.pending), "an urgent partition is not pending")
	v.Require(sc.ctx.Image.HasSlots(&sc.pending) && sc.ctx.Image.HasSlots(&sc.inflight.slots),
		"the scheduler has a partition that is not in the image")
	v.Require(len(sc.shrinks) == 0, "a write was not added to the plan")
	var counted writesInFlight
	for slot := range sc.inflight.slots.All() {
		c := sc.inflight.changes[slot]
		counted.add(c)
		w, _ := sc.ctx.Writes.get(c.Seq)
		v.Require(w.Change == c, "a change is in flight without a write")
	}
	v.Require(counted.losses == sc.inflight.losses && counted.leaders == sc.inflight.leaders, "the writes in flight are miscounted")
}

// PartitionsOfStep is the number of partitions after which a step leaves the rest of a large change to later ones, because an election or
// an ISR change may be waiting.
func (ctx *Context) PartitionsOfStep() int { return cmp.Or(ctx.Settings.MaxDecided, maxDecided) }
