package outbox

import (
	"slices"

	"baton/internal/ordered"
	"baton/partition"
)

// carryOver keeps what outlasts the registration of a broker: the orders to delete its orphaned logs (orphan_orders.go), the deletions that
// it misses (missed_deletions.go), and the partitions that it has rejected (rejected.go).
type carryOver struct {
	*env
	records         map[int32]brokerRecord // by broker; see set
	missedDeletions missedDeletions
	// storedOrders are the exclusive orders (later_partitions.go) that ZooKeeper may have. The next Baton would carry them out, so their
	// brokers get no later partition of that name, even if the order has ended here.
	storedOrders map[logOn]bool
	orderEnded   bool // one of storedOrders has ended since the last TakeEndedOrder
}

// brokerRecord is what is kept for one broker. Only orphanedLogs has anything while the broker is registered.
type brokerRecord struct {
	orphanedLogs map[partition.ID]orphanedLog
	absent       bool // the broker is known to exist, and is not registered
	// confirmed is the number up to which it has all missed deletions. One that was never registered under this claim has none.
	confirmed uint64
	rejected  []partition.ID // the partitions that it rejected under its last registration
}

// set stores a broker's record, or drops it if it says nothing, so that a healthy cluster has none.
func (c *carryOver) set(broker int32, r brokerRecord) {
	if r.absent || len(r.orphanedLogs) > 0 {
		c.records[broker] = r
	} else {
		delete(c.records, broker)
	}
}

// DropBroker drops what was kept for the next registration of an offline broker.
func (c *carryOver) DropBroker(broker int32) { delete(c.records, broker) }

// keep takes from a queue without a request in flight what its broker needs after its next registration. The deletions that it has not
// confirmed get new numbers, above the one that counts as confirmed. The partitions that it rejects are kept so that its first request is
// not rejected because of them.
func (c *carryOver) keep(q *brokerQueue) {
	rejected := ordered.KeysFunc(q.alone, partition.Compare)
	c.set(q.id, brokerRecord{orphanedLogs: c.orphansOf(q.id), absent: true, confirmed: c.missedDeletions.last, rejected: rejected})
	for _, id := range append(q.deleted.list(&q.deletions), q.toResend...) {
		if c.isDeleted(id) {
			c.noteDeletion(id)
		}
	}
}

// resume gives the filled queue of a broker that has registered again the deletions that it has missed, and the partitions that it has
// rejected. If a deleted partition exists again, the broker is sent it anyway.
func (c *carryOver) resume(q *brokerQueue) {
	r := c.records[q.id]
	for id, n := range c.missedDeletions.numbers {
		if n > r.confirmed && c.image.Partition(id) == nil {
			q.addDeletion(id)
		}
	}
	q.requeueRejected(r.rejected)
	c.set(q.id, brokerRecord{orphanedLogs: r.orphanedLogs})
}

// markAbsent notes that a broker which is not registered exists.
func (c *carryOver) markAbsent(broker int32) {
	r := c.records[broker]
	r.absent = true
	c.set(broker, r)
}

// brokersWhere returns the brokers whose records are wanted, sorted.
func (c *carryOver) brokersWhere(wanted func(brokerRecord) bool) (brokers []int32) {
	for b, r := range c.records {
		if wanted(r) {
			brokers = append(brokers, b)
		}
	}
	slices.Sort(brokers)
	return brokers
}
