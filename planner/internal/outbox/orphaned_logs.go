package outbox

import (
	"baton/epoch"
	"baton/internal/base/ordered"
	"baton/partition"
)

// An orphaned log is one that a reassignment has left on a broker, because the broker was offline or did not answer until the topic was deleted.
// The topic deletion does not wait for it, as the broker is not a replica. But the broker would refuse to host a new topic of the same name
// (INCONSISTENT_TOPIC_ID). ZooKeeper has no record of such logs, so the next controller does not know them.

// DeleteOrphan has a broker delete an orphaned log, now or when it registers again.
func (o *Outbox) DeleteOrphan(broker int32, id partition.ID) {
	if o.orphanedLogs[broker] == nil {
		o.orphanedLogs[broker] = map[partition.ID]struct{}{}
	}
	o.orphanedLogs[broker][id] = struct{}{}
	o.DeleteReplica(broker, id, epoch.LeaderDuringDelete, orphan{})
}

// orphan is the tag of such a deletion.
type orphan struct{}

// DeleteOrphansOn asks a broker that has registered to delete its orphaned logs.
func (o *Outbox) DeleteOrphansOn(broker int32) {
	for _, id := range ordered.KeysFunc(o.orphanedLogs[broker], partition.Compare) {
		o.DeleteReplica(broker, id, epoch.LeaderDuringDelete, orphan{})
	}
}

// OrphansOn returns the orphaned logs that a broker has not deleted yet, sorted.
func (o *Outbox) OrphansOn(broker int32) []partition.ID {
	return ordered.KeysFunc(o.orphanedLogs[broker], partition.Compare)
}

// HasOrphan reports whether a log is one of them.
func (o *Outbox) HasOrphan(broker int32, id partition.ID) bool {
	_, has := o.orphanedLogs[broker][id]
	return has
}

// forgetOrphan is called when the log was deleted, or when the broker is sent a partition of that name, whose log it must not delete.
func (o *Outbox) forgetOrphan(broker int32, id partition.ID) {
	delete(o.orphanedLogs[broker], id)
	if len(o.orphanedLogs[broker]) == 0 {
		delete(o.orphanedLogs, broker)
	}
}
