package topics_test

import (
	"slices"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/partition"
	"baton/testbed/planner/plannertest"
)

// A topic is deleted and created again while its znode is being rewritten. The result of this write must not be applied to the new
// topic.
func TestARecreatedTopicIgnoresEarlierWrites(t *testing.T) {
	read := func(fresh byte) api.TopicRead {
		return api.TopicRead{Name: "t", FreshID: cluster.TopicID{fresh}, Partitions: []api.PartitionRead{
			{Assignment: partition.Assignment{Replicas: []int32{1}}}}}
	}
	m := planner.New()
	p := m.Step(0,
		api.Claimed{ID: 2_000_001, Fence: epoch.Fence{Epoch: 5, Version: 5}, Topics: []api.TopicRead{read(1)},
			Brokers: []cluster.Broker{{ID: 1, Epoch: 10}}, Settings: api.Settings{RetryAfter: 500, TopicIDs: true, NoSamples: true}})
	if len(p.Writes) != 1 {
		t.Fatalf("want the write of a topic id, got %+v", p.Writes)
	}
	m.Step(1, api.TopicsChanged{Gone: []string{"t"}})
	if again := m.Step(2, api.TopicsChanged{Topics: []api.TopicRead{read(2)}}); len(again.Writes) != 1 {
		t.Fatalf("want the write of the new topic's id, got %+v", again.Writes)
	}
	m.Step(3, api.Committed{Results: []api.Result{{Seq: p.Writes[0].Seq, Outcome: api.Applied, Version: 1}}})
	if id := m.View().Image.Topic("t").ID; !id.IsZero() {
		t.Errorf("the new topic has id %v of the deleted one", id)
	}
}

// A topic without a topic id is deleted and created again between two reads. Kafka's controller does not notice this. A topic that this
// Baton has created has no known czxid before the first read. Then the content of the same version shows whether it is the same topic.
func TestRecreatedTopicsAreIdentifiedByCzxid(t *testing.T) {
	read := func(created int64, version, leader int32) api.TopicRead {
		return api.TopicRead{Name: "t", Created: created, Version: version,
			Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{leader}}}}}
	}
	for _, c := range []struct {
		known, then int64
		version     int32
		another     bool
	}{{60, 70, 0, true}, {60, 60, 0, false}, {0, 70, 0, true}, {0, 70, 1, false}} {
		m := planner.New()
		m.Step(0, api.Claimed{ID: 2_000_001, Fence: epoch.Fence{Epoch: 5, Version: 5}, Topics: []api.TopicRead{read(c.known, 0, 1)}})
		p := m.Step(1, api.TopicsChanged{Topics: []api.TopicRead{read(c.then, c.version, 2)}})
		another := slices.ContainsFunc(p.Notes, func(n api.Note) bool { return n.Deleted })
		if another != c.another {
			t.Errorf("known czxid %d, read czxid %d and version %d: another topic %v, want %v", c.known, c.then, c.version, another, c.another)
		}
	}
}

// Two topics have the same id because a znode was copied. Brokers have logs of the older topic, so that one is used.
func TestTheOlderTopicKeepsTheID(t *testing.T) {
	read := func(name string, created int64) api.TopicRead {
		return api.TopicRead{Name: name, ID: cluster.TopicID{1}, Created: created, Partitions: []api.PartitionRead{
			{Assignment: partition.Assignment{Replicas: []int32{1}}}}}
	}
	m := planner.New()
	m.Step(0,
		api.Claimed{ID: 2_000_001, Fence: epoch.Fence{Epoch: 5, Version: 5}, Topics: []api.TopicRead{read("copy", 70), read("t", 60)}})
	if im := m.View().Image; im.Topic("t") == nil || im.Topic("copy") != nil {
		t.Errorf("t: %v, its copy: %v", im.Topic("t"), im.Topic("copy"))
	}
	plannertest.ExpectNotes(t, "bad", plannertest.BadZnodes(m), "/brokers/topics/copy")
}
