package outbox

import (
	"slices"

	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"
)

// An orphaned log is a log of a deleted topic that a broker could not delete at the time. This file only keeps the orders to delete them:
// orphaned_logs.go decides when one is carried out, is in doubt, or ends.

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

// orphansOf returns the orders for a broker, for reading.
func (c *carryOver) orphansOf(broker int32) map[partition.ID]orphanedLog {
	return c.records[broker].orphanedLogs
}

func (c *carryOver) putOrphan(broker int32, id partition.ID, l orphanedLog) {
	r := c.records[broker]
	if r.orphanedLogs == nil {
		r.orphanedLogs = map[partition.ID]orphanedLog{}
	}
	r.orphanedLogs[id] = l
	c.set(broker, r)
}

// forgetOrphan ends the order to delete a log.
func (c *carryOver) forgetOrphan(broker int32, id partition.ID) {
	c.orderEnded = c.orderEnded || c.storedOrders[logOn{broker, id}]
	r := c.records[broker]
	delete(r.orphanedLogs, id)
	c.set(broker, r)
}

// HasOrphan reports whether a broker has yet to delete a log of a deleted topic. An order in doubt does not count.
func (c *carryOver) HasOrphan(broker int32, id partition.ID) bool {
	l, has := c.orphansOf(broker)[id]
	return has && !l.inDoubt
}

// MayHaveOrphan reports whether there is an order to delete a broker's log of a deleted topic, even one in doubt.
func (c *carryOver) MayHaveOrphan(broker int32, id partition.ID) bool {
	_, has := c.orphansOf(broker)[id]
	return has
}

// OrphansOn returns the orphaned logs that a broker has not deleted yet, sorted, without those in doubt.
func (c *carryOver) OrphansOn(broker int32) []partition.ID {
	all := ordered.KeysFunc(c.orphansOf(broker), partition.Compare)
	return slices.DeleteFunc(all, func(id partition.ID) bool { return !c.HasOrphan(broker, id) })
}

// BrokersWithOrphans returns the brokers with any order to delete an orphaned log, sorted.
func (c *carryOver) BrokersWithOrphans() []int32 {
	return c.brokersWhere(func(r brokerRecord) bool { return len(r.orphanedLogs) > 0 })
}

// OrdersFor returns all orders for a broker, each with the registration that has found its directory failed, or 0.
func (c *carryOver) OrdersFor(broker int32) map[partition.ID]epoch.Broker {
	all := make(map[partition.ID]epoch.Broker, len(c.orphansOf(broker)))
	for id, l := range c.orphansOf(broker) {
		all[id] = l.failedIn
	}
	return all
}

// NoteStoredOrder notes that ZooKeeper may have an exclusive order to delete a log. The broker gets no later partition of that name until
// ForgetStoredOrders is called.
func (c *carryOver) NoteStoredOrder(broker int32, id partition.ID) {
	if c.storedOrders == nil {
		c.storedOrders = map[logOn]bool{}
	}
	c.storedOrders[logOn{broker, id}] = true
}

// ForgetStoredOrders drops all that NoteStoredOrder has noted. It is called when no later Baton would carry out these orders.
func (c *carryOver) ForgetStoredOrders() { c.storedOrders = nil }

// TakeEndedOrder reports whether an order that ZooKeeper may have has ended since the last call. The stored orders should then be written
// at once, because a later partition may wait for that.
func (c *carryOver) TakeEndedOrder() (ended bool) {
	ended, c.orderEnded = c.orderEnded, false
	return ended
}
