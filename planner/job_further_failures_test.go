package planner_test

import (
	"slices"
	"testing"

	"baton/internal/job"
	"baton/planner"
)

// These tests have a further failure during a step that is in trouble already, or is about to end.

func TestJobRepairOutlastsARestartBesideAForgottenReceiver(t *testing.T) {
	w := repairWorld(t, 6, []int32{2, 3}, 1, 4, 5)
	w.stopBroker(5)
	w.call(planner.ForgetBroker{ID: 5})
	w.stopBroker(4)
	w.wait(20 * second)
	w.startBroker(4)
	w.finish(nil)
	for id := range w.states {
		w.expectReplicas(id, 1, 4, 3)
	}
}

func TestJobRepairsWithoutAReceiverThatIsOnline(t *testing.T) {
	for name, block := range map[string]func(*jobWorld){
		"it reports no logs":         func(w *jobWorld) { w.brokers[5].silent = true },
		"another tool has listed it": func(w *jobWorld) { w.setConfig("topics/orders", "0:5") },
	} {
		t.Run(name, func(t *testing.T) {
			w := newJobWorld(t, 5)
			w.topic("orders", 1, 100*mb, 1, 2, 3)
			w.claim()
			w.stopBroker(2)
			w.stopBroker(3)
			block(w)
			w.start(w.moves("orders", 1, 4, 5))
			w.wait(minute)
			w.expectReplicas(orders0, 1, 4, 3)
			w.brokers[5].silent = false
			w.setConfig("topics/orders", "")
			w.expectDone(w.finish(nil), 1, 0)
		})
	}
}

func TestJobKeepsItsCopyUntilItKnowsTheTopicsMinISR(t *testing.T) {
	w := oneCopy(t, 500*mb, 3)
	w.defaultMinISR = 2
	begun := w.brokers[3].logs[orders0]
	w.claim()
	if w.expectDone(w.finish(nil), 1, 0); w.brokers[3].logs[orders0] != begun {
		t.Errorf("the copy was deleted: %v", w.notes)
	}
}

func TestJobCancelEndsAlthoughTheNewLeaderNeverAnswers(t *testing.T) {
	for name, fail := range map[string]func(*jobWorld){
		"it hangs":           func(*jobWorld) {},
		"it dies":            func(w *jobWorld) { w.stopBroker(3) },
		"Baton dies as well": func(w *jobWorld) { w.stopBroker(3); w.claim() },
	} {
		t.Run(name, func(t *testing.T) {
			w := oneCopy(t, 50*mb, 3)
			w.brokers[3].hangs = true
			w.until("broker 3 leads", func() bool { return w.states[orders0].State.Leader == 3 })
			w.wait(minute)
			fail(w)
			if w.cancel(); w.brokers[1].logs[orders0] == nil || len(w.assignment(orders0).Replicas) != 3 {
				t.Errorf("%+v, with the logs %v", *w.assignment(orders0), w.brokers[1].logs)
			}
		})
	}
}

func TestJobMovesInternalTopicsBesideAStepWithoutALeader(t *testing.T) {
	w := newJobWorld(t, 4)
	w.topic("orders", 1, 500*mb, 1)
	w.topic("__consumer_offsets", 1, mb, 2, 3)
	w.start(append(w.moves("orders", 4), w.moves("__consumer_offsets", 4, 3)...), func(h *job.Head) { h.Leaving = []int32{1, 2} })
	w.untilCopying(1)
	w.stopBroker(1)
	w.wait(minute)
	w.expectReplicas(tp("__consumer_offsets", 0), 4, 3)
}

func TestJobKeepsTheOperatorsLowRateAfterAFailover(t *testing.T) {
	w := oneCopy(t, 50*mb, 1, 3)
	w.setConfig("brokers/3", "1000000")
	w.wait(5 * second)
	w.claim()
	w.finish(map[string]string{"brokers/3": "1000000"})
}

