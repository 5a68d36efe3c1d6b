package planner

import (
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// A partition whose replicas are all in sync does not count as under min.insync.replicas, however few replicas it has.
func TestStatsOfFewReplicas(t *testing.T) {
	c := api.Claimed{ID: 2000001, Fence: epoch.Fence{Epoch: 5, Version: 4}, Settings: api.Settings{MinISR: 2},
		Topics:  []api.TopicRead{{Name: "t"}},
		Brokers: []cluster.Broker{{ID: 1, Epoch: 11}, {ID: 2, Epoch: 12}, {ID: 3, Epoch: 13}}}
	for i, p := range []struct{ replicas, isr []int32 }{
		{[]int32{1}, []int32{1}}, {[]int32{1, 2, 3}, []int32{1}}, {[]int32{1, 2, 3}, []int32{1, 2}},
	} {
		c.Topics[0].Partitions = append(c.Topics[0].Partitions,
			api.PartitionRead{Number: int32(i), Assignment: partition.Assignment{Replicas: p.replicas}})
		c.States = append(c.States, api.StateRead{ID: partition.ID{Topic: "t", Number: int32(i)}, Exists: true, Zxid: 50,
			State: partition.State{ControllerEpoch: 4, LeaderAndISR: isr.LeaderAndISR{Leader: 1, LeaderEpoch: 3, ISR: p.isr}}})
	}
	m := New()
	m.Step(0, c)
	if st := m.Stats(); st.UnderMinISR != 1 || st.FewReplicas != 1 {
		t.Errorf("%d under min.insync.replicas, %d with too few replicas, want 1 and 1", st.UnderMinISR, st.FewReplicas)
	}
}
