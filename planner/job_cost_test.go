package planner_test

import (
	"fmt"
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

// blockedJob has a job on 150 brokers with full disks, and returns a tick. If a broker is dead, the steps are ranked all the time.
func blockedJob(t testing.TB, steps int, dead ...int32) (tick func()) {
	const brokers, partitions = 150, 50
	w := newJobWorld(t, brokers)
	var all []job.Step
	for i := range int32(steps / partitions) {
		name := fmt.Sprint("t", i)
		w.topic(name, partitions, 20*mb, 1+i%brokers, 1+(i+1)%brokers)
		all = append(all, w.moves(name, 1+i%brokers, 1+(i+2)%brokers)...)
	}
	for _, b := range w.brokers {
		b.disks[0].Used = b.disks[0].Total
	}
	for _, b := range dead {
		w.brokers[b].epoch = 0
	}
	w.start(all, func(h *job.Head) { h.Offline = dead })
	for range 4 {
		w.step(planner.Tick{})
	}
	if p := w.m.Job(); p.Waiting != steps || w.waitOf(job.WaitSpace) == nil {
		t.Fatalf("the steps are not blocked: %+v", p)
	}
	return func() { w.m.Step(w.now, planner.Tick{}) }
}

// Each step that a tick tries costs several allocations.
func TestJobTickTriesFewStepsOnManyBrokers(t *testing.T) {
	const steps = 7_500
	if n := testing.AllocsPerRun(3, blockedJob(t, steps)); n > 2*steps {
		t.Errorf("a tick makes %.0f allocations", n)
	}
}

func BenchmarkTickOf100000BlockedSteps(b *testing.B) {
	for _, dead := range [][]int32{nil, {1}} {
		b.Run(fmt.Sprint("dead=", len(dead)), func(b *testing.B) {
			tick := blockedJob(b, job.MaxSteps, dead...)
			for b.Loop() {
				tick()
			}
		})
	}
}
