package main

import (
	"fmt"
	"slices"

	"baton/testbed/e2e/kafka"
)

const (
	victim             = 3 // the broker that fails
	partitionsPerTopic = 100
	busyPartitions     = 24
)

type partition struct {
	topic  string
	number int32
}

func (p partition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.number) }

// replicasOf assigns the partition with this index. Six partitions in a row have all six orders of the three brokers.
func replicasOf(index int) []int32 {
	i := int32(index)
	step := 1 + i/3%2
	return []int32{i%3 + 1, (i+step)%3 + 1, (i+2*step)%3 + 1}
}

// newTopic returns a topic whose partitions have the indexes from first on.
func newTopic(name string, first, partitions int) kafka.NewTopic {
	t := kafka.NewTopic{Name: name}
	for i := range partitions {
		t.Replicas = append(t.Replicas, replicasOf(first+i))
	}
	return t
}

// layOut returns the topics of a cluster with this number of partitions.
func layOut(partitions int) (topics []kafka.NewTopic) {
	for first := 0; first < partitions; first += partitionsPerTopic {
		topics = append(topics, newTopic(fmt.Sprintf("topic-%03d", len(topics)), first, min(partitionsPerTopic, partitions-first)))
	}
	return topics
}

func partitionsOf(topics ...kafka.NewTopic) (all []partition) {
	for _, t := range topics {
		for n := range t.Replicas {
			all = append(all, partition{t.Name, int32(n)})
		}
	}
	return all
}

func topicsOf(partitions []partition) (names []string) {
	for _, p := range partitions {
		names = append(names, p.topic)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// pickBusy spreads the busy partitions evenly over the cluster, and over the six orders of replicas.
func pickBusy(all []partition) (busy []partition) {
	for i := range busyPartitions {
		if p := all[i*(len(all)/6)/busyPartitions*6+i%6]; !slices.Contains(busy, p) {
			busy = append(busy, p)
		}
	}
	return busy
}
