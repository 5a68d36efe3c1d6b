package outbox

import (
	"baton/cluster"
	"baton/isr"
)

// A leader commits a record when every member of the ISR that it was sent last has it. In a power loss the brokers' sessions expire one
// after the other. Each time the controller shrinks ISRs, and may elect leaders that are offline already. No record was committed with
// these smaller ISRs. So when the partition goes offline, its state gets the ISR back that a leader was sent last. All members of that ISR
// have every committed record, and any of them may lead.

// leaderISRs has the ISRs that leaders were sent last, for partitions whose current ISR has not been sent yet.
type leaderISRs struct {
	unsent   cluster.Slots
	lastSent []isr.Set // the ISR that each leader knows, by slot; valid only for slots in unsent
}

// decided keeps the previous ISR if the controller has shrunk it. slots is the number of slots in the image. After several shrinks, the
// oldest ISR stays, because the leader still has that one.
func (li *leaderISRs) decided(p *cluster.Partition, from isr.LeaderAndISR, slots int) {
	switch {
	case from.Leader == isr.NoLeader || p.State.Leader == isr.NoLeader:
		li.unsent.Remove(p.Slot())
	case li.unsent.Has(p.Slot()) || len(from.ISR) == len(p.State.ISR):
	default:
		if int(p.Slot()) >= len(li.lastSent) {
			li.lastSent = append(li.lastSent, make([]isr.Set, slots-len(li.lastSent))...)
		}
		li.unsent.Add(p.Slot())
		li.lastSent[p.Slot()] = from.ISR
	}
}

// LastKnownISR returns the ISR that a partition's last leader was sent, without replicas that the partition no longer has.
func (ls *Leaders) LastKnownISR(p *cluster.Partition) isr.Set {
	if ls.isrs.unsent.Has(p.Slot()) {
		if sent := ls.isrs.lastSent[p.Slot()].Filter(p.IsVisibleOn); p.State.ISR.SubsetOf(sent) {
			return sent
		}
	}
	return p.State.ISR
}

// exclude keeps a replica from being put back into the ISR when the partition goes offline, because it may lose records or has lost some.
func (li *leaderISRs) exclude(p *cluster.Partition, broker int32) {
	if li.unsent.Has(p.Slot()) {
		li.lastSent[p.Slot()] = li.lastSent[p.Slot()].Filter(func(b int32) bool { return b != broker })
	}
}

// sent notes that a partition's leader knows the current ISR.
func (li *leaderISRs) sent(slot int32) { li.unsent.Remove(slot) }
