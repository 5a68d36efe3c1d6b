package reassign

import (
	"slices"

	"baton/controller/planner/internal/deletion"
	"baton/internal/ordered"
	"baton/partition"
)

// A new replica may continue a log that its broker had before. That log may be another topic's, and StopReplica has no topic ids. So it
// becomes the replica's log only when the broker has accepted the partition. Until then, no removal deletes it, and none is recorded.

// KeepUntilAccepted protects a log that a broker had before its new replica: no removal deletes it until the broker has accepted the
// partition. It is called before or while the replica is being added.
func (rs *Reassignments) KeepUntilAccepted(id partition.ID, broker int32) {
	if !rs.unaccepted[id].Has(broker) {
		rs.unaccepted[id] = append(rs.unaccepted[id], broker)
	}
}

// KeepsLog reports whether a broker has rejected a partition because of its log, or has yet to accept it.
func (rs *Reassignments) KeepsLog(id partition.ID, broker int32) bool {
	return rs.unaccepted[id].Has(broker) || rs.env.UnknownLogs.Rejects(broker, id)
}

// IsOwnCopy reports whether this Baton or its predecessor has noted that the log of a new replica may be deleted with that replica.
func (rs *Reassignments) IsOwnCopy(id partition.ID, broker int32) bool {
	return slices.Contains(rs.history.open, deletion.Replica{ID: id, Broker: broker})
}

// noteAcceptedLogs makes ordinary copies of the logs that their brokers have accepted. Until then a log may be that of another topic, and
// is kept if its copy is taken back. Afterwards it is deleted like any other copy.
func (rs *Reassignments) noteAcceptedLogs() {
	for _, id := range ordered.KeysFunc(rs.unaccepted, partition.Compare) {
		p := rs.env.Image.Partition(id)
		rs.unaccepted[id] = slices.DeleteFunc(rs.unaccepted[id], func(b int32) bool {
			accepted := p.State.ISR.Has(b) || slices.Contains(p.Assignment.Replicas, b) && rs.hasAccepted(p, b)
			if accepted {
				rs.rememberCopy(id, b)
			}
			return accepted
		})
		if len(rs.unaccepted[id]) == 0 {
			delete(rs.unaccepted, id)
		}
	}
}
