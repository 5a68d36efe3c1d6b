package jobs_test

import (
	"slices"
	"testing"

	"baton/cluster/job"
	"baton/testbed/planner/plannertest"
)

// keepsInSync returns a check that orders-0 has at least n in-sync replicas.
func keepsInSync(t *testing.T, w *plannertest.JobWorld, n int) func() {
	return func() {
		if s := w.States[plannertest.Orders0].State; len(s.ISR) < n {
			t.Fatalf("%+v has only %v in sync", *w.Assignment(plannertest.Orders0), s.ISR)
		}
	}
}

// expectSpare checks the replicas of orders-0, of which the last one is a spare.
func expectSpare(t *testing.T, w *plannertest.JobWorld, replicas ...int32) {
	t.Helper()
	a := w.Assignment(plannertest.Orders0)
	if !slices.Equal(a.Replicas, replicas) || len(a.Adding) > 0 || !slices.Equal(a.Removing, replicas[len(replicas)-1:]) {
		t.Errorf("got %+v, want %v with one spare", *a, replicas)
	}
}

// copiedBesideADeadBroker has a job that replaces replica 1 of 3, 2, 1 by 4. Broker 2 has died, and the copy is complete.
func copiedBesideADeadBroker(t *testing.T) *plannertest.JobWorld {
	w := plannertest.NewJobWorld(t, 5)
	w.Topic("orders", 1, 30*plannertest.MB, 3, 2, 1)
	w.Start(w.Moves("orders", 3, 2, 4))
	w.UntilCopying(1)
	w.StopBroker(2)
	w.UntilWait(job.WaitPartition, "keeps its old replica")
	return w
}

func stepFrom(w *plannertest.JobWorld, before []int32, after ...int32) []job.Step {
	steps := w.Moves("orders", after...)
	steps[0].Before = before
	return steps
}

func TestHandBackKeepsAllInSyncReplicas(t *testing.T) {
	w := copiedBesideADeadBroker(t)
	w.Change(func(h *job.Head) { h.HandBack(job.Change{}) })
	if w.Wait(5*plannertest.Second, keepsInSync(t, w, 3)); !w.M.Job().Idle() || w.M.Job().LeftRunning != 1 || len(w.Configs) > 0 {
		t.Errorf("%+v, with the throttles %v", w.M.Job(), w.Configs)
	}
	expectSpare(t, w, 3, 2, 4, 1)
}

func TestSpareLeavesWithoutAJob(t *testing.T) {
	w := copiedBesideADeadBroker(t)
	w.Cancel()
	expectSpare(t, w, 3, 2, 4, 1)
	w.StartBroker(2)
	w.Wait(plannertest.Minute, keepsInSync(t, w, 3))
	w.ExpectReplicas(plannertest.Orders0, 3, 2, 4)
}

// The proposal of the repair may be from before or after the end of the copy, and the racks may need another receiver.
func TestRepairKeepsAllInSyncReplicas(t *testing.T) {
	for _, step := range [][2][]int32{{{3, 2, 4}, {3, 1, 4}}, {{3, 2, 4}, {3, 5, 4}}, {{3, 2, 1}, {3, 4, 1}}, {{3, 2, 1}, {3, 5, 1}}} {
		for _, failover := range []bool{false, true} {
			w := copiedBesideADeadBroker(t)
			logs := map[int32]*job.Log{1: w.Brokers[1].Logs[plannertest.Orders0], 4: w.Brokers[4].Logs[plannertest.Orders0]}
			w.Replace(stepFrom(w, step[0], step[1]...))
			w.ReadSteps()
			if w.Wait(3*plannertest.Second, keepsInSync(t, w, 3)); failover {
				w.Claim()
			}
			w.ExpectDone(w.Finish(nil, keepsInSync(t, w, 3)), 1, 0)
			w.ExpectReplicas(plannertest.Orders0, step[1]...)
			for b, log := range logs {
				if now := w.Brokers[b].Logs[plannertest.Orders0]; (now == log) != slices.Contains(step[1], b) {
					t.Errorf("%v: broker %d has the log %v, and had %v", step, b, now, log)
				}
			}
		}
	}
}

func TestCancellationDropsAnUnfinishedCopyBesideASpare(t *testing.T) {
	w := copiedBesideADeadBroker(t)
	w.Cancel()
	w.Brokers[5].Frozen = true
	w.Start(stepFrom(w, []int32{3, 2, 4}, 3, 5, 4))
	w.Until("the copy starts", func() bool { return len(w.Assignment(plannertest.Orders0).Adding) > 0 })
	w.Claim()
	w.Cancel()
	if expectSpare(t, w, 3, 2, 4, 1); len(w.Brokers[5].Logs) > 0 {
		t.Errorf("broker 5 keeps %v", w.Brokers[5].Logs)
	}
}

