package jobs_test

import (
	"slices"
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
	"baton/testbed/planner/plannertest"
)

// The leader has restarted and may have lost records, and the only other in-sync replica has gone offline.
func TestJobEndsNoStepBeforeADueElection(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 1, 5*plannertest.MB, 1)
	w.Brokers[4].Frozen = true
	w.Start(w.Moves("orders", 1, 3, 4))
	w.UntilInSync(plannertest.Orders0, 3)
	w.Step(api.SettingsChanged{Settings: api.Settings{RetryAfter: plannertest.Second, LogComparisonWait: plannertest.Minute,
		MinComparisonWait: plannertest.Minute}})
	w.Brokers[1].Epoch, w.Brokers[3].Epoch = epoch.Broker(w.Next()), 0
	w.Events = append(w.Events, api.BrokersChanged{Brokers: w.Registered()}) // the cancellation overtakes what follows from it
	w.Cancel()
	if a := w.Assignment(plannertest.Orders0); !slices.Contains(a.Replicas, 3) {
		t.Errorf("the in-sync replica 3 was dropped: %+v in %v", *a, w.States[plannertest.Orders0].State)
	}
}

// The broker has not restarted since it hosted an earlier topic of this name, which had higher leader epochs. The log is empty.
func TestJobDeletesALeftoverLogWithAHigherEpoch(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 20*plannertest.MB, 1, 2)
	w.Brokers[3].Logs[plannertest.Orders0], w.Brokers[3].Fences = &job.Log{Dir: "/0"}, true
	w.Start(w.Moves("orders", 1, 3))
	w.ExpectDone(w.Finish(nil), 1, 0)
}

// The last Baton has written the end of a step, but no new leader epoch. So an old leader could still add the copy to the ISR.
func TestJobFencesAnOldLeaderBeforeItDeletesADroppedCopy(t *testing.T) {
	w := oneCopy(t, 500*plannertest.MB, 1, 3)
	*w.Assignment(plannertest.Orders0) = partition.Assignment{Replicas: []int32{1, 2}}
	w.Job.State, w.OldLeaders = job.Cancelling, true
	before := w.States[plannertest.Orders0].State.LeaderEpoch
	w.Claim()
	w.Until("the copy is deleted", func() bool { return len(w.Brokers[3].Logs) == 0 })
	if w.States[plannertest.Orders0].State.LeaderEpoch == before {
		t.Error("the leader still has the epoch in which broker 3 was a replica")
	}
}

// The power has failed. Only broker 1 has shut down in time, and the others are still registered.
func TestJobDropsNoOldReplicaBeforeTheOthersHaveAnswered(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 1, 5*plannertest.MB, 1, 2)
	w.Brokers[4].Frozen = true
	w.Start(w.Moves("orders", 3, 4))
	w.UntilInSync(plannertest.Orders0, 3)
	w.Brokers[2].Hangs, w.Brokers[3].Hangs = true, true
	w.StopBroker(1)
	w.SetState(job.Cancelling)
	w.Wait(18 * plannertest.Second)
	w.StopBroker(2)
	w.StopBroker(3)
	w.Wait(plannertest.Minute)
	if a := w.Assignment(plannertest.Orders0); !slices.Contains(a.Replicas, 1) {
		t.Errorf("replica 1 was dropped: %+v in %v", *a, w.States[plannertest.Orders0].State)
	}
}

// A failover can come at any moment after the assignment, and the next Baton deletes only the logs that a record names.
func TestAddedAndRemovedReplicasAreRecordedBeforeTheAssignment(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 1, 500*plannertest.MB, 1, 2)
	w.Start(w.Moves("orders", 1, 3))
	w.Until("the copy is assigned", func() bool { return slices.Contains(w.Assignment(plannertest.Orders0).Adding, 3) })
	if h := w.History; h == nil || len(h.Removed) != 2 || h.Removed[0].Broker+h.Removed[1].Broker != 2+3 {
		t.Errorf("/baton/brokers has %+v", h)
	}
}

func TestCopyBeginsAlthoughItCannotBeRecorded(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 1, 5*plannertest.MB, 1, 2)
	w.Refuses = "/baton/brokers"
	w.Start(w.Moves("orders", 1, 3))
	w.ExpectDone(w.Finish(nil), 1, 0)
}
