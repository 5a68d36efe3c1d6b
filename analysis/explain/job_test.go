package explain

import (
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/cluster/job"
)

func TestStepOfTheJob(t *testing.T) {
	before, after := []int32{1, 2, 3}, []int32{1, 2, 4}
	running := func(p *snapshot.Partition) {
		p.Replicas, p.Adding, p.Removing, p.Sizes = []int32{1, 2, 4, 3}, after[2:], before[2:], []int64{900, 900, 300, 900}
	}
	waiting := func(*snapshot.Partition) {}
	for _, c := range []struct {
		state  job.State
		change func(*snapshot.Partition)
		want   string
	}{
		{job.Running, waiting, `the job "balance" will move it from [1 2 3] to [1 2 4]`},
		{job.Paused, waiting, "after `baton job resume`"},
		{job.Cancelling, waiting, "will not move it"},
		{job.Running, running, "is moving it"},
		{job.Cancelling, running, "takes back"},
		{job.Running, func(p *snapshot.Partition) { p.Replicas, p.ISR = after, after }, "has moved it"},
		{job.Running, func(p *snapshot.Partition) { p.Replicas = []int32{1, 3, 2} }, "changed otherwise"},
	} {
		d := document()
		p := &d.Topics[0].Partitions[0]
		c.change(p)
		j := &job.Job{Head: job.Head{Command: "balance", State: c.state}, Steps: []job.Step{{Topic: "t", Before: before, After: after}}}
		d.AddSteps(j)
		d.Job = d.ProgressOf(j, true)
		e, err := Partition(d, "t", 0)
		if err != nil || !strings.Contains(e.Job, c.want) || len(e.Doubts) > 0 {
			t.Fatalf("want %q and no warning, got %+v, %v", c.want, e, err)
		}
		if text := e.Replicas[2].Text; p.Reassigning() && !strings.HasSuffix(text, "being copied: 300 B of 900 B") {
			t.Errorf("the new replica: %s", text)
		}
	}
}