// The racks let only broker 4 replace broker 2, which dies during the first change.
func TestSpareDoesNotHoldUpTheRestOfItsStep(t *testing.T) {
	w := plannertest.NewJobWorld(t, 5)
	w.Topic("orders", 1, 30*plannertest.MB, 1, 3, 2)
	w.Start(w.Moves("orders", 1, 5, 4), func(h *job.Head) { h.Racks = map[int32]string{1: "a", 2: "b", 3: "c", 4: "b", 5: "c"} })
	w.UntilCopying(1)
	w.StopBroker(2)
	w.UntilInSync(plannertest.Orders0, 5)
	if w.ExpectDone(w.Finish(nil, keepsInSync(t, w, 3)), 1, 0); w.Now > plannertest.Minute {
		t.Errorf("the step took %d ms", w.Now)
	}
}

// crash restarts a broker, and lets it run for half a minute.
func crash(w *plannertest.JobWorld, broker int32, check func()) {
	w.StopBroker(broker)
	w.Wait(5*plannertest.Second, check)
	w.StartBroker(broker)
	w.Wait(30*plannertest.Second, check)
}

// keepsLog returns a check that a broker has not deleted its log of orders-0.
func keepsLog(t *testing.T, w *plannertest.JobWorld, broker int32) func() {
	log := w.Brokers[broker].Logs[plannertest.Orders0]
	return func() {
		if w.Brokers[broker].Logs[plannertest.Orders0] != log {
			t.Fatalf("at %d ms, broker %d has deleted its log of %+v", w.Now, broker, *w.Assignment(plannertest.Orders0))
		}
	}
}

func TestOldReplicaStaysUntilAReturnedBrokerHasRunForAMinute(t *testing.T) {
	for _, crashing := range []int32{2, 4} {
		w := copiedBesideADeadBroker(t)
		kept := keepsLog(t, w, 1)
		w.StartBroker(2)
		for range 3 {
			crash(w, crashing, kept)
		}
		w.UntilWait(job.WaitPartition, "has only just returned")
		w.Claim()
		w.Wait(25*plannertest.Second, kept)
		w.Wait(15 * plannertest.Second)
		w.ExpectReplicas(plannertest.Orders0, 3, 2, 4)
	}
}

func TestRepairOfACrashingBrokerUsesTheOldReplica(t *testing.T) {
	w := copiedBesideADeadBroker(t)
	kept := keepsLog(t, w, 1)
	w.StartBroker(2)
	crash(w, 2, kept)
	w.Replace(stepFrom(w, []int32{3, 2, 4}, 3, 1, 4))
	w.ReadSteps()
	w.Wait(10*plannertest.Second, kept)
	crash(w, 2, kept)
	w.ExpectDone(w.Finish(nil, kept), 1, 0)
	w.ExpectReplicas(plannertest.Orders0, 3, 1, 4)
}

func TestCancellationDoesNotWaitForAReturnedBroker(t *testing.T) {
	w := copiedBesideADeadBroker(t)
	w.StartBroker(2)
	w.Wait(10 * plannertest.Second)
	w.UntilWait(job.WaitPartition, "has only just returned")
	start := w.Now
	if w.Cancel(); w.Now-start > 10*plannertest.Second {
		t.Errorf("the cancellation took %d ms", w.Now-start)
	}
	w.ExpectReplicas(plannertest.Orders0, 3, 2, 4)
}

// A spare of a change that lowers the factor looks like a replica that the change has yet to remove. That removal is taken back.
func TestEarlyEndKeepsTheOldFactorInPlaceOfASpare(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		w := plannertest.NewJobWorld(t, 5)
		w.Topic("orders", 1, 30*plannertest.MB, 1, 2, 3)
		w.Topic("other", 1, 30*plannertest.MB, 1, 3)
		w.Start(w.Moves("orders", 4, 2))
		w.UntilCopying(1)
		w.StopBroker(2)
		w.StopBroker(3)
		w.UntilWait(job.WaitPartition, "keeps its old replica")
		if replaced {
			w.Replace(w.Moves("other", 1, 5))
			w.ReadSteps()
			w.ExpectDone(w.Finish(nil, keepsInSync(t, w, 2)), 1, 0)
		} else {
			w.Cancel()
		}
		if a := w.Assignment(plannertest.Orders0); a.Reassigning() || !slices.Equal(a.Replicas, []int32{4, 2, 1}) {
			t.Errorf("replaced %v: got %+v, want 4, 2, 1", replaced, *a)
		}
	}
}
