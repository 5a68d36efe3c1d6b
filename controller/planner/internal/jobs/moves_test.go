package jobs_test

import (
	"slices"
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/testbed/planner/plannertest"
)

var moveRate = job.MovesID("brokers/1")

// newMoveWorld returns the steps that move two logs to the second disk of broker 1. A move ends only when the test says so.
func newMoveWorld(t *testing.T) (*plannertest.JobWorld, []job.Step) {
	w := plannertest.NewJobWorld(t, 2)
	w.SetDisks(1, 1000*plannertest.MB, 1000*plannertest.MB)
	w.Brokers[1].Moves = true
	w.Topic("orders", 2, 300*plannertest.MB, 2, 1)
	steps := w.Moves("orders", 2, 1)
	for i := range steps {
		steps[i].Move = &job.DiskMove{Broker: 1, From: "/0", To: "/1"}
	}
	return w, steps
}

func TestJobMoveWaits(t *testing.T) {
	for text, c := range map[string]struct {
		kind  job.WaitKind
		cause func(b *plannertest.JobBroker, on bool)
	}{
		"older than Kafka 3.9": {job.WaitReceiver, func(b *plannertest.JobBroker, on bool) { b.Moves = !on }},
		"Alter on the cluster": {job.WaitReceiver, func(b *plannertest.JobBroker, on bool) { b.Denies = on }},
		"would pass 85 % in /1": {job.WaitSpace, func(b *plannertest.JobBroker, on bool) {
			b.Disks[1].Used = map[bool]int64{true: 600 * plannertest.MB}[on]
		}},
	} {
		w, steps := newMoveWorld(t)
		c.cause(w.Brokers[1], true)
		w.Start(steps)
		w.UntilWait(c.kind, text)
		c.cause(w.Brokers[1], false)
		w.ExpectDone(w.Finish(nil, w.EndMoves), 2, 0)
	}
}

func TestJobMoveThatWasRefusedNeedsSpaceAgain(t *testing.T) {
	w, steps := newMoveWorld(t)
	b := w.Brokers[1]
	b.Denies = true
	w.Start(steps[:1])
	w.UntilWait(job.WaitReceiver, "Alter on the cluster")
	b.Denies, b.Disks[1].Used = false, 800*plannertest.MB
	if w.Wait(plannertest.Minute); b.Logs[plannertest.Orders0].Future {
		t.Fatal("300 MB move to a disk with 200 MB of free space")
	}
	w.UntilWait(job.WaitSpace, "would pass 85 % in /1")
	if w.Configs[moveRate] != "" {
		t.Error("the rate stays although no move can start")
	}
	b.Disks[1].Used = 0
	w.ExpectDone(w.Finish(nil, w.EndMoves), 1, 0)
}

func TestJobMoveSlowsDownWhileItsTargetIsFull(t *testing.T) {
	w, steps := newMoveWorld(t)
	w.Start(steps[:1])
	w.Until("the move runs", func() bool { return w.M.Job().Running == 1 })
	w.Brokers[1].Disks[1].Used = 950 * plannertest.MB
	w.UntilWait(job.WaitSpace, "/1 of broker 1 is more than 90 % full")
	w.Until("it has the lowest rate", func() bool { return w.Configs[moveRate] == "1000000" })
	w.Brokers[1].Disks[1].Used = 0
	w.Until("it has the full rate", func() bool { return w.Configs[moveRate] == "10000000" })
}

func TestJobMoveKeepsTheRateOfAnotherTool(t *testing.T) {
	w, steps := newMoveWorld(t)
	w.SetConfig(moveRate, "7")
	w.Start(steps)
	w.ExpectDone(w.Finish(map[string]string{moveRate: "7"}, w.EndMoves), 2, 0)
}

func TestJobMoveHangsAndIsCancelledByAnotherTool(t *testing.T) {
	w, steps := newMoveWorld(t)
	w.Start(steps)
	w.UntilWait(job.WaitStuck, "between the disks of broker 1")
	if w.Claim(); w.M.Job().Running != 1 || w.Configs[moveRate] != "10000000" {
		t.Errorf("after a failover: %+v with %v", w.M.Job(), w.Configs)
	}
	w.Brokers[1].Logs[plannertest.Orders0].Future = false
	w.ExpectDone(w.Finish(nil, w.EndMoves), 1, 1)
	w.ExpectNote("restart broker 1")
}

func TestJobMoveOnADeadBroker(t *testing.T) {
	w, steps := newMoveWorld(t)
	w.Start(steps)
	w.Until("the first move runs", func() bool { return w.M.Job().Running == 1 })
	w.StopBroker(1)
	w.Wait(plannertest.Minute)
	w.Claim()
	w.ExpectDone(w.Finish(nil), 0, 2)
}

func TestNewPartitionsAvoidAFullDisk(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Claim()
	w.Step(api.DisksMeasured{Full: []int32{2}})
	w.Call(api.CreateTopics{Topics: []api.NewTopic{{Name: "two", Partitions: 3, Factor: 2}, {Name: "all", Partitions: 3, Factor: 3}}})
	for n := range 3 {
		if slices.Contains(w.Assignment(plannertest.ID("two", n)).Replicas, 2) || len(w.Assignment(plannertest.ID("all", n)).Replicas) != 3 {
			t.Fatalf("%+v, %+v", w.Topics["two"], w.Topics["all"])
		}
	}
}

func TestJobAsksABrokerWithAFailedDirectoryForNoMove(t *testing.T) {
	w, steps := newMoveWorld(t)
	w.Brokers[1].Damaged = true
	w.Start(steps)
	w.ExpectDone(w.Finish(nil), 0, 2)
	w.ExpectNote("broker 1 has a failed log directory")
	if w.Brokers[1].Logs[plannertest.Orders0].Future {
		t.Error("the broker was asked")
	}
}

func TestJobAdvisesARestartIfATopicIsDeletedDuringAMove(t *testing.T) {
	w, steps := newMoveWorld(t)
	w.Start(steps[:1])
	w.Until("the move runs", func() bool { return w.M.Job().Running == 1 })
	w.DeleteTopic("orders")
	w.Finish(nil)
	w.ExpectNote("its topic was deleted; restart broker 1")
}

func TestJobMoveThatWaitsForALargerOneIsNotStuck(t *testing.T) {
	w, steps := newMoveWorld(t)
	w.Topic("small", 1, plannertest.MB, 1)
	small := w.Moves("small", 1)
	small[0].Move = steps[0].Move
	w.Start(append(steps[:1], small...))
	w.Until("both moves run", func() bool { return w.M.Job().Running == 2 })
	w.Wait(12*plannertest.Minute, func() {
		if w.Brokers[1].Logs[plannertest.Orders0].FutureSize += 10_000; w.WaitOf(job.WaitStuck) != nil {
			t.Fatal(w.WaitOf(job.WaitStuck).Text)
		}
	})
	w.UntilWait(job.WaitStuck, "between the disks of broker 1")
}

func TestMoveDelaysNoReassignmentToAReturnedBroker(t *testing.T) {
	w, steps := newMoveWorld(t)
	w.Brokers[1].Denies = true
	w.Start(steps)
	w.Wait(plannertest.Second)
	crash(w, 2, func() {})
	w.Call(api.AlterReassignments{Items: []api.Reassignment{{ID: plannertest.Orders0, Replicas: []int32{2}}}})
	w.Wait(10 * plannertest.Second)
	w.ExpectReplicas(plannertest.Orders0, 2)
}
