package reassign

import (
	"cmp"
	"slices"

	"baton/cluster"
	"baton/partition"
	"baton/planner/internal/api"
	"baton/planner/internal/deletion"
	"baton/planner/internal/kernel"
)

// A reassignment ends without a broker that is offline or hangs, and its topic's znode then no longer names that broker's log. So
// /baton/brokers has the deletions that brokers have not confirmed, and the next active Baton requests them again.
//
// That includes logs in failed directories (failed_dirs.go). An entry stays until its log is deleted or its broker is forgotten, but does
// not count if it may have come from a backup (kernel/history_backups.go).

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
	open     []deletion.Replica // these, new ones, and those that have found no room; most new ones are deleted by the next tick
	reviewAt api.Millis
}

// rememberRemoval has a removal recorded with the next tick, unless it is done by then.
func (rs *Reassignments) rememberRemoval(id partition.ID, broker int32, x *ReplicaRemoval) {
	if !x.isGone() && !x.remembered {
		x.remembered = true
		rs.history.open = append(rs.history.open, deletion.Replica{ID: id, Broker: broker})
	}
}

// rememberAhead has the replicas recorded that the end of a reassignment may drop without their brokers. Otherwise a failover just after
// that end would lose their removal. An entry has no effect while its replica is in the assignment.
func (rs *Reassignments) rememberAhead(id partition.ID, p *cluster.Partition) {
	for _, b := range p.Assignment.Replicas {
		if rs.mayLeaveUnasked(p, b) {
			rs.history.open = append(rs.history.open, deletion.Replica{ID: id, Broker: b})
		}
	}
}

func (rs *Reassignments) mayLeaveUnasked(p *cluster.Partition, broker int32) bool {
	return (slices.Contains(p.Assignment.Adding, broker) || slices.Contains(p.Assignment.Removing, broker)) &&
		rs.env.Image.Broker(broker) == nil && !rs.env.Image.IsBaton(broker)
}

// entryOf returns the entry of a removal, if that belongs into the record.
func (rs *Reassignments) entryOf(r deletion.Replica) (entry api.RemovedReplica, ok bool) {
	t, p := rs.env.Image.Topic(r.ID.Topic), rs.env.Image.Partition(r.ID)
	if p == nil || t.Deleting || rs.env.Image.Forgotten(r.Broker) {
		return entry, false
	}
	entry = api.RemovedReplica{ID: r.ID, Created: t.Created, Broker: r.Broker}
	if d := rs.work.Of(r.ID).removals; d != nil {
		if x := d.brokers[r.Broker]; x != nil && (x.remembered || x.done) {
			entry.InFailedDir = x.inFailedDir
			return entry, !x.isGone()
		}
	}
	return entry, rs.mayLeaveUnasked(p, r.Broker)
}

// recordRemovals brings the record up to date.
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
		if p == nil || t.Created != r.Created || t.Deleting || slices.Contains(p.Assignment.Replicas, r.Broker) {
			continue
		}
		rs.DeleteUnassignedReplica(r.ID, p, r.Broker)
		if d := rs.work.Of(r.ID).removals; d != nil && d.brokers[r.Broker] != nil && r.InFailedDir {
			rs.awaitDir(r.ID, r.Broker, d.brokers[r.Broker], 0)
		}
	}
}
