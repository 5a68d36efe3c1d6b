package partition

import (
	"slices"
	"testing"

	"baton/isr"
)

func TestStalledLeaderIsReplacedWheneverAnotherReplicaCanLead(t *testing.T) {
	eachSuspicion(func(w *testCase, suspects isr.Set, _ Input) {
		in, cur := w.in, w.in.Current
		if _, why := Elect(in); why != Keep || cur.Leader == isr.NoLeader || w.statuses[cur.Leader] != Alive || suspects.Has(cur.Leader) {
			return
		}
		for _, stalled := range []isr.Set{{cur.Leader}, {cur.Leader, 2}} {
			canLead := func(id int32) bool {
				return cur.ISR.Has(id) && w.statuses[id] == Alive && !stalled.Has(id) && !suspects.Has(id)
			}
			in.Drained = func(int32) bool { return true }
			next, why := RemoveStalled(in, stalled.Has)
			if replaced := why == Stalled && canLead(next.Leader); replaced != slices.ContainsFunc(in.Replicas, canLead) {
				t.Fatalf("%v, suspects %v, stalled %v, min.insync.replicas %d: %s to %v", w, suspects, stalled, in.MinISR, why, next)
			}
			if len(next.ISR) < min(len(cur.ISR), in.MinISR) {
				t.Fatalf("%v, suspects %v, stalled %v, min.insync.replicas %d: the ISR is %v", w, suspects, stalled, in.MinISR, next.ISR)
			}
		}
	})
}
