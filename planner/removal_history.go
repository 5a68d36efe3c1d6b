package planner

import (
	"cmp"
	"slices"

	"baton/partition"
)

// A reassignment ends without a broker that hangs, and its topic's znode then no longer names that broker's log. So /baton/brokers has the
// deletions that online brokers have not confirmed, and the next active Baton requests them again.
//
// The replicas of offline brokers are not recorded, or only for some minutes. Such an entry could stay for weeks, and get into a backup of
// ZooKeeper that is restored when the broker has the only copy.

const (
	// maxRecordedRemovals keeps /baton/brokers below the size limit of a znode, together with maxRecordedReplicas.
	maxRecordedRemovals = 1_000
	// recordRemovalBefore is how long before a reassignment ends without a broker its replica is recorded.
	recordRemovalBefore Millis = 2 * retrySaveAfter
	// keepRemovalFor is how long an entry outlasts its broker's registration. It is enough for the restart of a broker that hangs.
	keepRemovalFor Millis = 10 * 60_000
)

// RemovedReplica is a replica that Baton has removed from an assignment, and whose deletion its broker has not confirmed.
type RemovedReplica struct {
	ID      partition.ID
	Created int64 // the czxid of the topic's znode
	Broker  int32
}

// removalHistory is the removals that the next active Baton has to know.
type removalHistory struct {
	recorded []RemovedReplica
	added    []replica // since the last tick, and those that have found no room; most of them are deleted by the next tick
}

// rememberRemoval has a removal recorded with the next tick, unless it is done by then.
func (rs *reassignments) rememberRemoval(id partition.ID, broker int32, x *replicaRemoval) {
	if !x.done && !x.remembered && rs.m.image.Broker(broker) != nil {
		x.remembered = true
		rs.history.added = append(rs.history.added, replica{id, broker})
	}
}

// isRemembered reports whether a removal belongs into the record.
func (rs *reassignments) isRemembered(id partition.ID, broker int32) bool {
	if rs.m.image.Broker(broker) == nil && rs.m.now >= max(rs.m.claimedAt, rs.m.offlineBrokers[broker].At)+keepRemovalFor {
		return false
	}
	d := rs.work.of(id).removals
	return d != nil && d.brokers[broker] != nil && d.brokers[broker].remembered && !d.brokers[broker].done
}

// recordRemovals brings the record up to date.
func (rs *reassignments) recordRemovals() {
	h := &rs.history
	all := slices.DeleteFunc(slices.Clone(h.recorded), func(r RemovedReplica) bool { return !rs.isRemembered(r.ID, r.Broker) })
	for _, r := range h.added {
		if t := rs.m.image.Topic(r.id.Topic); t != nil && rs.isRemembered(r.id, r.broker) {
			all = append(all, RemovedReplica{r.id, t.Created, r.broker})
		}
	}
	slices.SortFunc(all, func(a, b RemovedReplica) int {
		return cmp.Or(partition.Compare(a.ID, b.ID), cmp.Compare(a.Broker, b.Broker))
	})
	all = slices.Compact(all)
	h.added = nil
	for _, r := range all[min(len(all), maxRecordedRemovals):] {
		h.added = append(h.added, replica{r.ID, r.Broker})
	}
	all = all[:min(len(all), maxRecordedRemovals)]
	if !slices.Equal(all, h.recorded) {
		h.recorded = all
		rs.m.brokerHistory.recordRemovals(all)
	}
}

// loadRemovals requests the recorded deletions again. A replica that is in its assignment has been added again, or its reassignment has not
// ended yet.
func (rs *reassignments) loadRemovals(h *BrokerHistory) {
	if h == nil {
		return
	}
	rs.history.recorded = h.Removed
	for _, r := range h.Removed {
		t, p := rs.m.image.Topic(r.ID.Topic), rs.m.image.Partition(r.ID)
		if p == nil || t.Created != r.Created || t.Deleting || slices.Contains(p.Assignment.Replicas, r.Broker) {
			continue
		}
		rs.deleteUnassignedReplica(r.ID, p, r.Broker)
		if d := rs.work.of(r.ID).removals; d != nil && d.brokers[r.Broker] != nil {
			d.brokers[r.Broker].remembered = true // also if the broker is offline by now
		}
	}
}

// recordRemovals has these removals written with the next tick.
func (bh *brokerHistory) recordRemovals(all []RemovedReplica) {
	bh.removed = all
	bh.saveAt(bh.m.now)
}
