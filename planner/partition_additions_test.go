package planner

import (
	"testing"

	"baton/cluster"
	"baton/partition"
)

func TestPartitionsAreAddedUpToTheLimit(t *testing.T) {
	m := New()
	m.Step(0, Claimed{ID: 9, Brokers: []cluster.Broker{{ID: 1, Epoch: 11}},
		Topics: []TopicRead{{Name: "t", Partitions: []PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1}}}}}}})
	const room = 3
	for count, allowed := range map[int32]bool{1 + room: true, 2 + room: false} {
		if _, why := m.partitionAdditions.validateAddition(CreatePartitionsTopic{Name: "t", Count: count}, room); (why == nil) != allowed {
			t.Errorf("%d partitions: %+v", count, why)
		}
	}
}
