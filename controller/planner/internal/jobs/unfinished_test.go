package jobs_test

import (
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/isr"
	"baton/partition/unclean"
	"baton/testbed/planner/plannertest"
)

// uncleanWorld copies orders-0 from broker 1 to the brokers that a step adds. Broker 2 is offline, and unclean elections are allowed.
func uncleanWorld(t *testing.T, after ...int32) *plannertest.JobWorld {
	w := plannertest.NewJobWorld(t, 4)
	w.Settings = func(s *api.Settings) { s.Recovery.Default = unclean.TakeFirst }
	w.Topic("orders", 1, 20_000*plannertest.MB, 1, 2)
	w.Claim()
	w.StopBroker(2)
	w.Start(w.Moves("orders", after...))
	w.Until("the copy starts", func() bool { return w.Assignment(plannertest.ID("orders", 0)).Reassigning() })
	return w
}

func TestUnfinishedCopyCausesNoElection(t *testing.T) {
	cancel := func(w *plannertest.JobWorld) {
		w.SetState(job.Cancelling)
		w.Until("the job ends", func() bool { return w.Job.State == job.Ended })
	}
	for name, then := range map[string]func(*plannertest.JobWorld){
		"nothing else happens": func(*plannertest.JobWorld) {},
		"a failover":           (*plannertest.JobWorld).Claim,
		"the job is cancelled": cancel,
		"both":                 func(w *plannertest.JobWorld) { cancel(w); w.Claim(); w.Wait(plannertest.Second); w.Claim() },
	} {
		t.Run(name, func(t *testing.T) {
			w := uncleanWorld(t, 1, 3)
			w.StopBroker(1)
			then(w)
			w.Wait(plannertest.Minute)
			w.ExpectLedBy(isr.NoLeader)
			w.StartBroker(1)
			w.ExpectLedBy(1)
		})
	}
}

func TestOldReplicaIsElectedBeforeAnUnfinishedCopy(t *testing.T) {
	w := uncleanWorld(t, 3, 1)
	w.StopBroker(1)
	w.StartBroker(2)
	w.ExpectLedBy(2)
}

func TestOperatorElectsAnUnfinishedCopy(t *testing.T) {
	w := uncleanWorld(t, 1, 3)
	w.StopBroker(1)
	w.Elect(api.Unclean)
	w.ExpectLedBy(3)
}

func TestCopyThatWasInSyncIsElectedUncleanly(t *testing.T) {
	for _, failover := range []bool{false, true} {
		w := plannertest.NewJobWorld(t, 4)
		w.Settings = func(s *api.Settings) { s.Recovery.Default = unclean.TakeFirst }
		w.Topic("orders", 1, 20_000*plannertest.MB, 1)
		w.StartAsOneReassignment(w.Moves("orders", 1, 4, 3))
		w.SetISR(plannertest.ID("orders", 0), 1, 3)
		w.Wait(plannertest.Second)
		w.StopBroker(3)
		if failover {
			w.Claim()
			w.Wait(plannertest.Second)
		}
		w.StopBroker(1)
		w.StartBroker(3)
		w.ExpectLedBy(3)
	}
}
