package planner

import (
	"slices"
	"strings"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// rewritten returns the topics whose assignments a plan writes.
func rewritten(p api.Plan) (names []string) {
	for _, w := range p.Writes {
		if t, ok := w.Body.(api.SetTopic); ok {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}

// Replicas are reassigned only from Baton ids. An id with an in-sync replica belongs to a broker, even if it is in /baton/ids.
func TestReplicasOfABrokerAmongTheIDsOfBatons(t *testing.T) {
	const self, baton, broker = 2000001, 2000002, 9
	assigned := func(name string, leader int32, synced []int32, replicas ...int32) (api.TopicRead, api.StateRead) {
		s := partition.State{ControllerEpoch: 4, LeaderAndISR: isr.LeaderAndISR{Leader: leader, ISR: synced}}
		return api.TopicRead{Name: name, ID: cluster.TopicID{name[0]},
				Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: replicas}}}},
			api.StateRead{ID: partition.ID{Topic: name}, Exists: true, State: s}
	}
	claimed := api.Claimed{ID: self, Fence: epoch.Fence{Epoch: 5, Version: 5}, Batons: []int32{self, baton, broker},
		Settings: api.Settings{RetryAfter: 500},
		Brokers:  []cluster.Broker{{ID: 1, Epoch: 11}, {ID: 2, Epoch: 12}}}
	add := func(t api.TopicRead, s api.StateRead) {
		claimed.Topics, claimed.States = append(claimed.Topics, t), append(claimed.States, s)
	}
	add(assigned("a", 1, []int32{1}, 1, broker))
	add(assigned("b", 1, []int32{1}, baton, 1))
	add(assigned("c", isr.NoLeader, []int32{broker}, broker))
	m := New()
	if got := rewritten(m.Step(0, claimed)); !slices.Equal(got, []string{"b"}) {
		t.Errorf("topics rewritten after the claim: %v", got)
	}
	if p := m.Step(1,
		api.BrokersChanged{Brokers: []cluster.Broker{{ID: 1, Epoch: 11}, {ID: 2, Epoch: 12}, {ID: broker, Epoch: 13}}}); len(p.Channels) != 1 {
		t.Errorf("no channel to the broker: %+v", p.Channels)
	}

	// If its own id has an in-sync replica, the Baton must not be active.
	add(assigned("d", self, []int32{self}, self))
	if p := New().Step(0, claimed); !strings.Contains(p.Resign, "d-0") {
		t.Errorf("the machine does not resign: %q", p.Resign)
	}
}

// An id that is removed from /baton/ids belongs to a broker from then on.
func TestARemovedBatonID(t *testing.T) {
	m := New()
	m.Step(0, api.Claimed{ID: 2000001, Fence: epoch.Fence{Epoch: 5}, Batons: []int32{9, 2000001}})
	registered := api.BrokersChanged{Brokers: []cluster.Broker{{ID: 9, Epoch: 13}}}
	if p := m.Step(1, registered); len(p.Channels) != 0 {
		t.Errorf("a channel to a Baton: %+v", p.Channels)
	}
	m.Step(2, api.BatonsChanged{IDs: []int32{2000001}})
	if p := m.Step(3, registered); len(p.Channels) != 1 {
		t.Errorf("no channel to the broker: %+v", p.Channels)
	}
}

// A Baton that starts after the claim registers like a broker, but gets neither requests nor replicas.
func TestAnAddedBatonID(t *testing.T) {
	m := New()
	m.Step(0, api.Claimed{ID: 2000001, Fence: epoch.Fence{Epoch: 5}, Batons: []int32{2000001}, Brokers: []cluster.Broker{{ID: 1, Epoch: 11}}})
	m.Step(1, api.BatonsChanged{IDs: []int32{2000001, 2000002}})
	if p := m.Step(2, api.BrokersChanged{Brokers: []cluster.Broker{{ID: 1, Epoch: 11}, {ID: 2000002, Epoch: 13}}}); len(p.Channels) != 0 {
		t.Errorf("a channel to a Baton: %+v", p.Channels)
	}
	onBaton := []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{2000002}}}}
	changed := api.TopicsChanged{Topics: []api.TopicRead{{Name: "a", Partitions: onBaton}}}
	if p := m.Step(3, changed); !slices.Equal(rewritten(p), []string{"a"}) {
		t.Errorf("the assignment is not repaired: %+v", p.Writes)
	}
}
