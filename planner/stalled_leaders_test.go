package planner_test

import (
	"slices"
	"testing"

	"baton/partition"
	"baton/planner"
)

func TestStalledLeaderIsReplacedInAMinimalISR(t *testing.T) {
	w, id := newJobWorld(t, 3), tp("orders", 0)
	w.minISR = 2
	w.topic("orders", 1, mb, 1, 2, 3)
	w.claim()
	w.setISR(id, 1, 2)
	expect := func(leader int32, members ...int32) {
		t.Helper()
		if got := w.states[id].State; got.Leader != leader || !slices.Equal(got.ISR, members) {
			t.Fatalf("the state is %v, want leader %d and the ISR %v", got, leader, members)
		}
	}
	// The drain alone would move no leader to broker 2.
	w.call(planner.ChangeDrained{Drain: []planner.DrainedBroker{{ID: 1, Who: "ann", PerSecond: 1}, {ID: 2, PerSecond: 1}}})
	w.step(w.stallOf(1))
	expect(2, 1, 2)
	if d := w.decisions[len(w.decisions)-1]; d.Strategy != partition.Stalled || d.Asked.Who != "ann" {
		t.Errorf("the journal gets %s, requested by %+v", d.Strategy, d.Asked)
	}
	w.setISR(id, 1, 2, 3)
	expect(2, 2, 3)
}
