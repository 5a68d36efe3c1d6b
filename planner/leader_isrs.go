package planner

import (
	"baton/cluster"
	"baton/isr"
	"baton/partition"
)

// A leader commits a record when every member of the ISR that it was sent last has it. In a power loss the brokers' sessions expire one after
// the other. Each time the controller shrinks ISRs, and may elect leaders that are offline already. No record was committed with these smaller
// ISRs. So when the partition goes offline, its state gets the ISR back that a leader was sent last. All members of that ISR have every
// committed record, and any of them may lead.

// leaderISRs has the ISRs that leaders were sent last, for partitions whose current ISR has not been sent yet.
type leaderISRs struct {
	base
	unsent cluster.Slots
	known  []isr.Set // by slot; valid only for slots in unsent
}

func (li *leaderISRs) reset(m *Machine) {
	*li = leaderISRs{base: base{m}}
}

// noteISR keeps the previous ISR when the controller has shrunk an ISR by its own decision. A leader knows the ISRs that it has requested
// itself.
func (li *leaderISRs) noteISR(c *change) {
	switch {
	case c.alter != nil || c.From.Leader == isr.NoLeader || c.To.Leader == isr.NoLeader:
		li.unsent.Remove(c.slot)
	case li.unsent.Has(c.slot) || len(c.From.ISR) == len(c.To.ISR):
	default:
		if more := int(c.slot) + 1 - len(li.known); more > 0 {
			li.known = append(li.known, make([]isr.Set, max(more, li.m.image.SlotsEnd()-len(li.known)))...)
		}
		li.unsent.Add(c.slot)
		li.known[c.slot] = c.From.ISR
	}
}

// lastKnownISR returns the ISR that a partition's last leader was sent, without replicas that the partition no longer has.
func (li *leaderISRs) lastKnownISR(p *cluster.Partition) isr.Set {
	if !li.unsent.Has(p.Slot()) {
		return p.State.ISR
	}
	known := li.known[p.Slot()].Filter(p.IsVisibleOn)
	for _, b := range p.State.ISR {
		if !known.Has(b) {
			return p.State.ISR
		}
	}
	return known
}

// logDeleted notes that a replica loses its records. A later reassignment may add it again.
func (li *leaderISRs) logDeleted(id partition.ID, broker int32) {
	if p := li.m.image.Partition(id); p != nil && li.unsent.Has(p.Slot()) {
		li.known[p.Slot()] = li.known[p.Slot()].Filter(func(b int32) bool { return b != broker })
	}
}

// secondsOf converts a time of the machine to the seconds of Partition.ISRSince.
func secondsOf(at Millis) int32 { return int32(at / 1000) } //nolint:gosec // decades

// sent notes that a partition's leader has received the current ISR.
func (li *leaderISRs) sent(slot int32) { li.unsent.Remove(slot) }
