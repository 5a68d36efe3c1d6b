package planner_test

import (
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
)

// Clients get Baton's rack from Baton, and brokers get it by UpdateMetadata. Both must be equal.
func TestViewHasTheRackThatBrokersAreSent(t *testing.T) {
	m := planner.New()
	if m.View().Self.HasRack {
		t.Error("a machine that is not active has a rack")
	}
	m.Step(0, api.Claimed{
		ID: 2000001, Self: cluster.Broker{ID: 2000001},
		Brokers: []cluster.Broker{{ID: 1, Epoch: 10, Rack: "a", HasRack: true}, {ID: 2, Epoch: 11, Rack: "b", HasRack: true}},
	})
	if self := m.View().Self; self.Rack != "a" || !self.HasRack {
		t.Errorf("rack %q", self.Rack)
	}
}
