package elections_test

import (
	"slices"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// The partitions of a topic that is being deleted do not count as led by a drained broker, although their states still name it.
func TestDrainedBrokerWithDeletedTopic(t *testing.T) {
	c := api.Claimed{ID: 2000001, Fence: epoch.Fence{Epoch: 5, Version: 4}, Settings: api.Settings{DeleteTopics: true},
		Deleting: []string{"deleted"},
		Drained:  []api.DrainedBroker{{ID: 1, PerSecond: 1}}, Brokers: []cluster.Broker{{ID: 1, Epoch: 11}, {ID: 2, Epoch: 12}}}
	for _, name := range []string{"deleted", "t"} {
		c.Topics = append(c.Topics,
			api.TopicRead{Name: name, Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1, 3}}}}})
		c.States = append(c.States, api.StateRead{ID: partition.ID{Topic: name}, Exists: true, Zxid: 50,
			State: partition.State{ControllerEpoch: 4, LeaderAndISR: isr.LeaderAndISR{Leader: 1, LeaderEpoch: 3, ISR: []int32{1}}}})
	}
	m := planner.New()
	m.Step(0, c)
	if d := m.Drained(); len(d) != 1 || d[0].Leads != 1 || !slices.Equal(d[0].Staying, []partition.ID{{Topic: "t"}}) {
		t.Errorf("%+v", d)
	}
}
