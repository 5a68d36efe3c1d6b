package jobs_test

import (
	"slices"
	"testing"

	"baton/controller/api"
	"baton/testbed/planner/plannertest"
)

// Broker 2 dies while three copies of a balance run. The repair needs the first one, has another receiver for the second partition, and
// no step for the third.
func TestRepairTakesOverTheJobThatItReplaces(t *testing.T) {
	for name, then := range map[string]func(*plannertest.JobWorld){
		"the steps are read late": func(w *plannertest.JobWorld) { w.Wait(5 * plannertest.Second); w.ReadSteps() },
		"a failover":              (*plannertest.JobWorld).Claim,
	} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 6)
			w.Topic("orders", 2, 500*plannertest.MB, 1, 2, 3)
			w.Topic("other", 3, 5000*plannertest.MB, 1, 3)
			repair := slices.Concat(w.Moves("orders", 1, 4, 3)[:1], w.Moves("orders", 1, 5, 3)[1:])
			w.Start(slices.Concat(w.Moves("orders", 4, 2, 3), w.Moves("other", 3, 6)))
			w.UntilCopying(4)
			w.Wait(20 * plannertest.Second)
			w.StopBroker(2)
			needed := w.Brokers[4].Logs[plannertest.Orders0]
			w.Replace(repair)
			then(w)
			w.ExpectDone(w.Finish(nil, func() {
				if slices.Contains(w.Behind(4), plannertest.Orders0) && (!w.Listed(plannertest.Orders0, 4) || w.Rate(4) == 0) {
					t.Fatalf("the copy has lost its throttle: %v", w.Configs)
				}
			}), 2, 0)
			w.ExpectReplicas(plannertest.Orders0, 1, 4, 3)
			w.ExpectReplicas(plannertest.ID("orders", 1), 1, 5, 3)
			for n := range 3 {
				w.ExpectReplicas(plannertest.ID("other", n), 1, 3)
			}
			if w.Brokers[4].Logs[plannertest.Orders0] != needed || len(w.Brokers[4].Logs) != 1 || len(w.Brokers[6].Logs) > 0 {
				t.Errorf("broker 4 has the logs %v, and broker 6 has %v", w.Brokers[4].Logs, w.Brokers[6].Logs)
			}
		})
	}
}

func TestHeldJobGoesOnIfNoRepairFollows(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 50*plannertest.MB, 1, 2)
	w.Start(w.Moves("orders", 1, 3))
	w.Call(api.HoldJob{})
	w.Wait(29*plannertest.Second, w.ExpectNoCopy)
	w.ExpectDone(w.Finish(nil), 1, 0)
}

func TestCancellationOfAnInheritedCopyIsRespected(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 1, 500*plannertest.MB, 1, 2, 3)
	repair := w.Moves("orders", 1, 4, 3)
	w.Start(w.Moves("orders", 1, 2, 4))
	w.UntilCopying(1)
	w.StopBroker(2)
	w.Replace(repair)
	w.ReadSteps()
	w.Call(api.AlterReassignments{Items: []api.Reassignment{{ID: plannertest.Orders0}}})
	w.ExpectDone(w.Finish(nil), 0, 1)
}

func TestInheritedCopyThatHangsGivesWayToTheOtherReceiver(t *testing.T) {
	w := plannertest.NewJobWorld(t, 5)
	w.Topic("orders", 1, 100*plannertest.MB, 1, 2, 3)
	repair := w.Moves("orders", 4, 1, 5)
	w.Start(w.Moves("orders", 1, 2, 4))
	w.UntilCopying(1)
	w.Brokers[4].Frozen = true
	w.StopBroker(2)
	w.StopBroker(3)
	w.Replace(repair)
	w.ReadSteps()
	if w.Wait(2 * plannertest.Minute); !w.States[plannertest.Orders0].State.ISR.Has(5) {
		t.Errorf("%+v in %v", *w.Assignment(plannertest.Orders0), w.States[plannertest.Orders0].State)
	}
}

// The inherited change ends with the replicas in the order of the replaced job. No other tool has changed them.
func TestRepairGoesOnAfterAnInheritedChange(t *testing.T) {
	for _, test := range []struct{ balance, repair []int32 }{
		{balance: []int32{4, 5, 1}, repair: []int32{1, 4, 5}},
		{balance: []int32{4, 2, 1}, repair: []int32{1, 4, 5}},
		{balance: []int32{4, 2, 1}, repair: []int32{2, 1, 4}},
	} {
		w := plannertest.NewJobWorld(t, 5)
		w.Topic("orders", 1, 500*plannertest.MB, 2, 3, 1)
		repair := w.Moves("orders", test.repair...)
		w.Start(w.Moves("orders", test.balance...))
		w.UntilCopying(1)
		w.StopBroker(3)
		w.Replace(repair)
		w.ReadSteps()
		w.ExpectDone(w.Finish(nil), 1, 0)
		w.ExpectReplicas(plannertest.Orders0, test.repair...)
	}
}

// The copy on broker 4 is complete before the repair has read its steps. It would replace broker 2, and leave the offline broker 3.
func TestRepairTakesBackACompleteCopyThatItDoesNotNeed(t *testing.T) {
	w := plannertest.NewJobWorld(t, 5)
	w.Topic("orders", 1, 200*plannertest.MB, 2, 3, 1)
	repair := w.Moves("orders", 2, 5, 1)
	w.Start(w.Moves("orders", 4, 3, 1))
	w.UntilCopying(1)
	w.StopBroker(3)
	w.Replace(repair)
	w.UntilInSync(plannertest.Orders0, 4)
	w.ReadSteps()
	w.ExpectDone(w.Finish(nil), 1, 0)
	w.ExpectReplicas(plannertest.Orders0, 2, 5, 1)
}

func TestStepIsHalfDoneAfterAnInheritedChange(t *testing.T) {
	w := plannertest.NewJobWorld(t, 5)
	w.Topic("orders", 1, 500*plannertest.MB, 2, 3, 1)
	repair := w.Moves("orders", 1, 4, 5)
	w.Start(w.Moves("orders", 4, 2, 1))
	w.UntilCopying(1)
	w.StopBroker(3)
	w.Replace(repair)
	w.ReadSteps()
	w.Until("the second change", func() bool { return slices.Contains(w.Assignment(plannertest.Orders0).Adding, 5) })
	w.Cancel()
	if r := w.Finish(nil); r.HalfDone == nil {
		t.Errorf("the result is %+v, and the partition has %+v", *r, *w.Assignment(plannertest.Orders0))
	}
}
