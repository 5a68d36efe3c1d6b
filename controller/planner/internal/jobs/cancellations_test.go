package jobs_test

import (
	"testing"

	"baton/cluster/job"
	"baton/testbed/planner/plannertest"
)

// cancelledWithoutALeader has a job that has ended. It was moving the only replica of orders-0 from broker 1, which is offline, to 3.
func cancelledWithoutALeader(t *testing.T) *plannertest.JobWorld {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 500*plannertest.MB, 1)
	w.Topic("other", 1, 20*plannertest.MB, 2)
	w.Start(w.Moves("orders", 3))
	w.UntilCopying(1)
	w.StopBroker(1)
	w.Cancel()
	return w
}

func expectTakenBack(w *plannertest.JobWorld, replicas ...int32) {
	w.Until("the cancellation is carried out", func() bool { return !w.Job.NeedsController() })
	w.Finish(nil)
	w.ExpectReplicas(plannertest.Orders0, replicas...)
}

func TestCancellationIsStoredWithItsThrottle(t *testing.T) {
	for name, meanwhile := range map[string]func(*plannertest.JobWorld){
		"a failover":                  (*plannertest.JobWorld).Claim,
		"the copy catches up at once": func(w *plannertest.JobWorld) { w.Brokers[3].Logs[plannertest.Orders0].Size = 500 * plannertest.MB },
		"another job": func(w *plannertest.JobWorld) {
			last := w.Job.Head
			w.Start(w.Moves("other", 3), func(h *job.Head) { h.Offline, h.Inherited, h.OwnRates = []int32{1}, last.Inherited, last.OwnRates })
			w.ExpectDone(w.Finish(nil), 1, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := cancelledWithoutALeader(t)
			meanwhile(w)
			w.Wait(plannertest.Minute, func() {
				if !w.Listed(plannertest.Orders0, 3) || w.Rate(3) == 0 {
					t.Fatalf("the copy has lost its throttle: %v", w.Configs)
				}
			})
			w.StartBroker(1)
			if expectTakenBack(w, 1); w.Brokers[3].Logs[plannertest.Orders0] != nil {
				t.Error("broker 3 keeps the copy")
			}
		})
	}
}

func TestHandBackRemovesTheThrottleOfAStoredCancellation(t *testing.T) {
	w := cancelledWithoutALeader(t)
	w.Change(func(h *job.Head) { h.HandBack(job.Change{}) })
	if w.Wait(5 * plannertest.Second); !w.M.Job().Idle() || len(w.Configs) > 0 {
		t.Errorf("%+v, with the throttles %v", w.M.Job(), w.Configs)
	}
	w.Claim()
	w.StartBroker(1)
	expectTakenBack(w, 1)
}
