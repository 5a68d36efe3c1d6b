package reassign

import (
	"fmt"
	"maps"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A reassignment (KIP-455) keeps its progress in ZooKeeper, so that any controller, Baton or Kafka's own, can resume it at any step:
//
//  1. The topic znode names all replicas, and which of them are being added and removed. It is written once for all partitions of the topic
//     that start now.
//  2. The leader is sent the assignment under a new leader epoch, and the added replicas catch up.
//  3. When all target replicas are in the ISR and have answered (answers.go), one write moves the leader to one of them, if necessary, and
//     shrinks the ISR to the target (partition.AdvanceReassignment). The reassignment is settled now.
//  4. When the target replicas have accepted that, the brokers delete the removed ones.
//  5. The topic znode names the target only. It is written once for all partitions that have come this far.
//
// The removed replicas stay in the topic znode until they are deleted, because Kafka's controller has no other record of these logs.

// RemovalWait is how long, in milliseconds, an online broker may take to delete a removed replica before the reassignment ends without it.
// It is longer than a session time-out, so a failed broker is offline by then.
const RemovalWait api.Millis = waits.ReplicaRemovalMS

// maxFenced is how often a broker that rejects the leader epoch of a deletion is asked again at once, with a newer one. A broker that
// rejects more knows epochs that ZooKeeper does not have, and is asked again like after any other error.
const maxFenced = 3

// replicaRemovals is the replicas of one partition that have to be deleted.
type replicaRemovals struct {
	settled    bool       // the reassignment is settled
	unanswered bool       // the deletions wait for an answer of the replicas that stay
	deleteBy   api.Millis // when a settled reassignment stops waiting for the deletions
	refillBy   api.Millis // when it stops waiting for a target that has gaps; 0: it does not wait for one
	brokers    map[int32]*ReplicaRemoval
}

// ReplicaRemoval is a replica whose log a broker has to delete. It is also the tag by which the outbox returns the answer.
type ReplicaRemoval struct {
	askedOf int // the registration that was asked, 0: none; after the next one the broker is asked again
	log     logState
	retryAt api.Millis   // when it is asked again after an error
	epoch   epoch.Leader // the leader epoch in the last StopReplica
	fenced  int          // how often the broker has answered FENCED_LEADER_EPOCH
	// unassigned: the replica is not in the assignment any more, so nothing waits for its deletion.
	unassigned bool
	// leftover: the log may belong to an earlier topic of this name, whose leader epochs the broker still has.
	leftover bool
	// remembered: the next active Baton has to know of it (removal_history.go).
	remembered bool
}

// logState is how far the deletion of a replica's log is.
type logState int

const (
	logAwaited     logState = iota // its broker has yet to delete it
	logInFailedDir                 // nothing waits for it, but it stays until its disk works again (failed_dirs.go)
	logDeleted
)

// isDone reports whether the broker has done what it can: the log is deleted, or is in a failed directory.
func (x *ReplicaRemoval) isDone() bool { return x.log != logAwaited }

// isGone reports whether the broker has deleted the log.
func (x *ReplicaRemoval) isGone() bool { return x.log == logDeleted }

// DeletedBy returns the brokers that have deleted their logs of a partition. If it needs them again, they are sent it as new.
func (rs *Reassignments) DeletedBy(id partition.ID) (brokers []int32) {
	if d := rs.work.Of(id).removals; d != nil {
		for b, x := range d.brokers {
			if x.isDone() && !x.unassigned {
				brokers = append(brokers, b)
			}
		}
	}
	return brokers
}

// QueueLeadership has the replicas of a partition sent its leader epoch, and all brokers its state.
func (rs *Reassignments) QueueLeadership(id partition.ID, p *cluster.Partition) {
	rs.env.Outbox.QueueLeadership(id, p, rs.DeletedBy(id))
}

// IsDeleting reports whether a broker has been asked to delete its log of a partition.
func (rs *Reassignments) IsDeleting(id partition.ID, broker int32) bool {
	d := rs.work.Of(id).removals
	return d != nil && d.brokers[broker] != nil && d.brokers[broker].askedOf != 0
}

// HasToDelete reports whether a broker has a removed replica of a partition, even if it cannot be asked to delete that yet.
func (rs *Reassignments) HasToDelete(id partition.ID, broker int32) bool {
	d := rs.work.Of(id).removals
	return d != nil && d.brokers[broker] != nil
}

// DeletedOn returns the slots of the partitions whose logs a broker has deleted.
func (rs *Reassignments) DeletedOn(broker int32) (slots []int32) {
	for id, d := range rs.allRemovals {
		if p, x := rs.env.Image.Partition(id), d.brokers[broker]; p != nil && x != nil && x.isDone() && !x.unassigned {
			slots = append(slots, p.Slot())
		}
	}
	return slots
}

// AssignmentChanged follows an acknowledged change of a partition's assignment. It requests a new leader epoch, because brokers ignore a
// new assignment without one.
func (rs *Reassignments) AssignmentChanged(id partition.ID, before, after *cluster.Partition) {
	if before.HasState() { // otherwise no broker has a log yet
		rs.trackLogs(id, before, after)
	}
	if !after.Known {
		rs.env.Scheduler.NeedEpoch(id, partition.Reassign) // in case another controller has written a state already
		return
	}
	was, is := before.VisibleAssignment(), after.VisibleAssignment()
	if was.Equal(is) {
		return
	}
	rs.env.Scheduler.NeedEpoch(id, partition.Reassign)
	if rs.env.ContainsBaton(was.Replicas) {
		rs.env.Scheduler.NeedEpoch(id, partition.Repaired)
	}
	for _, b := range partition.RemovedReplicas(is, was) {
		rs.env.Outbox.QueueNewReplica(b, after.Slot())
	}
}

// trackLogs notes the logs that a new assignment drops or starts. A dropped log is only deleted once the partition has a readable state
// and a leader.
func (rs *Reassignments) trackLogs(id partition.ID, before, after *cluster.Partition) {
	if d := rs.work.Of(id).removals; d != nil && !before.Assignment.Equal(after.Assignment) {
		d.refillBy = 0
	}
	for _, b := range partition.RemovedReplicas(before.Assignment, after.Assignment) {
		d := rs.removalsOf(id)
		if x := d.brokers[b]; x != nil && x.isGone() {
			delete(d.brokers, b)
		} else if !rs.env.Image.IsBaton(b) && !rs.KeepsLog(id, b) {
			d.broker(b).unassigned = true
			rs.rememberRemoval(id, b, d.broker(b))
		}
	}
	for _, b := range after.UnfinishedCopies() {
		if slices.Contains(after.Assignment.Adding, b) && !slices.Contains(before.Assignment.Adding, b) {
			rs.rememberCopy(id, b)
		}
	}
}

// NeedEpochIfChanged requests a new leader epoch if a change of the ISR has changed the assignment that brokers are sent.
func (rs *Reassignments) NeedEpochIfChanged(id partition.ID, was *partition.Assignment, p *cluster.Partition) {
	if !was.Equal(p.VisibleAssignment()) {
		rs.env.Scheduler.NeedEpoch(id, partition.Reassign)
	}
}

// RemoveDeparted requests the deletion of replicas that only their ISR membership kept visible, after they have left the ISR. They belong
// to an assignment that was replaced, possibly under another controller, so nothing else records their logs.
func (rs *Reassignments) RemoveDeparted(id partition.ID, was *partition.Assignment, p *cluster.Partition) {
	if p.VisibleAssignment() == was {
		return
	}
	for _, b := range was.Replicas {
		rs.DeleteUnassignedReplica(id, p, b)
	}
}

// NeedEpochIfUnsent requests a new leader epoch for an assignment that was read from ZooKeeper, if the leader may not have been sent it
// under the current epoch. That may be so for a reassignment, and for any assignment that is newer than the state, because its writer may
// have stopped before it raised the epoch. If every replica is in the ISR, the leader knows them all.
func (rs *Reassignments) NeedEpochIfUnsent(id partition.ID, p *cluster.Partition) {
	newer := rs.env.Image.Topic(id.Topic).Zxid > p.Seen && p.State.Leader != isr.NoLeader &&
		!isr.Set(p.Assignment.Replicas).SubsetOf(p.State.ISR)
	if newer || p.Assignment.Reassigning() || !p.VisibleAssignment().Equal(p.Assignment) {
		rs.env.Scheduler.NeedEpoch(id, partition.Reassign)
	}
}

func (rs *Reassignments) removalsOf(id partition.ID) *replicaRemovals {
	d := rs.work.Of(id).removals
	if d == nil {
		d = &replicaRemovals{brokers: map[int32]*ReplicaRemoval{}}
		rs.work.Add(id).removals = d
		rs.withRemovals.Add(id)
	}
	return d
}

func (d *replicaRemovals) broker(b int32) *ReplicaRemoval {
	x := d.brokers[b]
	if x == nil {
		x = &ReplicaRemoval{}
		d.brokers[b] = x
	}
	return x
}

// waitsForTime reports whether the reassignment is about to end, or a request has to be repeated. A replica of an offline broker waits for
// an event.
func (d *replicaRemovals) waitsForTime() bool {
	for _, x := range d.brokers {
		if x.retryAt != 0 {
			return true
		}
	}
	return d.settled || d.refillBy != 0
}

// OrphanRemovals is called when the topic is being deleted. Nothing waits for replicas that its partitions did not need any more, but their
// logs would conflict with the next topic of the same name.
func (rs *Reassignments) OrphanRemovals(id partition.ID) {
	if d := rs.work.Of(id).removals; d != nil {
		for _, b := range slices.Sorted(maps.Keys(d.brokers)) {
			if x := d.brokers[b]; x.log == logInFailedDir {
				rs.env.Outbox.DeleteOrphanInFailedDir(b, id)
			} else if !x.isDone() {
				rs.env.Outbox.DeleteOrphan(b, id)
			}
		}
		rs.work.Of(id).removals = nil
	}
}

// RemoveReplicas requests the deletion of replicas that a partition does not need any more: the removed ones once a reassignment is
// settled, and those that are not in the assignment. It is called when leader and ISR need no change, and after a new leader epoch of a
// reassignment. A job decides itself how a step ends whose target has gaps.
func (rs *Reassignments) RemoveReplicas(id partition.ID, p *cluster.Partition, ofJob bool) {
	if rs.env.UnknownLogs.HasOldOrder(id.Topic) {
		return
	}
	settled := p.Assignment.TargetReached(p.State.LeaderAndISR) && rs.env.Image.HasLeader(p)
	rs.pollIfCopying(id, p)
	hasGaps := !ofJob && targetHasGaps(p)
	if rs.work.Of(id).removals == nil && !settled && !hasGaps {
		return
	}
	d := rs.removalsOf(id)
	answered := rs.stayingHaveAccepted(p)
	switch {
	case settled && answered && (!d.settled || d.unanswered): // the deletions begin now, and get their whole time
		d.deleteBy = rs.env.Now + RemovalWait
	case settled && !d.settled: // it first waits for the replicas that stay
		d.deleteBy = rs.env.Now + stayingWait
	}
	d.settled, d.unanswered = settled, !answered && rs.env.Image.HasLeader(p)
	if d.unanswered {
		rs.unanswered.Add(id)
	}
	rs.awaitRefill(id, p, d, hasGaps)
	if settled {
		rs.timed.Add(id)
		for _, b := range p.Assignment.Removing {
			d.broker(b)
		}
	}
	rs.advanceRemovals(id, p, d, answered)
	if len(d.brokers) == 0 && !settled && !hasGaps {
		rs.work.Of(id).removals = nil
	}
}

// advanceRemovals withdraws the removals of replicas that a partition needs again, and requests the others. No log is deleted before the
// replicas that stay have accepted the current leader epoch (answered), because it may be the only copy if they have failed unnoticed.
func (rs *Reassignments) advanceRemovals(id partition.ID, p *cluster.Partition, d *replicaRemovals, answered bool) {
	visible := p.VisibleAssignment()
	for _, b := range slices.Sorted(maps.Keys(d.brokers)) {
		switch x := d.brokers[b]; {
		case slices.Contains(visible.Replicas, b): // needed again
			if x.askedOf != 0 || x.isDone() {
				rs.env.Outbox.MarkNew(b, p.Slot()) // its log may have been deleted already
			}
			delete(d.brokers, b)
		case !answered:
		case d.settled, x.unassigned && rs.env.Image.HasLeader(p) && !p.State.LostRecords: // otherwise its log may be needed
			rs.requestRemoval(id, p, b, x)
		}
	}
}

// requestRemoval asks a broker to delete its replica, once for each registration, and again after an error. The request has the partition's
// leader epoch, so that a late one cannot delete a replica that was added again. Only a leftover that the broker keeps fencing is deleted
// without one.
func (rs *Reassignments) requestRemoval(id partition.ID, p *cluster.Partition, b int32, x *ReplicaRemoval) {
	registration := rs.env.Outbox.Registration(b)
	if registration == 0 || x.isDone() || x.askedOf == registration || x.retryAt > rs.env.Now {
		return // an offline broker is asked when it registers again
	}
	if rs.env.UnknownLogs.Has(b, id) || rs.KeepsLog(id, b) { // the replica has no log there: this one may be another topic's
		rs.ReplicaDeleted(x, deletion.Replica{ID: id, Broker: b}, kerr.UnknownTopicOrPartition.Code)
		return
	}
	x.askedOf, x.epoch = registration, p.State.LeaderEpoch
	if x.leftover && x.fenced >= maxFenced {
		x.epoch = epoch.LeaderDuringDelete
	}
	rs.env.Outbox.DeleteReplica(b, id, x.epoch, x)
}

// ReplicaDeleted handles a broker's answer to the deletion of a removed replica, and has the partition decided again, which repeats the
// request or ends the reassignment.
func (rs *Reassignments) ReplicaDeleted(x *ReplicaRemoval, r deletion.Replica, code int16) {
	d := rs.work.Of(r.ID).removals
	if d == nil || d.brokers[r.Broker] != x {
		return // withdrawn, or the topic was deleted
	}
	switch {
	case code == kerr.KafkaStorageError.Code, code == 0 && rs.env.Outbox.MayHideLog(r.Broker, r.ID):
		rs.awaitDir(r.ID, r.Broker, x, x.askedOf)
	case code == 0, code == kerr.UnknownTopicOrPartition.Code:
		if x.log == logAwaited { // only repeatRemovals ends the wait for a failed directory
			x.log = logDeleted
		}
		if x.unassigned {
			delete(d.brokers, r.Broker)
		}
	case code == kerr.FencedLeaderEpoch.Code && x.fenced < maxFenced:
		// Brokers 2.6 to 3.4.0 demand a higher leader epoch than their own (KAFKA-13972), and a replaced leader was sent the current one.
		// It is not sent the next one. The request must not have that before ZooKeeper does: if it arrived late, it could delete a replica
		// that was added again.
		x.askedOf = 0
		x.fenced++
		if x.epoch == rs.env.Image.Partition(r.ID).State.LeaderEpoch {
			rs.env.Scheduler.RequestEpoch(r.ID, partition.Refence)
		}
	default:
		x.askedOf, x.retryAt = 0, rs.env.Now+4*rs.env.Settings.RetryAfter
		rs.timed.Add(r.ID)
		rs.env.Note(api.Note{Kind: api.NoteTold, Broker: r.Broker, Partition: r.ID,
			Text: fmt.Sprintf("broker %d did not delete its replica of %v: %v", r.Broker, r.ID, kerr.ErrorForCode(code))})
	}
	rs.env.Scheduler.Recheck(r.ID)
}

// removalsDone reports whether a settled reassignment can end: online brokers have deleted their replicas, or took too long. Offline
// brokers are asked when they register again. While no replica of the target has answered, the removed ones may be all that is left of the
// partition.
func (rs *Reassignments) removalsDone(id partition.ID, p *cluster.Partition) bool {
	d := rs.work.Of(id).removals
	if d == nil || !d.settled || len(p.Assignment.Removing) > 0 && !p.State.ISR.Any(func(b int32) bool { return rs.hasAccepted(p, b) }) {
		return false
	}
	for _, b := range p.Assignment.Removing {
		if x := d.brokers[b]; (x == nil || !x.isDone()) && (rs.env.Image.Broker(b) != nil || d.unanswered) && rs.env.Now < d.deleteBy {
			return false
		}
	}
	return true
}

// Tick has partitions and topics decided again that wait for time to pass. recordRemovals has to follow the loop over the removals and
// noteAcceptedLogs, which both add to the record.
func (rs *Reassignments) Tick() {
	for id, w := range rs.work.Each(&rs.timed, func(w *removalWork) bool { return w.removals != nil && w.removals.waitsForTime() }) {
		for b, x := range w.removals.brokers {
			if x.retryAt <= rs.env.Now {
				x.retryAt = 0
			}
			if w.removals.settled && w.removals.deleteBy-rs.env.Now <= recordRemovalBefore {
				rs.rememberRemoval(id, b, x)
			}
		}
		rs.env.Scheduler.Recheck(id)
	}
	for name := range rs.requests {
		rs.env.Scheduler.RecheckTopic(name)
	}
	for name := range rs.delayed {
		rs.env.Scheduler.RecheckTopic(name)
	}
	clear(rs.delayed)
	rs.recheckShrinks()
	rs.describeDirs()
	rs.noteAcceptedLogs()
	rs.recordRemovals()
	rs.pollISRs()
}

// ReassignTopics writes the topic znodes that reassignments have to change, once for each topic of the partitions that were decided.
func (rs *Reassignments) ReassignTopics(at []kernel.PendingPartition) {
	for len(at) > 0 {
		n := 1
		for n < len(at) && at[n].ID.Topic == at[0].ID.Topic {
			n++
		}
		if rs.isDue(at[0].ID.Topic, at[:n]) {
			rs.reassignTopic(at[0].ID.Topic)
		}
		at = at[n:]
	}
	rs.shrinkLegacy()
}

// reassignTopic puts everything that can be written now into one write of the topic znode: reassignments that end, and requested ones that
// start, change or are cancelled. The order is their precedence, because a partition changes only once in each write: ends, then requests
// of clients and jobs, then /admin/reassign_partitions, whose entries these requests supersede.
func (rs *Reassignments) reassignTopic(name string) {
	t := rs.env.Image.Topic(name)
	if t == nil || t.Held != "" {
		rs.refuseReassignments(name)
		return
	}
	if rs.env.TopicWrites.Writing(name) || rs.env.TopicWrites.Delayed(t) {
		rs.delayed[name] = struct{}{}
		return
	}
	delete(rs.delayed, name)
	parts, changed, wanted := kernel.Assignments(t), false, t.Wanted
	for i := range t.Partitions {
		p := &t.Partitions[i]
		id := partition.ID{Topic: name, Number: p.Number}
		if rs.canEnd(id, p) {
			parts[i].Assignment, changed = partition.Assignment{Replicas: p.Assignment.TargetReplicas()}, true
		} else if replicas := rs.endWithGaps(id, p); replicas != nil {
			parts[i].Assignment, changed = partition.Assignment{Replicas: replicas}, true
		}
	}
	written := rs.startReassignments(t, parts)
	if rs.startLegacy(t, parts) || len(written) > 0 {
		changed, wanted = true, 0 // from now on, the number of replicas is what was requested
	}
	rs.setPace(t, parts)
	if changed {
		version := t.Version
		rs.env.TopicWrites.Rewrite(t, parts, wanted, func(r api.Result) { rs.reassignmentsWritten(name, version, written, r) })
	}
}

// canReassign reports whether a partition's assignment may change now. While a state write is in flight, the ISR is not certain. A settled
// reassignment has to end first, because its removed replicas may have been deleted already.
func (rs *Reassignments) canReassign(p *cluster.Partition) bool {
	return rs.env.Scheduler.ChangeOf(p) == nil && !rs.env.ContainsBaton(p.Assignment.Replicas) &&
		!p.Assignment.TargetReached(p.State.LeaderAndISR)
}

// DeleteUnassignedReplica requests the deletion of a replica if the partition does not have it any more. The caller has to know that it
// was removed: after ZooKeeper was restored from a backup, a log that it does not name may be the only copy.
func (rs *Reassignments) DeleteUnassignedReplica(id partition.ID, p *cluster.Partition, broker int32) {
	if !p.IsVisibleOn(broker) && !slices.Contains(p.Assignment.Replicas, broker) && !rs.env.Image.IsBaton(broker) {
		x := rs.removalsOf(id).broker(broker)
		x.unassigned = true
		rs.rememberRemoval(id, broker, x)
		rs.env.Scheduler.Recheck(id)
	}
}

// DeleteLeftover has a broker delete a log of unknown origin, of a partition that has no replica there. Like each unassigned log, it is
// deleted only while the partition has a leader.
func (rs *Reassignments) DeleteLeftover(id partition.ID, p *cluster.Partition, broker int32) {
	rs.DeleteUnassignedReplica(id, p, broker)
	if d := rs.work.Of(id).removals; d != nil && d.brokers[broker] != nil {
		d.brokers[broker].leftover = true
		if rs.env.Settings.LeadersWriteISR { // the leader may still have the last assignment, and write the deleted replica into the ISR
			rs.env.Scheduler.NeedEpoch(id, partition.Reassign)
		}
	}
}

// ResendStaleAssignment requests a new leader epoch if a leader asks for an ISR member that is not a replica. This leader has an older
// assignment, because the controller that changed it stopped before it could send it.
func (rs *Reassignments) ResendStaleAssignment(id partition.ID, p *cluster.Partition, asked isr.Set) {
	live := asked.Filter(func(b int32) bool { return rs.env.Image.Broker(b) != nil })
	if !live.SubsetOf(p.VisibleAssignment().Replicas) {
		rs.env.Scheduler.RequestEpoch(id, partition.Reassign)
	}
}
