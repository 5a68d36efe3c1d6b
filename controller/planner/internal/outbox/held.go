package outbox

import "baton/cluster"

// Hold sets whether a partition is left out of each LeaderAndIsr, and reports whether that has changed. Even a state without a leader
// makes a broker create an empty log, which would hide that the replica has moved.
func (d *decisions) Hold(slot int32, held bool) (changed bool) {
	if d.held.Has(slot) == held {
		return false
	}
	if held {
		d.held.Add(slot)
	} else {
		d.held.Remove(slot)
	}
	return true
}

// Holds reports whether a partition is left out of each LeaderAndIsr, so that no broker creates an empty log for it.
func (d *decisions) Holds(slot int32) bool { return d.held.Has(slot) }

// Held returns the partitions that are left out of each LeaderAndIsr, so that no broker creates empty logs for them.
func (d *decisions) Held() []int32 { return d.held.List() }

// Unwritten notes that the image has a state of a partition that ZooKeeper does not have. The next state is decided from it, but no request
// names it until Written is called. from is the leader in ZooKeeper. The next decision does not see that broker, which still has to stop
// leading no later than its successor begins.
func (o *Outbox) Unwritten(p *cluster.Partition, from int32) {
	o.decisions.markUnwritten(p.Slot())
	o.Leaders.leaderReplaced(p, from)
	o.DropBodies()
}

func (d *decisions) markUnwritten(slot int32) { d.unwritten.Add(slot) }

// Written notes that ZooKeeper has the image's state of a partition, so requests may name it again.
func (d *decisions) Written(slot int32) { d.unwritten.Remove(slot) }

// hasMetadata reports whether a broker has to be sent a state that ZooKeeper has. No request waits for an unwritten state, because its
// write may fail for ever.
func (d *decisions) hasMetadata(q *brokerQueue) bool {
	return q.metadata.Len() > d.unwritten.Len() || q.metadata.Len() > 0 && !q.metadata.SubsetOf(&d.unwritten)
}
