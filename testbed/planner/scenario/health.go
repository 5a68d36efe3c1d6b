package scenario

import (
	"maps"
	"slices"

	"baton/controller/api"
)

// health prints what the status, the verdict and the metrics say about partitions and brokers.
func health(w *World) {
	st := w.M.Stats()
	w.printf("topics %d, partitions %d, with a state %d, offline %d, under-replicated %d, under min ISR %d, imbalanced %d, reassigning %d",
		st.Topics, st.Partitions, st.Led, st.Offline, st.UnderReplicated, st.UnderMinISR, st.Imbalanced, st.Reassigning)
	for _, id := range slices.Sorted(maps.Keys(st.Brokers)) {
		b := st.Brokers[id]
		if b.Refusal != nil {
			w.printf("broker %d refuses connections since %d ms, suspected: %v", id, b.Refusal.Since, b.Suspicion != nil)
		}
		if leads := w.M.UnconfirmedLeaders(id); len(leads) > 0 {
			w.printf("broker %d has not confirmed that it leads %v", id, leads)
		}
		if why := st.Unheard[id]; why != "" {
			w.printf("leader %d is not heard: %s", id, why)
		}
	}
	if st.Rescues != (api.RecoveryStats{}) {
		w.printf("recoveries %+v; %d wait for brokers %v for %d ms; lost records: %v",
			st.Rescues, st.Awaiting, st.AwaitedBrokers, st.AwaitedFor, st.LostRecords)
	}
	for _, d := range w.M.Drained() {
		w.printf("drained broker %d leads %d, of which %d can move and %v cannot", d.ID, d.Leads, d.Movable, d.Staying)
	}
	for _, s := range st.Stuck {
		w.printf("stuck: %+v", s)
	}
	for _, b := range st.Bad {
		w.printf("bad %s: %s", b.Path, b.Reason)
	}
}
