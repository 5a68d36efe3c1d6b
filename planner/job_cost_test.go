package planner_test

import (
	"testing"

	"baton/cluster"
	"baton/internal/job"
	"baton/planner"
)

// ticksOfAJob counts ticks, and questions for the progress, while a job with one step for each partition waits for a receiver with a disk
// of a size.
func ticksOfAJob(disk int64) workload {
	return func(t *testing.T, partitions int) func() {
		w := newJobWorld(t, 3)
		w.setDisks(3, disk)
		w.brokers[3].frozen = true
		var steps []job.Step
		for i := range partitions / 10 {
			name := "t" + string(rune('a'+i/26)) + string(rune('a'+i%26))
			w.topic(name, 10, 50*mb, 1, 2)
			steps = append(steps, w.moves(name, 1, 3)...)
		}
		w.start(steps)
		w.wait(4 * second)
		return func() {
			for range 20 {
				w.now += 100
				w.m.Step(w.now, planner.Tick{})
				w.m.Job()
			}
		}
	}
}

// The time for which the steps of the largest job occupy the event loop after a claim.
func BenchmarkJobOf100000Steps(b *testing.B) {
	j := &job.Job{Head: job.Head{ID: "a", Steps: job.MaxSteps, Rate: 30 * mb, State: job.Running}}
	for b.Loop() {
		b.StopTimer()
		w := &instant{m: planner.New()}
		w.step(benchClaimed())
		if j.Steps == nil {
			w.m.View().Image.Each(func(t *cluster.Topic, p *cluster.Partition) {
				r := p.Assignment.Replicas
				j.Steps = append(j.Steps, job.Step{Topic: t.Name, Partition: p.Number, Before: r, After: []int32{r[0], r[1], r[2]%benchBrokers + 1}})
			})
		}
		b.StartTimer()
		w.m.Step(0, planner.JobChanged{Job: j})
	}
}
