package kernel

import (
	"slices"

	"baton/cluster"
)

// NeverHosted reports whether an unregistered broker cannot have a log of a partition, so that nothing waits for the broker. An assignment
// may name brokers that do not exist:
//   - Brokers are sent no partition that has no state.
//   - If this controller has written the first state, it knows which brokers have registered since.
//   - A broker that exists has been in an ISR. If all partitions assigned to it still have their first state, and it is in none of their
//     ISRs, it has never existed. The history of the brokers keeps this, because the states change.
func (bh *History) NeverHosted(p *cluster.Partition, broker int32) bool {
	if p.StateError() != "" || bh.ctx.Scheduler.ChangeOf(p) != nil {
		return false
	}
	if !p.Known {
		return true
	}
	if bh.of(broker).everRegistered || p.State.ISR.Has(broker) || slices.Contains(bh.ctx.Image.UnreadableBrokers(), broker) {
		return false
	}
	return bh.initialised.Has(p.Slot()) || bh.of(broker).unknown
}

// IsAssumption reports whether NeverHosted can only conclude from the ISRs that a broker has never existed. That is wrong for a broker that
// has failed before it joined any ISR.
func (bh *History) IsAssumption(p *cluster.Partition) bool {
	return p.Known && !bh.initialised.Has(p.Slot())
}

// neverInSync reports whether all partitions of a broker still have their first state or none, and no ISR has the broker.
func (bh *History) neverInSync(broker int32) bool {
	for slot := range bh.ctx.Image.HostedBy(broker).All() {
		if _, p := bh.ctx.Image.At(slot); p.StateError() != "" || p.Known && (p.State.PartitionEpoch > 0 || p.State.ISR.Has(broker)) {
			return false
		}
	}
	return true
}
