package jobs_test

import (
	"slices"
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/testbed/planner/plannertest"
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
		"it stays":   func(*plannertest.JobWorld) {},
		"a failover": (*plannertest.JobWorld).Claim,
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

func TestAutomaticRepairGoesOnWhileItsBrokerKeepsCrashing(t *testing.T) {
	w := automaticWorld(t)
	for range 20 {
		w.StartBroker(3)
		w.Wait(25 * plannertest.Second)
		w.StopBroker(3)
		w.Wait(5 * plannertest.Second)
	}
	if j := w.M.Job(); j.State != job.Ended {
		t.Errorf("the repair has not ended: %+v", j)
	}
	w.ExpectDone(w.Finish(nil), 10, 0)
}

func TestAutomaticRepairIsHeldUpByItsReceiver(t *testing.T) {
	for name, fail := range map[string]func(*plannertest.JobWorld){
		"it is offline":          func(w *plannertest.JobWorld) { w.StopBroker(4) },
		"its copies do not grow": func(w *plannertest.JobWorld) { w.Brokers[4].Frozen, w.Brokers[4].Hangs = true, true },
	} {
		t.Run(name, func(t *testing.T) {
			w := automaticWorld(t)
			if w.Wait(20 * plannertest.Second); len(w.M.HeldUpSteps()) > 0 {
				t.Errorf("steps that copy or wait for their turn are held up: %v", w.M.HeldUpSteps())
			}
			fail(w)
			w.Wait(2 * plannertest.Minute)
			if first := w.M.HeldUpSteps()[0]; first.Receiver != 4 || first.Seconds < 100 {
				t.Errorf("the first step is held up by %+v", first)
			}
			w.Wait(14 * plannertest.Minute)
			w.ExpectReplicas(plannertest.Orders0, 1, 2, 3)
			w.ExpectNote("has not grown for 15 minutes")
			if first := w.M.HeldUpSteps()[0]; first.Receiver != 4 || first.Seconds < 900 || len(w.M.Job().Declined) > 0 {
				t.Errorf("the step that was taken back is held up by %+v, in %+v", first, w.M.Job().Head)
			}
			w.Brokers[4].Frozen, w.Brokers[4].Hangs = false, false
			w.StartBroker(4)
			w.ExpectDone(w.Finish(nil), 10, 0)
		})
	}
}

func TestAutomaticRepairRespectsACancellationWithKafkasTool(t *testing.T) {
	w := automaticWorld(t)
	w.Call(api.AlterReassignments{Items: []api.Reassignment{{ID: w.Copying()[0]}}})
	if w.Finish(nil); !slices.Equal(w.M.Job().Declined, []job.Failure{{Broker: 3}}) {
		t.Errorf("the repair would begin again: %+v", w.M.Job().Head)
	}
}

func TestACancellationWithKafkasToolOutlastsAFailover(t *testing.T) {
	w := automaticWorld(t)
	w.Call(api.AlterReassignments{Items: []api.Reassignment{{ID: w.Copying()[0]}}})
	w.Wait(3 * plannertest.Second)
	w.Claim()
	if w.ExpectDone(w.Finish(nil), 3, 7); len(w.M.Job().Declined) != 1 {
		t.Errorf("the repair would begin again: %+v", w.M.Job().Head)
	}
}
