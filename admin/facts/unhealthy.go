package facts

import (
	"context"
	"slices"

	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/cluster/leaders"
	"baton/controller/planner"
	"baton/partition"
)

// healthFilter leaves healthy partitions out of a copy of the cluster, and counts them. Monitoring asks every few seconds what is wrong,
// and a complete copy with all topics' configurations would cost too much memory, and too many requests to ZooKeeper.
type healthFilter struct {
	replicas int     // a partition with fewer may be under min ISR although all are in sync
	stopping []int32 // see Selection
	keep     map[partition.ID]bool
	leaders  leaders.Findings
	image    *cluster.Image
	left     verdict.Healthy
	racks    balance.RackMap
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
		f.image, f.left = im, verdict.Healthy{Leaders: map[int32]int{}, Replicas: map[int32]int{}}
		f.racks = balance.RackMap{}
		for _, b := range im.Brokers() {
			f.racks.Add(b.ID, b.Rack, im.BrokerState(b.ID))
		}
	}
	kept := t.Partitions[:0]
	for i := range t.Partitions {
		p := &t.Partitions[i]
		r := p.Assignment.Replicas
		if t.Marked || t.Deleting || !p.Known || len(r) < f.replicas || p.State.Leader != r[0] || len(p.State.ISR) < len(r) ||
			len(p.FailedDirBrokers()) > 0 || len(p.Gaps()) > 0 || p.Assignment.Reassigning() || f.leaders.Of(named(t, p)) != (leaders.Word{}) ||
			slices.ContainsFunc(r, func(id int32) bool { return im.Broker(id) == nil || im.Suspected(id) }) ||
			f.keep[partition.ID{Topic: t.Name, Number: p.Number}] || f.stopping != nil && f.mayChange(im, t, p) {
			kept = append(kept, *p)
			continue
		}
		if f.left.Partitions++; f.racks.IsCrowded(r) {
			f.left.Crowded++
		}
		f.left.Leaders[r[0]]++
		for _, id := range r {
			f.left.Replicas[id]++
		}
	}
	if len(kept) < len(t.Partitions) {
		t.Partitions = append([]cluster.Partition(nil), kept...) // so that the memory of the others is free
	}
}

// mayChange reports whether a simulation needs a healthy partition: one of the brokers has it, or the controller has a decision to make.
func (f *healthFilter) mayChange(im *cluster.Image, t *planner.TopicMemory, p *cluster.Partition) bool {
	return t.Held != "" || p.StateError() != "" || p.State.LostRecords || !p.State.ISR.SubsetOf(p.Assignment.Replicas) ||
		slices.ContainsFunc(p.Assignment.Replicas, func(id int32) bool {
			return slices.Contains(f.stopping, id) || !im.BrokerState(id).May(brokerstate.GetLeaders) ||
				im.ReplicaStatus(p, id) != partition.Alive
		})
}

// omitted returns what a simulation has to know of the partitions that were left out, nil if the copy is not for one.
func (f *healthFilter) omitted() *snapshot.Omitted {
	if f.stopping == nil {
		return nil
	}
	return &snapshot.Omitted{Stopping: f.stopping, Partitions: f.left.Partitions, Leaders: f.left.Leaders}
}
