package outbox

import (
	"slices"

	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// An orphaned log is one of a deleted topic that a broker could not delete: it was offline, or the log is in a failed directory. The broker
// would reject a later topic of that name (INCONSISTENT_TOPIC_ID), or continue the old log if topics have no ids. So the order is kept
// until the broker has carried it out, and kernel/history_deletions.go stores it.
//
// StopReplica has no topic ids. So an order is in doubt once the broker may have been sent a later partition of that name. It then ends
// when the broker accepts that partition, and is carried out if the broker rejects its id (topics/id_conflicts.go).
// later_partitions.go avoids that doubt if topics have no ids.

// orphan is the tag of DeleteReplica for an orphaned log. No area waits for the answer, so it gives no ReplicaDeleted.
type orphan struct{}

// DeleteOrphan has a broker delete an orphaned log, now or when it registers again.
func (o *Outbox) DeleteOrphan(broker int32, id partition.ID) {
	o.carryOver.putOrphan(broker, id, orphanedLog{failedIn: o.carryOver.orphansOf(broker)[id].failedIn})
	o.DeleteReplica(broker, id, epoch.LeaderDuringDelete, orphan{})
}

// earlierRegistration is the epoch of no registration that still exists.
const earlierRegistration epoch.Broker = -1

// DeleteOrphanInFailedDir is DeleteOrphan for a log whose directory is known to have failed.
func (o *Outbox) DeleteOrphanInFailedDir(broker int32, id partition.ID) {
	o.carryOver.putOrphan(broker, id, orphanedLog{failedIn: earlierRegistration})
	o.DeleteOrphan(broker, id)
}

// LoadOrphan takes over a stored order to delete an orphaned log, before the broker is sent anything. If the partition exists again, the
// order is in doubt, unless it is exclusive (later_partitions.go).
func (o *Outbox) LoadOrphan(broker int32, id partition.ID, failedIn epoch.Broker, exclusive bool) {
	if !o.HasOrphan(broker, id) {
		o.carryOver.putOrphan(broker, id, orphanedLog{failedIn, !exclusive && o.image.Partition(id) != nil})
		o.resumeOrphan(broker, id)
	}
}

// DeleteOrphansOn asks a broker that has registered to delete its orphaned logs.
func (o *Outbox) DeleteOrphansOn(broker int32) {
	for _, id := range ordered.KeysFunc(o.carryOver.orphansOf(broker), partition.Compare) {
		o.resumeOrphan(broker, id)
	}
}

// resumeOrphan carries out an order. A doubt does not count if the later partition has a leader, and no replica on the broker.
// A replica outside the ISR keeps its log, which may become the best one of the later partition.
func (o *Outbox) resumeOrphan(broker int32, id partition.ID) {
	if o.carryOver.orphansOf(broker)[id].inDoubt {
		p := o.image.Partition(id)
		if p == nil || p.StateError() != "" || !o.image.HasLeader(p) || p.State.ISR.Has(broker) ||
			slices.Contains(p.Assignment.Replicas, broker) {
			return
		}
	}
	o.DeleteOrphan(broker, id)
}

// orphanAnswered handles a broker's answer to the deletion of a deleted topic's log. A storage error keeps the order. Any other answer ends
// it, unless the log was in a failed directory, where the broker may not see it.
func (c *carryOver) orphanAnswered(broker int32, id partition.ID, code int16) {
	if code == kerr.KafkaStorageError.Code {
		c.putOrphan(broker, id, orphanedLog{c.image.Broker(broker).Epoch, c.orphansOf(broker)[id].inDoubt})
	} else if c.orphansOf(broker)[id].failedIn == 0 {
		c.forgetOrphan(broker, id)
	}
}

// sendOverOrphan is called when a broker is sent a partition of which it may have an orphaned log. That puts the order in doubt. Under an
// exclusive order, the partition is not sent as new instead, so that the broker, whose directory has failed, creates no second log.
func (c *carryOver) sendOverOrphan(q *brokerQueue, slot int32) {
	if id := c.image.ID(slot); c.IsExclusive(q.id, id) {
		q.isNew.Remove(slot)
	} else if l, has := c.orphansOf(q.id)[id]; has {
		c.putOrphan(q.id, id, orphanedLog{l.failedIn, true})
	}
}

// EndDoubts drops the orders whose brokers have accepted a later partition, or whose later partition has vanished without a deletion.
// Kafka 2.8 rejects an id only when it has opened the log, so only the ISR proves that it has not. It carries out the
// orders whose doubt no longer counts.
func (o *Outbox) EndDoubts() {
	for broker, r := range o.carryOver.records {
		for id, l := range r.orphanedLogs {
			p := o.image.Partition(id)
			// A broker whose directories work after all creates the log in spite of an exclusive order.
			if !l.inDoubt && (p == nil || !o.isRegisteredAs(broker, l.failedIn) || !o.HasAccepted(broker, p.Slot())) {
				continue
			}
			if p == nil || p.HasState() && p.IsVisibleOn(broker) && o.UpToDate(broker, p.Slot()) &&
				!slices.Contains(p.FailedDirBrokers(), broker) && (p.State.ISR.Has(broker) || o.image.Topic(id.Topic).ID.IsZero()) {
				o.carryOver.forgetOrphan(broker, id)
			} else if l.failedIn == 0 && o.Registered(broker) && o.byBroker[broker].removals.get(id) == nil && o.AllUpToDate(p) {
				o.resumeOrphan(broker, id) // the later partition may have had no leader when the broker registered
			}
		}
	}
}

// RestartedWithOrphans returns the registered brokers that have restarted since an orphaned log was in a failed directory, in any order.
func (o *Outbox) RestartedWithOrphans() (brokers []int32) {
	for broker, r := range o.carryOver.records {
		if !o.Registered(broker) {
			continue
		}
		for _, l := range r.orphanedLogs {
			if l.failedIn != 0 && !o.isRegisteredAs(broker, l.failedIn) {
				brokers = append(brokers, broker)
				break
			}
		}
	}
	return brokers
}

// DirsWork is called when a broker of RestartedWithOrphans has no failed directory any more. It is asked again to delete the logs that were
// in one, and this time its confirmation ends the orders.
func (o *Outbox) DirsWork(broker int32) {
	for id, l := range o.carryOver.orphansOf(broker) {
		if l.failedIn != 0 && !o.isRegisteredAs(broker, l.failedIn) {
			o.carryOver.putOrphan(broker, id, orphanedLog{inDoubt: l.inDoubt})
			o.resumeOrphan(broker, id)
		}
	}
}

// DirStillFails is called when a broker of RestartedWithOrphans still has a failed directory. Its orders wait for its next restart.
func (o *Outbox) DirStillFails(broker int32) {
	for id, l := range o.carryOver.orphansOf(broker) {
		if l.failedIn != 0 {
			o.carryOver.putOrphan(broker, id, orphanedLog{o.image.Broker(broker).Epoch, l.inDoubt})
		}
	}
}
