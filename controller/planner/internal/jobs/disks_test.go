package jobs_test

import (
	"slices"
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/testbed/planner/plannertest"
)

func TestJobLeavesRoomForReplicasThatCatchUp(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.SetDisks(3, 1000*plannertest.MB)
	w.Topic("refills", 1, 700*plannertest.MB, 1, 3)
	w.Topic("orders", 1, 300*plannertest.MB, 1, 2)
	id := plannertest.ID("refills", 0)
	w.States[id].State.ISR, w.Brokers[3].Logs[id].Size, w.Brokers[3].Frozen = []int32{1}, 0, true
	w.Start(w.Moves("orders", 1, 3))
	w.UntilWait(job.WaitSpace, "broker 3 has no disk")
	w.ExpectReplicas(plannertest.Orders0, 1, 2)
}

func TestJobChecksTheSpaceAgainAfterADiskHasFailed(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.SetDisks(3, 310*plannertest.MB, 1000*plannertest.MB)
	w.Topic("orders", 1, 300*plannertest.MB, 1, 2)
	w.Start(w.Moves("orders", 1, 3))
	w.Until("the throttle is set", func() bool { return w.Listed(plannertest.Orders0, 3) })
	w.SetDisks(3, 310*plannertest.MB)
	w.Step(api.LogDirFailed{Brokers: []int32{3}})
	w.Until("the step waits for space", func() bool { return w.WaitOf(job.WaitSpace) != nil },
		func() { w.ExpectReplicas(plannertest.Orders0, 1, 2) })
}

// A broker remembers the directory that a job has chosen, and tries no other one if that directory fails.
func TestJobChoosesTheLastWorkingDirectory(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.SetDisks(3, 1000*plannertest.MB, 2000*plannertest.MB)
	w.Topic("orders", 1, 300*plannertest.MB, 1, 2)
	w.Start(w.Moves("orders", 1, 3))
	w.Until("the throttle is set", func() bool { return w.Listed(plannertest.Orders0, 3) })
	w.SetDisks(3, 1000*plannertest.MB)
	w.Brokers[3].Damaged = true
	w.Step(api.LogDirFailed{Brokers: []int32{3}})
	w.UntilCopying(1)
	if dir := w.Brokers[3].Logs[plannertest.Orders0].Dir; dir != "/0" {
		t.Errorf("the copy is in the failed directory %s", dir)
	}
}

// Broker 2 is registered, but hangs. The job counts it as offline, and does not empty it.
func TestJobDoesNotWaitForTheSizesOfABrokerThatItDoesWithout(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 100*plannertest.MB, 1, 2)
	w.Brokers[2].Silent = true
	w.Start(w.Moves("orders", 1, 3), func(h *job.Head) { h.Offline = []int32{2} })
	w.ExpectDone(w.Finish(nil), 1, 0)
}

func TestStepThatWaitsForAFailedDirectoryNeedsAnOperatorAtOnce(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 100*plannertest.MB, 1, 2)
	w.Start(w.Moves("orders", 3, 2))
	w.UntilCopying(1)
	w.Brokers[2].Failed, w.Brokers[2].Frozen = true, true
	w.Step(api.LogDirFailed{Brokers: []int32{2}})
	if wait := w.UntilWait(job.WaitPartition, "broker 2 has its replica in a failed log directory"); !wait.NeedsOperator {
		t.Errorf("the verdict would not show %+v", wait)
	}
}

func TestJobCountsADeletedLogThatNoAnswerHasShown(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.SetDisks(2, 1000*plannertest.MB)
	w.Brokers[2].Old = true
	w.Topic("out", 1, 600*plannertest.MB, 1, 2)
	w.Topic("in", 1, 600*plannertest.MB, 1, 3)
	w.Start(slices.Concat(w.Moves("out", 1, 3), w.Moves("in", 1, 2)), func(h *job.Head) { h.Rate = 100 * plannertest.MB })
	w.UntilCopying(1)
	w.Brokers[2].Silent = true
	w.StartBroker(2)
	w.Until("a step", func() bool { return w.M.Job().Done == 1 })
	w.Brokers[2].Silent = false
	w.SetState(job.Running)
	w.ExpectDone(w.Finish(nil, w.Below(2, 85)), 2, 0)
}

// Broker 2 fails DescribeLogDirs from before the deletion until it has registered again. Otherwise the job could notice the deletion under
// the old registration, and would not need the answer that it has kept.
func TestJobCountsALogThatWasDeletedBeforeItsBrokerRegisteredAgain(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.SetDisks(2, 1000*plannertest.MB)
	w.Brokers[2].Old = true
	w.Topic("out", 1, 600*plannertest.MB, 1, 2)
	w.Topic("in", 1, 600*plannertest.MB, 1, 3)
	w.Start(slices.Concat(w.Moves("out", 1, 3), w.Moves("in", 1, 2)), func(h *job.Head) { h.Rate = 100 * plannertest.MB })
	w.UntilCopying(1)
	w.Brokers[2].Silent = true
	w.Until("a step", func() bool { return w.M.Job().Done == 1 })
	w.StartBroker(2)
	w.Brokers[2].Silent = false
	w.SetState(job.Running)
	w.ExpectDone(w.Finish(nil, w.Below(2, 85)), 2, 0)
}

// The deletion of the topic waits for broker 4, so broker 2 is still among its replicas.
func TestJobCountsTheLogOfATopicThatIsBeingDeleted(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.SetDisks(2, 1000*plannertest.MB)
	w.Brokers[2].Old = true
	w.Topic("out", 1, 600*plannertest.MB, 2, 4)
	w.Topic("in", 1, 600*plannertest.MB, 1, 3)
	w.Start(w.Moves("in", 1, 2), func(h *job.Head) { h.Rate, h.Offline = 100*plannertest.MB, []int32{4} })
	w.StopBroker(4)
	w.Wait(20 * plannertest.Second)
	w.Step(api.WorkChanged{Deleting: []string{"out"}})
	w.SetState(job.Running)
	w.ExpectDone(w.Finish(nil, w.Below(2, 85)), 1, 0)
}
