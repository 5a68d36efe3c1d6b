package partition

import "baton/isr"

// Stalled: a broker that is registered but replicates nothing leaves the ISR. If it has led, another in-sync replica takes over.
const Stalled Strategy = "stalled"

// RemoveStalled removes stalled brokers from an ISR for which Elect has no change. As suspects do, they lose only what other replicas can
// take over: the partition stays online, its ISR does not become smaller than in.MinISR, and no replica with a gap becomes its leader.
func RemoveStalled(in Input, stalled func(id int32) bool) (isr.LeaderAndISR, Strategy) {
	suspect := in.Suspect
	in.Suspect = func(id int32) bool { return stalled(id) || suspect != nil && suspect(id) }
	in.AllowUnclean = false
	next, why := Elect(in)
	if why != Keep && !next.ISR.Any(stalled) && (next.Leader == in.Current.Leader || !in.Gaps.Has(next.Leader)) {
		return next, Stalled
	}
	return in.Current, Keep
}