func TestPlanToForgetLeavesRunningStepsToTheJob(t *testing.T) {
	for _, broker := range []int32{2, 4} { // a replica that stays, and the receiver
		w := newJobWorld(t, 4)
		w.topic("orders", 1, 200*mb, 1, 2, 3)
		w.start(w.moves("orders", 1, 2, 4))
		w.untilCopying(1)
		w.stopBroker(broker)
		if plan, refused := w.m.PlanToForget(broker); refused != "" || plan.Replicas != 1 || len(plan.Targets) > 0 {
			t.Errorf("broker %d: got %+v, %q", broker, plan, refused)
		}
		w.call(planner.ForgetBroker{ID: broker})
		w.finish(nil)
	}
}

func TestStepKeepsASuspectedBrokerThatItsISRNeeds(t *testing.T) {
	w := newJobWorld(t, 4)
	w.minISR = 3
	w.topic("orders", 1, 100*mb, 4, 1, 2)
	w.start(w.moves("orders", 4, 3, 2))
	w.untilCopying(1)
	w.stopBroker(2)
	w.until("broker 3 is in sync", func() bool { return w.states[orders0].State.ISR.Has(3) })
	w.step(planner.BrokerRefused{Broker: 1, Epoch: w.brokers[1].epoch, Served: true})
	if w.wait(10 * second); !w.states[orders0].State.ISR.Has(1) {
		t.Errorf("the step has dropped broker 1: %+v", w.assignment(orders0))
	}
	w.stopBroker(1)
	w.until("the step ends", func() bool { return len(w.copying()) == 0 })
	w.expectReplicas(orders0, 4, 3, 2)
}

func TestCopiesFinishAtTheRateWhileAnotherBrokerIsOffline(t *testing.T) {
	w := newJobWorld(t, 4)
	w.topic("orders", 1, 500*mb, 1, 2)
	w.topic("other", 1, mb, 1, 4)
	w.start(w.moves("orders", 1, 3))
	w.untilCopying(1)
	w.stopBroker(4)
	w.change(func(h *job.Head) { h.State, h.FinishCopies = job.Paused, true })
	if w.wait(10 * second); w.rate(3) != 10*mb {
		t.Errorf("the rate is %d", w.rate(3))
	}
}

// After the second failure, the step of orders needs a place on both receivers at once. Their other copies end at different times.
func TestLessUrgentRepairsDoNotOvertake(t *testing.T) {
	w := newJobWorld(t, 7)
	w.minISR = 2
	w.topic("a", 24, 70*mb, 6, 7, 2)
	w.topic("b", 24, 113*mb, 7, 6, 2)
	w.topic("orders", 1, 100*mb, 1, 2, 3)
	w.claim()
	w.stopBroker(2)
	w.start(slices.Concat(w.moves("a", 6, 7, 4), w.moves("b", 7, 6, 5), w.moves("orders", 1, 4, 5)))
	w.untilCopying(8)
	w.stopBroker(3)
	if took := w.until("orders-0 is copied", func() bool { return slices.Contains(w.copying(), orders0) }); took > minute {
		t.Errorf("the partition that rejects writes has waited %d ms for its copies", took)
	}
	w.expectDone(w.finish(nil), 49, 0)
}

func TestKeptReplicaOutlastsARestartOfItsBroker(t *testing.T) {
	w := newJobWorld(t, 4)
	w.minISR = 2
	w.topic("orders", 1, 100*mb, 1, 2)
	w.claim()
	w.stopBroker(2)
	w.start(w.moves("orders", 4, 2), func(h *job.Head) { h.Leaving, h.Offline = []int32{1}, []int32{2} })
	w.untilWait(job.WaitPartition, "broker 2 keeps its replica")
	w.stopBroker(1)
	w.wait(14 * minute)
	w.expectReplicas(orders0, 4, 2, 1)
	w.expectDone(w.finish(nil), 1, 0)
}
