package facts

import (
	"context"
	"maps"
	"slices"
	"testing"

	"baton/analysis/snapshot"
	"baton/cluster"
	"baton/controller/planner"
	"baton/isr"
	"baton/partition"
	"baton/zkstore"
)

// configSession has an empty configuration of each topic.
type configSession struct{ ZooKeeper }

func (configSession) ReadFacts(_ context.Context, want zkstore.FactsWanted) (zkstore.Facts, error) {
	return zkstore.Facts{Topics: make([]zkstore.DecidingConfig, len(want.Topics))}, nil
}

func (configSession) ReadClusterID(context.Context) (string, error) { return "", nil }

// The list of partitions shows how many in-sync replicas each one needs, so min.insync.replicas of its topic has to be read.
func TestOnlyUnhealthyTopicsAreRead(t *testing.T) {
	topic := func(name string, leader int32, members ...int32) planner.TopicMemory {
		p := cluster.Partition{Assignment: &partition.Assignment{Replicas: []int32{1, 2}}, Known: true}
		p.State.Leader, p.State.ISR = leader, members
		return planner.TopicMemory{Topic: cluster.Topic{Name: name, Partitions: []cluster.Partition{p}}}
	}
	mem := planner.Memory{Topics: []planner.TopicMemory{topic("healthy", 1, 1, 2), topic("not-preferred", 2, 1, 2), topic("offline", isr.NoLeader, 1, 2), topic("under-replicated", 1, 1)}}
	var f snapshot.Facts
	im, filter := cluster.NewImage(nil), healthFilter{replicas: 1}
	im.PutBroker(cluster.Broker{ID: 1})
	im.PutBroker(cluster.Broker{ID: 2})
	for i := range mem.Topics {
		filter.trim(im, &mem.Topics[i])
	}
	if h := filter.left; h.Partitions != 1 || h.Leaders[1] != 1 || h.Leaders[2] != 0 || h.Replicas[2] != 1 {
		t.Errorf("left out %+v, want the healthy partition", h)
	}
	if err := addFacts(t.Context(), configSession{}, mem, &f, Selection{Unhealthy: true}); err != nil {
		t.Fatal(err)
	}
	if got, want := slices.Sorted(maps.Keys(f.Config)), []string{"not-preferred", "offline", "under-replicated"}; !slices.Equal(got, want) {
		t.Errorf("read the configurations of %v, want %v", got, want)
	}
}

// Each of these partitions differs from a healthy one in one fact.
func TestWhichPartitionsNeedAttention(t *testing.T) {
	for name, change := range map[string]func(*cluster.Image, *planner.TopicMemory, *healthFilter){
		"":                        func(_ *cluster.Image, _ *planner.TopicMemory, f *healthFilter) { f.replicas = 2 },
		"it is being deleted":     func(_ *cluster.Image, t *planner.TopicMemory, _ *healthFilter) { t.Deleting = true },
		"its state is unknown":    func(_ *cluster.Image, t *planner.TopicMemory, _ *healthFilter) { t.Partitions[0].Known = false },
		"it has too few replicas": func(_ *cluster.Image, _ *planner.TopicMemory, f *healthFilter) { f.replicas = 3 },
		"a replica is offline": func(_ *cluster.Image, t *planner.TopicMemory, _ *healthFilter) {
			t.Partitions[0].Assignment.Replicas[1] = 3
		},
	} {
		p := cluster.Partition{Assignment: &partition.Assignment{Replicas: []int32{1, 2}}, Known: true}
		p.State.Leader, p.State.ISR = 1, []int32{1, 2}
		im, topic, f := cluster.NewImage(nil), planner.TopicMemory{Topic: cluster.Topic{Partitions: []cluster.Partition{p}}}, healthFilter{}
		im.PutBroker(cluster.Broker{ID: 1})
		im.PutBroker(cluster.Broker{ID: 2})
		change(im, &topic, &f)
		if f.trim(im, &topic); (len(topic.Partitions) == 0) != (name == "") {
			t.Errorf("%q: %d partitions are kept", name, len(topic.Partitions))
		}
	}
}
