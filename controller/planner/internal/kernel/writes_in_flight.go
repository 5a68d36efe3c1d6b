package kernel

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/partition"
)

// writesInFlight are the partition states that are being written, at most one for each partition.
type writesInFlight struct {
	slots   cluster.Slots
	changes []*Change // the change that is being written for each slot, or nil
	losses  int       // the number of changes of class Offline
	leaders int       // the number of changes that replace a leader
}

// replacesLeader is false for a first state. Brokers must not wait for those of a large creation before they hear of an election.
func (c *Change) replacesLeader() bool { return c.MovesLeader() && c.Strategy != partition.Initial }

// of returns the change of a partition that is being written, nil if there is none.
func (f *writesInFlight) of(p *cluster.Partition) *Change {
	if !f.slots.Has(p.Slot()) {
		return nil
	}
	return f.changes[p.Slot()]
}

// add notes a change whose partition has none in flight. The counters have to mirror those of remove.
func (f *writesInFlight) add(c *Change) {
	if int(c.Slot) >= len(f.changes) {
		f.changes = append(f.changes, make([]*Change, c.Slot+1)...) // at least twice as many, so that it is copied seldom
	}
	f.slots.Add(c.Slot)
	f.changes[c.Slot] = c
	if c.Class() == api.Offline {
		f.losses++
	}
	if c.replacesLeader() {
		f.leaders++
	}
}

// remove removes a change, and reports whether it was still being written. It was not if its partition was deleted meanwhile, and the slot
// may then belong to another change, which has to stay.
func (f *writesInFlight) remove(c *Change) bool {
	if !f.slots.Has(c.Slot) || f.changes[c.Slot] != c {
		return false
	}
	f.slots.Remove(c.Slot)
	f.changes[c.Slot] = nil
	if c.Class() == api.Offline {
		f.losses--
	}
	if c.replacesLeader() {
		f.leaders--
	}
	return true
}
