package jobs_test

import (
	"fmt"
	"testing"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/testbed/planner/plannertest"
)

// The time for which the steps of the largest job occupy the event loop after a claim.
func BenchmarkJobOf100000Steps(b *testing.B) {
	j := &job.Job{Head: job.Head{ID: "a", Steps: job.MaxSteps, Rate: 30 * plannertest.MB, State: job.Running}}
	for b.Loop() {
		b.StopTimer()
		w := &plannertest.InstantCluster{M: planner.New()}
		w.Step(plannertest.LargeClaim())
		if j.Steps == nil {
			w.M.View().Image.Each(func(t *cluster.Topic, p *cluster.Partition) {
				r := p.Assignment.Replicas
				j.Steps = append(j.Steps,
					job.Step{Topic: t.Name, Partition: p.Number, Before: r, After: []int32{r[0], r[1], r[2]%plannertest.BenchBrokers + 1}})
			})
		}
		b.StartTimer()
		w.M.Step(0, api.JobChanged{Job: j})
	}
}

// blockedJob has a job on 150 brokers with full disks, and returns a tick. If a broker is dead, the steps are ranked all the time.
func blockedJob(t testing.TB, steps int, dead ...int32) (tick func()) {
	const brokers, partitions = 150, 50
	w := plannertest.NewJobWorld(t, brokers)
	var all []job.Step
	for i := range int32(steps / partitions) {
		name := fmt.Sprint("t", i)
		w.Topic(name, partitions, 20*plannertest.MB, 1+i%brokers, 1+(i+1)%brokers)
		all = append(all, w.Moves(name, 1+i%brokers, 1+(i+2)%brokers)...)
	}
	for _, b := range w.Brokers {
		b.Disks[0].Used = b.Disks[0].Total
	}
	for _, b := range dead {
		w.Brokers[b].Epoch = 0
	}
	w.Start(all, func(h *job.Head) { h.Offline = dead })
	for range 4 {
		w.Step(api.Tick{})
	}
	if p := w.M.Job(); p.Waiting != steps || w.WaitOf(job.WaitSpace) == nil {
		t.Fatalf("the steps are not blocked: %+v", p)
	}
	return func() { w.M.Step(w.Now, api.Tick{}) }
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
