package partition

import "baton/isr"

// Stalled: a broker that is registered but replicates nothing leaves the ISR. If it has led, another in-sync replica takes over.
const Stalled Strategy = "stalled"

// RemoveStalled removes stalled brokers from an ISR for which Elect has no change. As suspects do, they lose only what other replicas can
// take over: the partition stays online, and its ISR does not become smaller than in.MinISR.
func RemoveStalled(in Input, stalled func(id int32) bool) (isr.LeaderAndISR, Strategy) {
	suspect := in.Suspect
	in.Suspect = func(id int32) bool { return stalled(id) || suspect != nil && suspect(id) }
	in.AllowUnclean = false
	if next, why := Elect(in); why != Keep && !next.ISR.Any(stalled) {
		return next, Stalled
	}
	return in.Current, Keep
}
