package planner_test

import (
	"testing"

	"baton/internal/waits"
	"baton/planner"
)

func TestOverdueStartReleasesNoOtherPartition(t *testing.T) {
	w := unreadWorld(t, 2)
	w.elect(planner.Preferred)
	w.wait(waits.LogStartMS - second/2)
	w.drain(1)
	w.until("the first wait ends", func() bool { return w.states[tp("orders", 0)].State.Leader == 2 })
	if got := w.m.View().AwaitedStarts(); len(got) != 1 {
		t.Fatalf("the second partition does not wait: %v", got)
	}
	w.wait(2 * second)
	if got := w.states[tp("orders", 1)].State; got.Leader != 2 {
		t.Errorf("the second partition still waits: %v", got)
	}
}

func TestOverdueStartShortensNoWaitWithAnotherLeader(t *testing.T) {
	w := unreadWorld(t, 1)
	w.topic("other", 1, mb, 2, 3)
	other := tp("other", 0)
	w.states[other].State.Leader = 3
	w.claim()
	w.drain(1)
	w.until("the first wait ends", func() bool { return w.states[orders0].State.Leader == 2 })
	w.drain(3)
	w.wait(waits.LogStartMS - second)
	if got := w.states[other].State; got.Leader != 3 {
		t.Errorf("the other partition has not waited: %v", got)
	}
	w.until("its wait ends", func() bool { return w.states[other].State.Leader == 2 })
}
