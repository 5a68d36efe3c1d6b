package partition

import "baton/isr"

// Stalled: a broker that is registered but replicates nothing loses its leadership, its place in the ISR, or both.
const Stalled Strategy = "stalled"

// Doubted: a follower that is silent or stalled leaves the ISR, because writes wait for it.
const Doubted Strategy = "doubted"

// RemoveStalled removes stalled brokers from a state for which Elect has no change. As suspects do, they lose only what other replicas can
// take over: the partition stays online, its ISR does not become smaller than in.MinISR, and no replica with a gap becomes its leader.
// If the ISR cannot shrink, a stalled leader is still replaced, because no replica can catch up with it.
func RemoveStalled(in Input, stalled func(id int32) bool) (isr.LeaderAndISR, Strategy) {
	if next, ok := withoutStalled(in, stalled); ok {
		return next, Stalled
	}
	if !stalled(in.Current.Leader) {
		return in.Current, Keep
	}
	order := in.inElectionOrder(in.Replicas)
	in.Drained = nil // a drained broker is better than a stalled one
	for _, id := range order {
		if next, ok := TransferLeadership(in, id); ok && !stalled(id) {
			return next, Stalled
		}
	}
	return in.Current, Keep
}

// withoutStalled returns the state with no stalled broker in its ISR, if there is one.
func withoutStalled(in Input, stalled func(id int32) bool) (_ isr.LeaderAndISR, ok bool) {
	suspect := in.Suspect
	in.Suspect = func(id int32) bool { return stalled(id) || suspect != nil && suspect(id) }
	in.AllowUnclean = false
	next, why := Elect(in)
	return next, why != Keep && !next.ISR.Any(stalled) && (next.Leader == in.Current.Leader || !in.Gaps.Has(next.Leader))
}
