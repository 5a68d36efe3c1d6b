package outbox

import (
	"slices"

	"baton/epoch"
	"baton/internal/base/ordered"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// An orphaned log is one of a deleted topic that a broker could not delete: it was offline, or the log is in a failed directory. The broker
// would reject a later topic of that name (INCONSISTENT_TOPIC_ID), or continue the old log if topics have no ids. So the order is kept until
// the broker has carried it out, and kernel/history_deletions.go stores it.
//
// StopReplica has no topic ids. So an order is in doubt once the broker may have been sent a later partition of that name. It then ends
// when the broker accepts that partition, and is carried out if the broker rejects its id (topics/id_conflicts.go).
// later_partitions.go avoids that doubt if topics have no ids.

// orphanedLog is the order to delete one such log.
type orphanedLog struct {
	// failedIn is the registration that has found the log in a failed directory, or 0. While that is broken, a broker may not see the log,
	// and confirm its deletion.
	failedIn epoch.Broker
	inDoubt  bool
}

// orphan is the tag of such a deletion.
type orphan struct{}

func (o *Outbox) putOrphan(broker int32, id partition.ID, l orphanedLog) {
	if o.orphanedLogs[broker] == nil {
		o.orphanedLogs[broker] = map[partition.ID]orphanedLog{}
	}
	o.orphanedLogs[broker][id] = l
}

// DeleteOrphan has a broker delete an orphaned log, now or when it registers again.
func (o *Outbox) DeleteOrphan(broker int32, id partition.ID) {
	o.putOrphan(broker, id, orphanedLog{failedIn: o.orphanedLogs[broker][id].failedIn})
	o.DeleteReplica(broker, id, epoch.LeaderDuringDelete, orphan{})
}

// earlierRegistration is the epoch of no registration that still exists.
const earlierRegistration epoch.Broker = -1

// DeleteOrphanInFailedDir is DeleteOrphan for a log whose directory is known to have failed.
func (o *Outbox) DeleteOrphanInFailedDir(broker int32, id partition.ID) {
	o.putOrphan(broker, id, orphanedLog{failedIn: earlierRegistration})
	o.DeleteOrphan(broker, id)
}

// LoadOrphan takes over a stored order, before the broker is sent anything.
func (o *Outbox) LoadOrphan(broker int32, id partition.ID, failedIn epoch.Broker, exclusive bool) {
	if !o.HasOrphan(broker, id) {
		o.putOrphan(broker, id, orphanedLog{failedIn, !exclusive && o.image.Partition(id) != nil})
		o.resumeOrphan(broker, id)
	}
}

func (o *Outbox) isRegisteredAs(broker int32, e epoch.Broker) bool {
	b := o.image.Broker(broker)
	return b != nil && b.Epoch == e
}

// DeleteOrphansOn asks a broker that has registered to delete its orphaned logs.
func (o *Outbox) DeleteOrphansOn(broker int32) {
	for _, id := range ordered.KeysFunc(o.orphanedLogs[broker], partition.Compare) {
		o.resumeOrphan(broker, id)
	}
}

// resumeOrphan carries out an order. A doubt does not count if the later partition has a leader, and no replica on the broker.
// A replica outside the ISR keeps its log, which may become the best one of the later partition.
func (o *Outbox) resumeOrphan(broker int32, id partition.ID) {
	if o.orphanedLogs[broker][id].inDoubt {
		p := o.image.Partition(id)
		if p == nil || p.StateError() != "" || !o.image.HasLeader(p) || p.State.ISR.Has(broker) ||
			slices.Contains(p.Assignment.Replicas, broker) {
			return
		}
	}
	o.DeleteOrphan(broker, id)
}

// orphanAnswered handles the answer to any deletion of a deleted topic's log.
func (o *Outbox) orphanAnswered(broker int32, id partition.ID, code int16) {
	if code == kerr.KafkaStorageError.Code {
		o.putOrphan(broker, id, orphanedLog{o.image.Broker(broker).Epoch, o.orphanedLogs[broker][id].inDoubt})
	} else if o.orphanedLogs[broker][id].failedIn == 0 {
		o.forgetOrphan(broker, id)
	}
}

// sendOverOrphan is called when a broker is sent a partition. Even one with the old log in a failed directory may create a new replica.
func (o *Outbox) sendOverOrphan(broker int32, q *brokerQueue, slot int32) {
	if id := o.image.ID(slot); o.IsExclusive(broker, id) {
		q.isNew.Remove(slot)
	} else if l, has := o.orphanedLogs[broker][id]; has {
		o.putOrphan(broker, id, orphanedLog{l.failedIn, true})
	}
}

// EndDoubts drops the orders whose brokers have accepted a later partition, or whose later partition has vanished without a deletion.
// Kafka 2.8 rejects an id only when it has opened the log, so only the ISR proves that it has not. It carries out the
// orders whose doubt no longer counts.
func (o *Outbox) EndDoubts() {
	for broker, logs := range o.orphanedLogs {
		for id, l := range logs {
			p := o.image.Partition(id)
			// A broker whose directories work after all creates the log in spite of an exclusive order.
			if !l.inDoubt && (p == nil || !o.isRegisteredAs(broker, l.failedIn) || !o.HasAccepted(broker, p.Slot())) {
				continue
			}
			if p == nil || p.IsVisibleOn(broker) && o.UpToDate(broker, p.Slot()) && !slices.Contains(p.FailedDirBrokers(), broker) &&
				(p.State.ISR.Has(broker) || o.image.Topic(id.Topic).ID.IsZero()) {
				o.forgetOrphan(broker, id)
			} else if l.failedIn == 0 && o.Registered(broker) && o.byBroker[broker].removals.get(id) == nil && o.AllUpToDate(p) {
				o.resumeOrphan(broker, id) // the later partition may have had no leader when the broker registered
			}
		}
	}
}

// RestartedWithOrphans returns the registered brokers that have restarted since an orphaned log was in a failed directory, in any order.
func (o *Outbox) RestartedWithOrphans() (brokers []int32) {
	for broker, logs := range o.orphanedLogs {
		if !o.Registered(broker) {
			continue
		}
		for _, l := range logs {
			if l.failedIn != 0 && !o.isRegisteredAs(broker, l.failedIn) {
				brokers = append(brokers, broker)
				break
			}
		}
	}
	return brokers
}

// DirsWork is called when such a broker has no failed directory. Its next confirmation ends these orders.
func (o *Outbox) DirsWork(broker int32) {
	for id, l := range o.orphanedLogs[broker] {
		if l.failedIn != 0 && !o.isRegisteredAs(broker, l.failedIn) {
			o.putOrphan(broker, id, orphanedLog{inDoubt: l.inDoubt})
			o.resumeOrphan(broker, id)
		}
	}
}

// DirStillFails is called when such a broker has a failed directory. Its orders wait for the next restart.
func (o *Outbox) DirStillFails(broker int32) {
	for id, l := range o.orphanedLogs[broker] {
		if l.failedIn != 0 {
			o.putOrphan(broker, id, orphanedLog{o.image.Broker(broker).Epoch, l.inDoubt})
		}
	}
}

// OrphansOn returns the orphaned logs that a broker has not deleted yet, sorted, without those in doubt.
func (o *Outbox) OrphansOn(broker int32) []partition.ID {
	all := ordered.KeysFunc(o.orphanedLogs[broker], partition.Compare)
	return slices.DeleteFunc(all, func(id partition.ID) bool { return !o.HasOrphan(broker, id) })
}

// HasOrphan reports whether a log is one of them.
func (o *Outbox) HasOrphan(broker int32, id partition.ID) bool {
	l, has := o.orphanedLogs[broker][id]
	return has && !l.inDoubt
}

// MayHaveOrphan also reports an order in doubt.
func (o *Outbox) MayHaveOrphan(broker int32, id partition.ID) bool {
	_, has := o.orphanedLogs[broker][id]
	return has
}

// BrokersWithOrphans returns the brokers with any order, sorted.
func (o *Outbox) BrokersWithOrphans() []int32 { return ordered.Keys(o.orphanedLogs) }

// OrdersFor returns all orders for a broker, each with the registration that has found its directory failed, or 0.
func (o *Outbox) OrdersFor(broker int32) map[partition.ID]epoch.Broker {
	all := make(map[partition.ID]epoch.Broker, len(o.orphanedLogs[broker]))
	for id, l := range o.orphanedLogs[broker] {
		all[id] = l.failedIn
	}
	return all
}

func (o *Outbox) forgetOrphan(broker int32, id partition.ID) {
	o.orderEnded = o.orderEnded || o.storedOrders[logOn{broker, id}]
	delete(o.orphanedLogs[broker], id)
	if len(o.orphanedLogs[broker]) == 0 {
		delete(o.orphanedLogs, broker)
	}
}
