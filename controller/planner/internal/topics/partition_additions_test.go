package topics

import (
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/jobs"
	"baton/controller/planner/internal/kernel"
	"baton/partition"
)

func TestPartitionsAreAddedUpToTheLimit(t *testing.T) {
	im := cluster.NewImage(nil)
	im.PutBroker(cluster.Broker{ID: 1, Epoch: 11})
	im.PutTopic(cluster.Topic{Name: "t",
		Partitions: []cluster.Partition{{Assignment: im.InternAssignment(partition.Assignment{Replicas: []int32{1}})}}})
	var pa PartitionAdditions
	pa.Reset(&Env{Context: &kernel.Context{Image: im}, Jobs: &jobs.Jobs{}, TopicDeletions: &deletion.TopicDeletions{}})
	const room = 3
	for count, allowed := range map[int32]bool{1 + room: true, 2 + room: false} {
		if _, why := pa.validateAddition(api.CreatePartitionsTopic{Name: "t", Count: count}, room); (why == nil) != allowed {
			t.Errorf("%d partitions: %+v", count, why)
		}
	}
}
