package jobs_test

import (
	"slices"
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/testbed/planner/plannertest"
)

// These tests have a further failure during a step that is in trouble already, or is about to end.

func TestJobRepairOutlastsARestartBesideAForgottenReceiver(t *testing.T) {
	w := repairWorld(t, 6, []int32{2, 3}, 1, 4, 5)
	w.StopBroker(5)
	w.Call(api.ForgetBroker{ID: 5})
	w.StopBroker(4)
	w.Wait(20 * plannertest.Second)
	w.StartBroker(4)
	w.Finish(nil)
	for id := range w.States {
		w.ExpectReplicas(id, 1, 4, 3)
	}
}

func TestJobRepairsWithoutAReceiverThatIsOnline(t *testing.T) {
	for name, block := range map[string]func(*plannertest.JobWorld){
		"it reports no logs":         func(w *plannertest.JobWorld) { w.Brokers[5].Silent = true },
		"another tool has listed it": func(w *plannertest.JobWorld) { w.SetConfig("topics/orders", "0:5") },
	} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 5)
			w.Topic("orders", 1, 100*plannertest.MB, 1, 2, 3)
			w.Claim()
			w.StopBroker(2)
			w.StopBroker(3)
			block(w)
			w.Start(w.Moves("orders", 1, 4, 5))
			w.Wait(plannertest.Minute)
			w.ExpectReplicas(plannertest.Orders0, 1, 4, 3)
			w.Brokers[5].Silent = false
			w.SetConfig("topics/orders", "")
			w.ExpectDone(w.Finish(nil), 1, 0)
		})
	}
}

func TestJobKeepsItsCopyUntilItKnowsTheTopicsMinISR(t *testing.T) {
	w := oneCopy(t, 500*plannertest.MB, 3)
	w.DefaultMinISR = 2
	begun := w.Brokers[3].Logs[plannertest.Orders0]
	w.Claim()
	if w.ExpectDone(w.Finish(nil), 1, 0); w.Brokers[3].Logs[plannertest.Orders0] != begun {
		t.Errorf("the copy was deleted: %v", w.Notes)
	}
}

func TestJobCancelEndsAlthoughTheNewLeaderNeverAnswers(t *testing.T) {
	for name, fail := range map[string]func(*plannertest.JobWorld){
		"it hangs":           func(*plannertest.JobWorld) {},
		"it dies":            func(w *plannertest.JobWorld) { w.StopBroker(3) },
		"Baton dies as well": func(w *plannertest.JobWorld) { w.StopBroker(3); w.Claim() },
	} {
		t.Run(name, func(t *testing.T) {
			w := oneCopy(t, 50*plannertest.MB, 3)
			w.Brokers[3].Hangs = true
			w.UntilInSync(plannertest.Orders0, 3)
			w.Wait(3 * plannertest.Minute)
			w.ExpectLedBy(1)
			fail(w)
			w.SetState(job.Cancelling)
			if took := w.Until("the job ends", func() bool { return w.Job.State == job.Ended }); took > 40*plannertest.Second {
				t.Errorf("the cancellation took %d ms, of which the deletion of the copy may take 30 s", took)
			}
			w.ExpectReplicas(plannertest.Orders0, 1, 2)
			w.ExpectLedBy(1)
		})
	}
}

func TestJobMovesInternalTopicsBesideAStepWithoutALeader(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 1, 500*plannertest.MB, 1)
	w.Topic("__consumer_offsets", 1, plannertest.MB, 2, 3)
	w.Start(append(w.Moves("orders", 4), w.Moves("__consumer_offsets", 4, 3)...), func(h *job.Head) { h.Leaving = []int32{1, 2} })
	w.UntilCopying(1)
	w.StopBroker(1)
	w.Wait(plannertest.Minute)
	w.ExpectReplicas(plannertest.ID("__consumer_offsets", 0), 4, 3)
}

func TestJobKeepsTheOperatorsLowRateAfterAFailover(t *testing.T) {
	w := oneCopy(t, 50*plannertest.MB, 1, 3)
	w.SetConfig("brokers/3", "1000000")
	w.Wait(5 * plannertest.Second)
	w.Claim()
	w.Finish(map[string]string{"brokers/3": "1000000"})
}

func TestPlanToForgetLeavesRunningStepsToTheJob(t *testing.T) {
	for _, broker := range []int32{2, 4} { // a replica that stays, and the receiver
		w := plannertest.NewJobWorld(t, 4)
		w.Topic("orders", 1, 200*plannertest.MB, 1, 2, 3)
		w.Start(w.Moves("orders", 1, 2, 4))
		w.UntilCopying(1)
		w.StopBroker(broker)
		if plan, refused := w.M.PlanToForget(broker); refused != "" || plan.Replicas != 1 || len(plan.Targets) > 0 {
			t.Errorf("broker %d: got %+v, %q", broker, plan, refused)
		}
		w.Call(api.ForgetBroker{ID: broker})
		if broker == 2 {
			w.UntilWait(job.WaitPartition, "`baton repair` replaces it")
		} else {
			w.Finish(nil)
		}
	}
}

func TestCopiesFinishAtTheRateWhileAnotherBrokerIsOffline(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 1, 500*plannertest.MB, 1, 2)
	w.Topic("other", 1, plannertest.MB, 1, 4)
	w.Start(w.Moves("orders", 1, 3))
	w.UntilCopying(1)
	w.StopBroker(4)
	w.Change(func(h *job.Head) { h.State, h.FinishCopies = job.Paused, true })
	if w.Wait(10 * plannertest.Second); w.Rate(3) != 10*plannertest.MB {
		t.Errorf("the rate is %d", w.Rate(3))
	}
}

// After the second failure, the step of orders needs a place on both receivers at once. Their other copies end at different times.
func TestLessUrgentRepairsDoNotOvertake(t *testing.T) {
	w := plannertest.NewJobWorld(t, 7)
	w.MinISR = 2
	w.Topic("a", 24, 70*plannertest.MB, 6, 7, 2)
	w.Topic("b", 24, 113*plannertest.MB, 7, 6, 2)
	w.Topic("orders", 1, 100*plannertest.MB, 1, 2, 3)
	w.Claim()
	w.StopBroker(2)
	w.Start(slices.Concat(w.Moves("a", 6, 7, 4), w.Moves("b", 7, 6, 5), w.Moves("orders", 1, 4, 5)))
	w.UntilCopying(8)
	w.StopBroker(3)
	if took := w.Until("orders-0 is copied",
		func() bool { return slices.Contains(w.Copying(), plannertest.Orders0) }); took > plannertest.Minute {
		t.Errorf("the partition that rejects writes has waited %d ms for its copies", took)
	}
	w.ExpectDone(w.Finish(nil), 49, 0)
}

func TestJobMovesAReplicaBesideALostOne(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.MinISR = 2
	w.Topic("orders", 1, 100*plannertest.MB, 1, 2, 3)
	w.Claim()
	w.StopBroker(2)
	w.Start(w.Moves("orders", 4, 2, 3), func(h *job.Head) { h.Leaving, h.Offline = []int32{1}, []int32{2} })
	if wait := w.UntilWait(job.WaitPartition, "keeps its old replica"); !wait.NeedsOperator {
		t.Errorf("the verdict would not show %+v", wait)
	}
	w.Wait(plannertest.Minute, keepsInSync(t, w, 3))
	w.StartBroker(2)
	w.ExpectDone(w.Finish(nil, keepsInSync(t, w, 3)), 1, 0)
}
