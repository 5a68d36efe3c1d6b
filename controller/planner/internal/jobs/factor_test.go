package jobs_test

import (
	"strings"
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/testbed/planner/plannertest"
)

// Partitions are added to a topic whose steps still wait.
func TestPartitionsThatAreAddedDuringANewFactor(t *testing.T) {
	for name, c := range map[string]struct {
		command     string
		assignments [][]int32
		offline     bool
		factor      int
		named       string
	}{
		"placed by Baton":      {command: "replication-factor orders 3", factor: 3},
		"placed by the client": {command: "replication-factor orders 3", assignments: [][]int32{{1, 2}}, factor: 2, named: "(orders-1)"},
		"too few brokers":      {command: "replication-factor orders 3", offline: true, factor: 2, named: "(orders-1)"},
		"steps of a file":      {command: "reassign plan.json", factor: 2},
	} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 3)
			w.Topic("orders", 1, 50*plannertest.MB, 1, 2)
			w.Start(w.Moves("orders", 1, 2, 3), func(h *job.Head) { h.Command, h.State = c.command, job.Paused })
			if c.offline {
				w.StopBroker(3)
			}
			w.Call(api.CreatePartitions{Timeout: plannertest.Minute,
				Topics: []api.CreatePartitionsTopic{{Name: "orders", Count: 2, Assignments: c.assignments}}})
			if c.offline {
				w.StartBroker(3)
			}
			if got := w.Assignment(plannertest.ID("orders", 1)).Replicas; len(got) != c.factor {
				t.Errorf("the new partition has the replicas %v", got)
			}
			w.SetState(job.Running)
			r := w.Finish(nil)
			if w.ExpectDone(r, 1, 0); w.Job.Complete() != (c.named == "") || !strings.Contains(r.OtherFactor.Clause(), c.named) {
				t.Errorf("the result is %+v%s", r, r.OtherFactor.Clause())
			}
		})
	}
}
