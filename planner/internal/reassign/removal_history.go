package reassign

import (
	"cmp"
	"slices"

	"baton/partition"
	"baton/planner/internal/api"
	"baton/planner/internal/deletion"
	"baton/planner/internal/kernel"
)

// A reassignment ends without a broker that hangs, and its topic's znode then no longer names that broker's log. So /baton/brokers has the
// deletions that online brokers have not confirmed, and the next active Baton requests them again.
//
// That includes logs in failed directories (failed_dirs.go). An entry stays until its log is deleted or its broker is forgotten, but does
// not count if it may have come from a backup (kernel/history_backups.go). The replicas of a broker that is offline at their removal are
// not recorded: those of one dead broker would leave no room for others.

const (
	// maxRecordedRemovals keeps /baton/brokers below the size limit of a znode, together with the limit in kernel/history_replicas.go.
	maxRecordedRemovals = 1_000
	// recordRemovalBefore is how long before a reassignment ends without a broker its replica is recorded.
	recordRemovalBefore api.Millis = 2 * kernel.RetrySaveAfter
)

// removalHistory is the removals that the next active Baton has to know.
type removalHistory struct {
	recorded []api.RemovedReplica
	added    []deletion.Replica // since the last tick, and those that have found no room; most of them are deleted by the next tick
}

// rememberRemoval has a removal recorded with the next tick, unless it is done by then.
func (rs *Reassignments) rememberRemoval(id partition.ID, broker int32, x *ReplicaRemoval) {
	if !x.isGone() && !x.remembered && rs.env.Image.Broker(broker) != nil {
		x.remembered = true
		rs.history.added = append(rs.history.added, deletion.Replica{ID: id, Broker: broker})
	}
}

// appendEntry adds the entry of a removal, if that belongs into the record.
func (rs *Reassignments) appendEntry(all []api.RemovedReplica, id partition.ID, broker int32) []api.RemovedReplica {
	if d := rs.work.Of(id).removals; d != nil && !rs.env.Image.Forgotten(broker) {
		if x := d.brokers[broker]; x != nil && x.remembered && !x.isGone() {
			created := rs.env.Image.Topic(id.Topic).Created
			return append(all, api.RemovedReplica{ID: id, Created: created, Broker: broker, InFailedDir: x.inFailedDir})
		}
	}
	return all
}

// recordRemovals brings the record up to date.
func (rs *Reassignments) recordRemovals() {
	h := &rs.history
	var all []api.RemovedReplica
	for _, r := range h.recorded {
		all = rs.appendEntry(all, r.ID, r.Broker)
	}
	for _, r := range h.added {
		all = rs.appendEntry(all, r.ID, r.Broker)
	}
	slices.SortFunc(all, func(a, b api.RemovedReplica) int {
		return cmp.Or(partition.Compare(a.ID, b.ID), cmp.Compare(a.Broker, b.Broker))
	})
	all = slices.Compact(all)
	h.added = nil
	for _, r := range all[min(len(all), maxRecordedRemovals):] {
		h.added = append(h.added, deletion.Replica{ID: r.ID, Broker: r.Broker})
	}
	all = all[:min(len(all), maxRecordedRemovals)]
	if !slices.Equal(all, h.recorded) {
		h.recorded = all
		rs.env.BrokerHistory.RecordRemovals(all)
	}
	if len(all) > 0 {
		rs.env.BrokerHistory.KeepFresh()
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
		if d := rs.work.Of(r.ID).removals; d != nil && d.brokers[r.Broker] != nil {
			d.brokers[r.Broker].remembered = true // also if the broker is offline by now
			if r.InFailedDir {
				rs.awaitDir(r.ID, r.Broker, d.brokers[r.Broker], 0)
			}
		}
	}
}
