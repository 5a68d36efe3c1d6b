package planner

import (
	"baton/isr"
	"baton/partition"
)

// AddForecasts asks the election about each offline partition in the copy of a topic that SnapshotTopics has just returned. It has to run
// in the same turn of the loop, because it expects these partitions in the image. It only predicts, and must change nothing.
func (m *Machine) AddForecasts(t *TopicMemory) {
	for i := range t.Partitions {
		if p := &t.Partitions[i]; !p.Known || p.State.Leader != isr.NoLeader {
			continue
		}
		id := partition.ID{Topic: t.Name, Number: t.Partitions[i].Number}
		p := m.ctx.Image.Partition(id)
		in := partition.Input{Replicas: p.VisibleAssignment().Replicas, Current: p.State.LeaderAndISR, Drained: m.ctx.Image.ElectedLast(),
			Gaps: p.Gaps(), Standing: func(b int32) partition.ReplicaStatus { return m.shutdowns.Status(p, b) }}
		t.Forecasts = append(t.Forecasts, m.logComparisons.Forecast(id, p, in, m.jobs.UnfinishedCopies(p)))
	}
}
