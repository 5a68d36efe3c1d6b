package planner

import (
	"maps"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// Broker 4 is offline and hosts replicas. Only the partition with a live replica outside the ISR can be brought online by an unclean
// election.
func TestStatsOfOfflinePartitions(t *testing.T) {
	c := api.Claimed{ID: 2000001, Fence: epoch.Fence{Epoch: 5, Version: 4}, Topics: []api.TopicRead{{Name: "t"}},
		Brokers: []cluster.Broker{{ID: 1, Epoch: 11}, {ID: 2, Epoch: 12}}}
	for i, replicas := range [][]int32{{4}, {4, 1}, {1, 2}} {
		leader := replicas[0]
		if leader == 4 {
			leader = isr.NoLeader
		}
		c.Topics[0].Partitions = append(c.Topics[0].Partitions,
			api.PartitionRead{Number: int32(i), Assignment: partition.Assignment{Replicas: replicas}})
		c.States = append(c.States, api.StateRead{ID: partition.ID{Topic: "t", Number: int32(i)}, Exists: true, Zxid: 50,
			State: partition.State{ControllerEpoch: 4, LeaderAndISR: isr.LeaderAndISR{Leader: leader, LeaderEpoch: 3, ISR: replicas[:1]}}})
	}
	m := New()
	m.Step(0, c)
	st := m.Stats()
	if st.Offline != 2 || st.OfflineWithLive != 1 {
		t.Errorf("%d offline partitions, %d of them with a live replica, want 2 and 1", st.Offline, st.OfflineWithLive)
	}
	if want := map[int32]bool{1: true, 2: true, 4: false}; !maps.Equal(st.Registered, want) {
		t.Errorf("registered brokers %v, want %v", st.Registered, want)
	}
}
