package outbox

import (
	"slices"

	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"
)

// orphanOrders has the orders to delete orphaned logs, which are logs of deleted topics that a broker could not delete at the time. It only
// keeps them: orphaned_logs.go decides when one is carried out, is in doubt, or ends.
type orphanOrders struct {
	orphanedLogs map[int32]map[partition.ID]orphanedLog // by broker; a broker without orders has no entry
	// storedOrders are the exclusive orders (later_partitions.go) that ZooKeeper may have. The next Baton would carry them out, so their
	// brokers get no later partition of that name, even if the order has ended here.
	storedOrders map[logOn]bool
	orderEnded   bool // one of storedOrders has ended since the last TakeEndedOrder
}

// orphanedLog is the order to delete one log of a deleted topic.
type orphanedLog struct {
	// failedIn is the registration that has found the log in a failed directory, or 0. While that is broken, a broker may not see the log,
	// and confirm its deletion.
	failedIn epoch.Broker
	// inDoubt: the log may belong to a later partition of the same name by now, so it must not simply be deleted.
	inDoubt bool
}

// logOn is the log of a partition on a broker.
type logOn struct {
	Broker int32
	ID     partition.ID
}

func (oo *orphanOrders) putOrphan(broker int32, id partition.ID, l orphanedLog) {
	if oo.orphanedLogs[broker] == nil {
		oo.orphanedLogs[broker] = map[partition.ID]orphanedLog{}
	}
	oo.orphanedLogs[broker][id] = l
}

// forgetOrphan ends the order to delete a log.
func (oo *orphanOrders) forgetOrphan(broker int32, id partition.ID) {
	oo.orderEnded = oo.orderEnded || oo.storedOrders[logOn{broker, id}]
	delete(oo.orphanedLogs[broker], id)
	if len(oo.orphanedLogs[broker]) == 0 {
		delete(oo.orphanedLogs, broker)
	}
}

// HasOrphan reports whether a broker has yet to delete a log of a deleted topic. An order in doubt does not count.
func (oo *orphanOrders) HasOrphan(broker int32, id partition.ID) bool {
	l, has := oo.orphanedLogs[broker][id]
	return has && !l.inDoubt
}

// MayHaveOrphan reports whether there is an order to delete a broker's log of a deleted topic, even one in doubt.
func (oo *orphanOrders) MayHaveOrphan(broker int32, id partition.ID) bool {
	_, has := oo.orphanedLogs[broker][id]
	return has
}

// OrphansOn returns the orphaned logs that a broker has not deleted yet, sorted, without those in doubt.
func (oo *orphanOrders) OrphansOn(broker int32) []partition.ID {
	all := ordered.KeysFunc(oo.orphanedLogs[broker], partition.Compare)
	return slices.DeleteFunc(all, func(id partition.ID) bool { return !oo.HasOrphan(broker, id) })
}

// BrokersWithOrphans returns the brokers with any order to delete an orphaned log, sorted.
func (oo *orphanOrders) BrokersWithOrphans() []int32 { return ordered.Keys(oo.orphanedLogs) }

// OrdersFor returns all orders for a broker, each with the registration that has found its directory failed, or 0.
func (oo *orphanOrders) OrdersFor(broker int32) map[partition.ID]epoch.Broker {
	all := make(map[partition.ID]epoch.Broker, len(oo.orphanedLogs[broker]))
	for id, l := range oo.orphanedLogs[broker] {
		all[id] = l.failedIn
	}
	return all
}

// NoteStoredOrder notes that ZooKeeper may have an exclusive order to delete a log. The broker gets no later partition of that name until
// ForgetStoredOrders is called.
func (oo *orphanOrders) NoteStoredOrder(broker int32, id partition.ID) {
	if oo.storedOrders == nil {
		oo.storedOrders = map[logOn]bool{}
	}
	oo.storedOrders[logOn{broker, id}] = true
}

// ForgetStoredOrders drops all that NoteStoredOrder has noted. It is called when no later Baton would carry out these orders.
func (oo *orphanOrders) ForgetStoredOrders() { oo.storedOrders = nil }

// TakeEndedOrder reports whether an order that ZooKeeper may have has ended since the last call. The stored orders should then be written
// at once, because a later partition may wait for that.
func (oo *orphanOrders) TakeEndedOrder() (ended bool) {
	ended, oo.orderEnded = oo.orderEnded, false
	return ended
}
