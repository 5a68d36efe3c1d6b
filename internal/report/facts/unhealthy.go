package facts

import (
	"context"
	"slices"

	"baton/cluster"
	"baton/explain/problems"
	"baton/planner"
)

// healthFilter leaves healthy partitions out of a copy of the cluster, and counts them. Monitoring asks every few seconds what is wrong,
// and a complete copy with all topics' configurations would cost too much memory, and too many requests to ZooKeeper.
type healthFilter struct {
	replicas int // a partition with fewer may be under min ISR although all are in sync
	image    *cluster.Image
	left     problems.Healthy
}

// usualMinISR is assumed for topics that were created after the highest value was read.
const usualMinISR = 3

func (s *Source) newHealthFilter(ctx context.Context, readZooKeeper bool) *healthFilter {
	f := &healthFilter{replicas: 1}
	if s.StrictMinISR {
		if f.replicas = max(usualMinISR, int(s.Settings.MinISR)); readZooKeeper {
			f.replicas = max(f.replicas, int(s.HighestMinISR(ctx)))
		}
	}
	return f
}

// trim removes the healthy partitions from the copy of a topic.
func (f *healthFilter) trim(im *cluster.Image, t *planner.TopicMemory) {
	if f.image != im { // the copy has begun, or begun again
		f.image, f.left = im, problems.Healthy{Leaders: map[int32]int{}, Replicas: map[int32]int{}}
	}
	var kept []cluster.Partition
	for i := range t.Partitions {
		p := &t.Partitions[i]
		r := p.Assignment.Replicas
		if t.Marked || t.Deleting || !p.Known || len(r) < f.replicas || p.State.Leader != r[0] || len(p.State.ISR) < len(r) ||
			len(p.FailedDirBrokers()) > 0 || len(p.Gaps()) > 0 || p.Assignment.Reassigning() ||
			slices.ContainsFunc(r, func(id int32) bool { return im.Broker(id) == nil || im.Suspected(id) }) {
			kept = append(kept, *p)
			continue
		}
		f.left.Partitions++
		f.left.Leaders[r[0]]++
		for _, id := range r {
			f.left.Replicas[id]++
		}
	}
	t.Partitions = kept
}
