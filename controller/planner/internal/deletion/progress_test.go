package deletion_test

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

// A snapshot has the brokers that have deleted their replicas of a topic, and what the deletion waits for.
func TestSnapshotHasDeletions(t *testing.T) {
	m := planner.New()
	id := partition.ID{Topic: "t"}
	b := cluster.Broker{ID: 1, Epoch: 11}
	plan := m.Step(10,
		api.Claimed{ID: 2000001, Fence: epoch.Fence{Epoch: 5}, Brokers: []cluster.Broker{b}, Settings: api.Settings{DeleteTopics: true},
			Deleting: []string{"t"},
			Topics: []api.TopicRead{{Name: "t", ID: cluster.TopicID{1},
				Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1, 2}}}}}},
			States: []api.StateRead{{ID: id, Exists: true, Zxid: 50,
				State: partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: 1, LeaderEpoch: 3, ISR: isr.Set{1, 2}}}}}})
	writes := plan.Writes
	plan = m.Step(20, api.ChannelUp{Broker: 1, Epoch: b.Epoch, Conn: 1})
	for range 10 {
		writes = append(writes, plan.Writes...)
		switch {
		case len(plan.Requests) > 0:
			r := plan.Requests[0]
			if r.Kind == api.StopReplica && len(topicOf(m).DeletedBy) > 0 {
				t.Fatalf("the broker has not deleted its replica yet: %+v, %+v", r, topicOf(m))
			}
			reply := api.BrokerReplied{Broker: 1, Conn: 1, Seq: r.Seq}
			for _, topic := range r.Topics {
				for _, p := range topic.Partitions {
					reply.Partitions = append(reply.Partitions, api.PartitionCode{ID: partition.ID{Topic: topic.Name, Number: p.Number}})
				}
			}
			plan = m.Step(30, reply)
		case len(writes) > 0:
			plan = m.Step(30, api.Committed{Results: []api.Result{{Seq: writes[0].Seq}}})
			writes = writes[1:]
		default:
			plan = api.Plan{}
		}
	}
	if topic := topicOf(m); !slices.Equal(topic.DeletedBy, []int32{1}) || topic.DeletionWaitsFor != "brokers [2] are offline" {
		t.Errorf("deleted by %v, waits for %q", topic.DeletedBy, topic.DeletionWaitsFor)
	}
}

func topicOf(m *planner.Machine) planner.TopicMemory {
	topics, _ := m.SnapshotTopics([]string{"t"}, 1)
	return topics[0]
}
