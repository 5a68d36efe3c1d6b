package reassign

import (
	"cmp"
	"slices"

	"baton/controller/api"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/kernel"
	"baton/partition"
)

// A reassignment ends without a broker that is offline or hangs, and its topic's znode then no longer names that broker's log. So
// /baton/brokers has the deletions that brokers have not confirmed, and the next active Baton requests them again.
//
// That includes logs in failed directories (failed_dirs.go). An entry stays until its log is deleted, its broker is forgotten, or its
// copy has become a replica. It does not count if it may have come from a backup (kernel/history_backups.go).

const (
	// recordedBytes keeps /baton/brokers below the size limit of a znode, together with the limits in package kernel. An entry takes at most
	// entryBytes besides the name of its topic.
	recordedBytes, entryBytes = 340_000, 90
	// manyRemovals is how many entries are compared and written with each tick.
	manyRemovals = 100
	// recordRemovalBefore is how long before a reassignment ends without a broker its replica is recorded.
	recordRemovalBefore api.Millis = 2 * kernel.RetrySaveAfter
)

// removalHistory is the removals that the next active Baton has to know.
type removalHistory struct {
	recorded []api.RemovedReplica
	open     []deletion.Replica // the recorded ones, new ones, and those that have found no room
	reviewAt api.Millis
	// announced has the replicas that are recorded ahead of their assignment. starts are their requests, until the record is being written.
	announced map[deletion.Replica]bool
	starts    []func()
}

// rememberRemoval has a removal recorded with the next tick, unless it is done by then.
func (rs *Reassignments) rememberRemoval(id partition.ID, broker int32, x *ReplicaRemoval) {
	if !x.isGone() && !x.remembered {
		x.remembered = true
		rs.history.open = append(rs.history.open, deletion.Replica{ID: id, Broker: broker})
	}
}

// rememberCopy has a copy that Baton has started recorded until its reassignment ends. A controller may drop the copy, and end before it
// can delete or record the log. The next Baton would take that for an unknown log, and a repair to that broker would wait for an operator.
func (rs *Reassignments) rememberCopy(id partition.ID, broker int32) {
	rs.history.open = append(rs.history.open, deletion.Replica{ID: id, Broker: broker})
}

// Reassign starts a job's change. The replicas that it adds or removes are recorded first, with the others of the same step, because its
// end drops one kind or the other. After a failover, the next Baton could not tell an unrecorded log from an unknown one, and would never
// delete it.
func (rs *Reassignments) Reassign(id partition.ID, before, start *partition.Assignment, done func(*kernel.Rejection)) {
	h, brokers := &rs.history, slices.Concat(start.Adding, start.Removing)
	for _, b := range brokers {
		h.announced[deletion.Replica{ID: id, Broker: b}] = true
		rs.rememberCopy(id, b)
	}
	h.starts = append(h.starts, func() {
		rs.reassign(id, before, start, func(err *kernel.Rejection) {
			for _, b := range brokers {
				delete(h.announced, deletion.Replica{ID: id, Broker: b})
			}
			done(err)
		})
	})
}

// recordStarts writes the replicas of Reassign, and then requests their reassignments.
func (rs *Reassignments) recordStarts() {
	h := &rs.history
	starts := h.starts
	if len(starts) == 0 {
		return
	}
	h.starts, h.reviewAt = nil, 0
	rs.recordRemovals()
	rs.env.BrokerHistory.SaveThen(func() {
		for _, start := range starts {
			start()
		}
	})
}

// entryOf returns the entry of a removal or a copy, if that belongs into the record. The next Baton deletes logs by these entries, so a log
// that may be another topic's gets none, and each names its topic's czxid.
func (rs *Reassignments) entryOf(r deletion.Replica) (entry api.RemovedReplica, ok bool) {
	if rs.KeepsLog(r.ID, r.Broker) {
		return entry, false
	}
	if d := rs.work.Of(r.ID).removals; d != nil && !rs.env.Image.Forgotten(r.Broker) {
		if x := d.brokers[r.Broker]; x != nil && x.remembered && !x.isGone() {
			created := rs.env.Image.Topic(r.ID.Topic).Created
			return api.RemovedReplica{ID: r.ID, Created: created, Broker: r.Broker, InFailedDir: x.log == logInFailedDir}, true
		}
	}
	p := rs.env.Image.Partition(r.ID)
	if p != nil && (slices.Contains(p.Assignment.Adding, r.Broker) || slices.Contains(p.Assignment.Removing, r.Broker) ||
		rs.history.announced[r]) {
		return api.RemovedReplica{ID: r.ID, Created: rs.env.Image.Topic(r.ID.Topic).Created, Broker: r.Broker,
			InFailedDir: slices.Contains(p.FailedDirBrokers(), r.Broker)}, true
	}
	return entry, false
}

// recordRemovals brings the deletions and copies in /baton/brokers up to date. The brokers share the limited room, and entries that find
// none stay open for a later call. A long record is compared less often.
func (rs *Reassignments) recordRemovals() {
	h := &rs.history
	if len(h.recorded) > 0 {
		rs.env.BrokerHistory.KeepFresh()
	}
	if len(h.recorded)+len(h.open) == 0 || len(h.recorded) > manyRemovals && rs.env.Now < h.reviewAt {
		return
	}
	h.reviewAt = rs.env.Now + kernel.ReviewOrdersEvery
	slices.SortFunc(h.open, func(a, b deletion.Replica) int {
		return cmp.Or(cmp.Compare(a.Broker, b.Broker), partition.Compare(a.ID, b.ID))
	})
	var lists [][]api.RemovedReplica
	var open []deletion.Replica
	for _, r := range slices.Compact(h.open) {
		if entry, ok := rs.entryOf(r); ok {
			if len(open) == 0 || open[len(open)-1].Broker != r.Broker {
				lists = append(lists, nil)
			}
			open, lists[len(lists)-1] = append(open, r), append(lists[len(lists)-1], entry)
		}
	}
	h.open = open
	all := kernel.ShareRoom(lists, recordedBytes, func(r api.RemovedReplica) int { return entryBytes + len(r.ID.Topic) })
	if !slices.Equal(all, h.recorded) {
		h.recorded = all
		rs.env.BrokerHistory.RecordRemovals(all)
	}
}

// LoadRemovals requests the recorded deletions again. A replica that is in its assignment has been added again, or its reassignment has not
// ended yet.
func (rs *Reassignments) LoadRemovals(h *api.BrokerHistory) {
	if h == nil || kernel.MayBeFromBackup(h) {
		return
	}
	rs.history.recorded = h.Removed
	for _, r := range h.Removed {
		t, p := rs.env.Image.Topic(r.ID.Topic), rs.env.Image.Partition(r.ID)
		switch {
		case p == nil || t.Created != r.Created || t.Deleting:
			continue
		case slices.Contains(p.Assignment.Replicas, r.Broker):
			rs.rememberCopy(r.ID, r.Broker) // entryOf drops it unless it is being added or removed
			continue
		case rs.env.Settings.LeadersWriteISR && p.Known: // the leader may still have the last assignment
			rs.env.Scheduler.NeedEpoch(r.ID, partition.Reassign)
		}
		rs.DeleteUnassignedReplica(r.ID, p, r.Broker)
		if d := rs.work.Of(r.ID).removals; d != nil && d.brokers[r.Broker] != nil && r.InFailedDir {
			rs.awaitDir(r.ID, r.Broker, d.brokers[r.Broker], 0)
		}
	}
}
