package outbox

import (
	"baton/cluster"
	"baton/internal/clock"
)

// Hold sets whether a partition is left out of each LeaderAndIsr, and reports whether that has changed. Even a state without a leader
// makes a broker create an empty log, which would hide that the replica has moved.
func (o *Outbox) Hold(slot int32, held bool) (changed bool) {
	if o.held.Has(slot) == held {
		return false
	}
	if held {
		o.held.Add(slot)
	} else {
		o.held.Remove(slot)
	}
	return true
}

// AwaitList delays all but the first UpdateMetadata of a broker until a time, because it is listing its logs. 0 ends that.
func (o *Outbox) AwaitList(broker int32, until clock.Millis) {
	if q := o.byBroker[broker]; q != nil {
		q.listsUntil = until
	}
}

// Holds reports whether a partition is left out of each LeaderAndIsr, so that no broker creates an empty log for it.
func (o *Outbox) Holds(slot int32) bool { return o.held.Has(slot) }

// Held returns the partitions that are left out of each LeaderAndIsr, so that no broker creates empty logs for them.
func (o *Outbox) Held() []int32 { return o.held.List() }

// Unwritten notes that the image has a state of a partition that ZooKeeper does not have. The next state is decided from it, but no request
// names it until Written is called. from is the leader in ZooKeeper. The next decision does not see that broker, which still has to stop
// leading no later than its successor begins.
func (o *Outbox) Unwritten(p *cluster.Partition, from int32) {
	o.unwritten.Add(p.Slot())
	o.leaderReplaced(p, from)
	o.DropBodies()
}

// Written notes that ZooKeeper has the image's state of a partition, so requests may name it again.
func (o *Outbox) Written(slot int32) { o.unwritten.Remove(slot) }

// hasMetadata reports whether a broker has to be sent a state that ZooKeeper has. No request waits for an unwritten state, because its
// write may fail for ever.
func (o *Outbox) hasMetadata(q *brokerQueue) bool {
	return q.metadata.Len() > o.unwritten.Len() || q.metadata.Len() > 0 && !q.metadata.SubsetOf(&o.unwritten)
}
