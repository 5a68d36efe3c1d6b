package outbox

import (
	"baton/cluster"
	"baton/partition"
)

// Without topic ids, no answer of a broker says whether its log is an orphaned one, or that of a later partition with the same name. So
// the broker gets no later log while an order to delete the old one exists, here or in ZooKeeper. Such an order is exclusive: the next
// Baton can carry it out without a doubt, unless another controller was active in between. The same holds for Kafka 2.8, which
// neither writes nor compares an id when it opens a log.
//
// A broker that is known to have a failed directory is sent the later partition, but not as new. It then creates no log, and reports the
// replica as offline.

// IsExclusive reports whether a broker has to delete an orphaned log before it may get a later partition of the same name, because it could
// not tell the two apart.
func (c *carryOver) IsExclusive(broker int32, id partition.ID) bool {
	return !c.settings.RejectsOldLogs && c.HasOrphan(broker, id)
}

// awaitsOrder reports whether an exclusive order keeps a broker from being sent a partition.
func (c *carryOver) awaitsOrder(broker, slot int32) bool {
	if len(c.orphansOf(broker))+len(c.storedOrders) == 0 {
		return false
	}
	id := c.image.ID(slot)
	if c.IsExclusive(broker, id) {
		return !c.isRegisteredAs(broker, c.orphansOf(broker)[id].failedIn)
	}
	return c.storedOrders[logOn{broker, id}]
}

// mayOpenOldLog reports whether a broker of Kafka 2.8 could join the ISR with a log whose deletion is in doubt. It compares ids only with
// an open log, so it first gets the partition without a leader. Baton may not know its version yet.
func (c *carryOver) mayOpenOldLog(broker int32, t *cluster.Topic, p *cluster.Partition) bool {
	return !t.ID.IsZero() && !p.State.ISR.Has(broker) &&
		c.orphansOf(broker)[partition.ID{Topic: t.Name, Number: p.Number}].inDoubt
}
