package jobs_test

import (
	"slices"
	"testing"

	"baton/internal/model/job"
	"baton/internal/testkit/plannertest"
	"baton/planner"
)

// automaticWorld replaces broker 3 by broker 4 in ten partitions. Four copies run.
func automaticWorld(t *testing.T) *plannertest.JobWorld {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 10, 500*plannertest.MB, 1, 2, 3)
	w.Claim()
	w.StopBroker(3)
	w.Start(w.Moves("orders", 1, 2, 4), func(h *job.Head) { h.Offline, h.Failures = []int32{3}, []job.Failure{{Broker: 3}} })
	w.UntilCopying(4)
	return w
}

func TestAutomaticRepairStartsNoCopyForAReturnedBroker(t *testing.T) {
	for name, then := range map[string]func(*plannertest.JobWorld){
		"it stays":       func(*plannertest.JobWorld) {},
		"it fails again": func(w *plannertest.JobWorld) { w.Wait(plannertest.Second); w.StopBroker(3) },
		"a failover":     (*plannertest.JobWorld).Claim,
	} {
		t.Run(name, func(t *testing.T) {
			w := automaticWorld(t)
			w.StartBroker(3)
			then(w)
			w.ExpectDone(w.Finish(nil), 4, 6)
			w.ExpectNote("is skipped, because broker 3 has returned")
		})
	}
}

func TestAutomaticRepairEndsWithoutItsReceiver(t *testing.T) {
	w := automaticWorld(t)
	w.StopBroker(4)
	w.Wait(15 * plannertest.Minute)
	if w.ExpectDone(w.Finish(nil), 0, 10); len(w.M.Job().Declined) > 0 {
		t.Error("the next repair would not begin")
	}
}

func TestAutomaticRepairRespectsACancellationWithKafkasTool(t *testing.T) {
	w := automaticWorld(t)
	w.Call(planner.AlterReassignments{Items: []planner.Reassignment{{ID: w.Copying()[0]}}})
	if w.Finish(nil); !slices.Equal(w.M.Job().Declined, []job.Failure{{Broker: 3}}) {
		t.Errorf("the repair would begin again: %+v", w.M.Job().Head)
	}
}

func TestACancellationWithKafkasToolOutlastsAFailover(t *testing.T) {
	w := automaticWorld(t)
	w.Call(planner.AlterReassignments{Items: []planner.Reassignment{{ID: w.Copying()[0]}}})
	w.Wait(3 * plannertest.Second)
	w.Claim()
	if w.ExpectDone(w.Finish(nil), 3, 7); len(w.M.Job().Declined) != 1 {
		t.Errorf("the repair would begin again: %+v", w.M.Job().Head)
	}
}
