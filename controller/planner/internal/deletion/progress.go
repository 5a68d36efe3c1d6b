package deletion

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/internal/ordered"
)

// progress returns how many replicas are deleted. t is nil if the topic's znode is invalid.
func (d *deletion) progress(t *cluster.Topic) api.DeletionProgress {
	out := api.DeletionProgress{Topic: d.name, WaitsFor: d.waitsFor}
	if t == nil {
		return out
	}
	for i := range t.Partitions {
		out.Replicas += len(t.Partitions[i].Assignment.Replicas)
	}
	if t.Deleting {
		out.Deleted = max(0, out.Replicas-len(d.remaining))
	}
	return out
}

// Needs returns which brokers have deleted all their replicas of a topic that is being deleted, and what delays the deletion.
func (td *TopicDeletions) Needs(t *cluster.Topic) (deletedBy []int32, waitsFor string) {
	d := td.deletions[t.Name]
	if d == nil {
		return nil, ""
	}
	if !t.Deleting {
		return nil, d.waitsFor
	}
	open, brokers := map[int32]bool{}, map[int32]bool{}
	for r := range d.remaining {
		open[r.Broker] = true
	}
	for i := range t.Partitions {
		for _, b := range t.Partitions[i].Assignment.Replicas {
			if !open[b] {
				brokers[b] = true
			}
		}
	}
	return append([]int32{}, ordered.Keys(brokers)...), d.waitsFor
}
