package planner_test

import (
	"testing"

	"baton/partition"
	"baton/planner"
)

func TestOnlyAnElectionOfNamedPartitionsEndsADemotion(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 1, mb, 1, 2)
	w.states[orders0].State.Leader = 2
	w.demoted, w.rebalances = []planner.DemotedBroker{{ID: 1, Epoch: w.brokers[1].epoch}}, true
	w.claim()
	w.call(planner.ElectLeaders{Type: planner.Preferred, All: true, Timeout: second})
	if w.wait(minute); w.states[orders0].State.Leader != 2 {
		t.Fatal("the demoted broker leads")
	}
	w.call(planner.ElectLeaders{Type: planner.Preferred, Partitions: []partition.ID{orders0}, Timeout: second})
	if w.states[orders0].State.Leader != 1 {
		t.Error("the election has not given the leadership back")
	}
}
