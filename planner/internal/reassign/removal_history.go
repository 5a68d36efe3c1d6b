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
// The replicas of offline brokers are not recorded, or only for some minutes. Such an entry could stay for weeks, and get into a backup of
// ZooKeeper that is restored when the broker has the only copy.

const (
	// maxRecordedRemovals keeps /baton/brokers below the size limit of a znode, together with the limit in kernel/history_replicas.go.
	maxRecordedRemovals = 1_000
	// recordRemovalBefore is how long before a reassignment ends without a broker its replica is recorded.
	recordRemovalBefore api.Millis = 2 * kernel.RetrySaveAfter
	// keepRemovalFor is how long an entry outlasts its broker's registration. It is enough for the restart of a broker that hangs.
	keepRemovalFor api.Millis = 10 * 60_000
)

// removalHistory is the removals that the next active Baton has to know.
type removalHistory struct {
	recorded []api.RemovedReplica
	added    []deletion.Replica // since the last tick, and those that have found no room; most of them are deleted by the next tick
}

// rememberRemoval has a removal recorded with the next tick, unless it is done by then.
func (rs *Reassignments) rememberRemoval(id partition.ID, broker int32, x *ReplicaRemoval) {
	if !x.done && !x.remembered && rs.env.Image.Broker(broker) != nil {
		x.remembered = true
		rs.history.added = append(rs.history.added, deletion.Replica{ID: id, Broker: broker})
	}
}

// isRemembered reports whether a removal belongs into the record.
func (rs *Reassignments) isRemembered(id partition.ID, broker int32) bool {
	if rs.env.Image.Broker(broker) == nil && rs.env.Now >= max(rs.env.ClaimedAt, rs.env.OfflineBrokers[broker].At)+keepRemovalFor {
		return false
	}
	d := rs.work.Of(id).removals
	return d != nil && d.brokers[broker] != nil && d.brokers[broker].remembered && !d.brokers[broker].done
}

// recordRemovals brings the record up to date.
func (rs *Reassignments) recordRemovals() {
	h := &rs.history
	all := slices.DeleteFunc(slices.Clone(h.recorded), func(r api.RemovedReplica) bool { return !rs.isRemembered(r.ID, r.Broker) })
	for _, r := range h.added {
		if t := rs.env.Image.Topic(r.ID.Topic); t != nil && rs.isRemembered(r.ID, r.Broker) {
			all = append(all, api.RemovedReplica{ID: r.ID, Created: t.Created, Broker: r.Broker})
		}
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
}

// LoadRemovals requests the recorded deletions again. A replica that is in its assignment has been added again, or its reassignment has not
// ended yet.
func (rs *Reassignments) LoadRemovals(h *api.BrokerHistory) {
	if h == nil {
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
		}
	}
}
