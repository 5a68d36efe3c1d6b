package jobs_test

import (
	"fmt"
	"slices"
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/testbed/planner/plannertest"
)

// targetsOf returns a check that notes each target of orders-0, and demands that it has one copy at a time.
func targetsOf(t *testing.T, w *plannertest.JobWorld, targets *[]string) func() {
	return func() {
		a := w.Assignment(plannertest.Orders0)
		if len(a.Adding) > 1 {
			t.Fatalf("two replicas are being added: %+v", *a)
		}
		if target := fmt.Sprint(a.TargetReplicas()); a.Reassigning() && !slices.Contains(*targets, target) {
			*targets = append(*targets, target)
		}
	}
}

func TestStepChangesOneReplicaAtATime(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*plannertest.JobWorld)
		racks  map[int32]string
		want   string
	}{
		"the leader goes last":        {func(*plannertest.JobWorld) {}, nil, "[[4 1 3] [4 5 1] [4 5 6]]"},
		"the lost replica goes first": {func(w *plannertest.JobWorld) { w.StopBroker(3) }, nil, "[[4 1 2] [4 5 1] [4 5 6]]"},
		"racks stay even": {func(w *plannertest.JobWorld) { w.StopBroker(3) },
			map[int32]string{1: "a", 2: "b", 3: "c", 4: "a", 5: "b", 6: "c"}, "[[6 1 2] [5 6 1] [4 5 6]]"},
	} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 6)
			w.Topic("orders", 1, 50*plannertest.MB, 1, 2, 3)
			w.Claim()
			c.before(w)
			w.Start(w.Moves("orders", 4, 5, 6), func(h *job.Head) { h.Racks, h.Offline = c.racks, []int32{3} })
			var targets []string
			copied := int64(0)
			w.ExpectDone(w.Finish(nil, targetsOf(t, w, &targets), func() {
				if w.Now%(7*plannertest.Second) == 0 {
					w.Claim()
					w.Tick()
				}
				if p := w.M.Job(); p.CopiedBytes < copied/(50*plannertest.MB)*50*plannertest.MB-50*plannertest.MB || p.CopiedBytes > p.Bytes {
					t.Fatalf("%d bytes were copied before: %+v", copied, p)
				}
				copied = w.M.Job().CopiedBytes
			}), 1, 0)
			if got := fmt.Sprint(targets); got != c.want {
				t.Errorf("the targets were %s, want %s", got, c.want)
			}
		})
	}
}

func TestSecondCopyDoesNotWaitForTheFirstReceiver(t *testing.T) {
	for name, block := range map[string]func(*plannertest.JobWorld) []job.Step{
		"it has no room": func(w *plannertest.JobWorld) []job.Step { w.SetDisks(3, plannertest.MB); return nil },
		"it is drained":  func(w *plannertest.JobWorld) []job.Step { w.Drain(3); return nil },
		"it is busy": func(w *plannertest.JobWorld) []job.Step {
			w.Topic("large", 4, 10_000*plannertest.MB, 5)
			return w.Moves("large", 3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 5)
			w.Topic("orders", 1, 50*plannertest.MB, 1, 2)
			w.Claim()
			w.Start(append(block(w), w.Moves("orders", 3, 4)...))
			w.Wait(plannertest.Minute)
			w.ExpectReplicas(plannertest.Orders0, 4, 1)
		})
	}
}

func TestRepairTurnsToItsOtherReceiver(t *testing.T) {
	w := repairWorld(t, 1, []int32{2, 3}, 1, 4, 5)
	w.Brokers[4].Frozen = true
	w.Wait(2 * plannertest.Minute)
	w.ExpectReplicas(plannertest.Orders0, 1, 5, 3)
	w.ExpectHalt(job.WaitReceiver, "broker 4 has stopped copying it")
	w.Brokers[4].Frozen = false
	w.ExpectDone(w.Finish(nil), 1, 0)
}

func TestStepOfAnEarlierReleaseIsFinished(t *testing.T) {
	w := plannertest.NewJobWorld(t, 5)
	w.Topic("orders", 1, 500*plannertest.MB, 1, 2, 3)
	w.StartAsOneReassignment(w.Moves("orders", 1, 4, 5))
	logs := []*job.Log{w.Brokers[4].Logs[plannertest.Orders0], w.Brokers[5].Logs[plannertest.Orders0]}
	w.ExpectDone(w.Finish(nil), 1, 0)
	if logs[0] != w.Brokers[4].Logs[plannertest.Orders0] || logs[1] != w.Brokers[5].Logs[plannertest.Orders0] {
		t.Error("a copy has begun again")
	}
}

func TestSurplusOfAnEarlierReleaseIsRemoved(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 1, 50*plannertest.MB, 4, 2, 1)
	steps := w.Moves("orders", 4, 2)
	steps[0].Before = []int32{1, 2}
	w.Start(steps)
	w.ExpectDone(w.Finish(nil), 1, 0)
}

// Both old replicas have lost their power, and are still registered and in sync.
func TestCancelKeepsTheOnlyReplicaThatAnswers(t *testing.T) {
	for _, end := range []func(*job.Head){
		func(h *job.Head) { h.Cancel(job.Change{}) },
		func(h *job.Head) { h.HandBack(job.Change{}) },
	} {
		w := oneCopy(t, 50*plannertest.MB, 1, 3)
		w.UntilInSync(plannertest.Orders0, 3)
		w.Brokers[1].Hangs, w.Brokers[2].Hangs = true, true
		w.Change(end)
		w.Wait(9 * plannertest.Second)
		expectSpare(t, w, 1, 3, 2)
		w.StopBroker(1)
		w.StopBroker(2)
		w.ExpectLedBy(3)
	}
}

func TestHandBackDropsACompleteCopyThatIsSilent(t *testing.T) {
	w := oneCopy(t, 50*plannertest.MB, 1, 3)
	w.UntilInSync(plannertest.Orders0, 3)
	w.Brokers[3].Hangs = true
	w.Change(func(h *job.Head) { h.HandBack(job.Change{}) })
	w.Wait(9 * plannertest.Second)
	w.ExpectReplicas(plannertest.Orders0, 1, 2)
}

// After a failover, the start of the log on the silent broker cannot be read. It does not matter for the way back.
func TestCancelDoesNotWaitForTheLogOfASilentSuccessor(t *testing.T) {
	w := oneCopy(t, 50*plannertest.MB, 3, 2)
	w.Settings = func(s *api.Settings) { s.ReadLogStarts = true }
	w.UntilInSync(plannertest.Orders0, 3)
	w.Brokers[3].Hangs = true
	w.Claim()
	w.SetState(job.Cancelling)
	w.Silent(3, 9*plannertest.Second)
	w.ExpectReplicas(plannertest.Orders0, 1, 2)
}

func TestHandBackLeavesNoRateIfTheRemovedBrokerHangs(t *testing.T) {
	w := oneCopy(t, 50*plannertest.MB, 1, 3)
	w.UntilInSync(plannertest.Orders0, 3)
	w.Brokers[2].Hangs = true
	w.Change(func(h *job.Head) { h.HandBack(job.Change{}) })
	if w.Wait(9 * plannertest.Second); len(w.Configs) > 0 || w.M.Job().Throttles > 0 {
		t.Errorf("the throttles %v are left: %+v", w.Configs, w.M.Job())
	}
}

func TestCopyThatJoinsDuringTheQuestionLosesItsThrottleFirst(t *testing.T) {
	w := repairWorld(t, 1, []int32{3}, 1, 2, 4)
	w.Brokers[2].Hangs = true
	w.SetState(job.Cancelling)
	w.Wait(4750)
	w.SetISR(plannertest.Orders0, 1, 2, 4)
	joined := w.Now
	w.Until("the change ends", func() bool { return len(w.Copying()) == 0 })
	if w.ExpectReplicas(plannertest.Orders0, 1, 2, 4); w.Now-joined < 2*plannertest.Second {
		t.Errorf("the copy has joined at %d, and the change has ended at %d", joined, w.Now)
	}
}

func TestCancelEndsAlthoughNoReplicaAnswers(t *testing.T) {
	w := oneCopy(t, 5000*plannertest.MB, 1, 3)
	for _, b := range w.Brokers {
		b.Hangs = true
	}
	w.SetState(job.Cancelling)
	if w.ExpectDone(w.Finish(nil), 0, 0); w.Now > 75*plannertest.Second || len(w.Assignment(plannertest.Orders0).Replicas) != 3 {
		t.Errorf("after %d ms: %+v", w.Now, *w.Assignment(plannertest.Orders0))
	}
	for _, b := range w.Brokers {
		b.Hangs = false
	}
	w.Claim()
	expectTakenBack(w, 1, 2)
}

func TestRepairDoesNotWaitForAMoveBetweenDisks(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 50*plannertest.MB, 1, 2)
	w.Brokers[1].Logs[plannertest.Orders0].Future = true
	w.Start(w.Moves("orders", 1, 3))
	w.UntilWait(job.WaitPartition, "is moving its replica to another log directory")
	w.StopBroker(2)
	w.ExpectDone(w.Finish(nil), 1, 0)
}

func TestCancellationWithKafkasToolIsNoticedInAnyOrder(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 1, 500*plannertest.MB, 1, 2, 3)
	w.Claim()
	w.StopBroker(2)
	w.Start(w.Moves("orders", 1, 4, 3), func(h *job.Head) { h.Offline, h.Failures = []int32{2}, []job.Failure{{Broker: 2}} })
	w.UntilCopying(1)
	w.Call(api.AlterReassignments{Items: []api.Reassignment{{ID: plannertest.Orders0}}})
	if w.Finish(nil); len(w.M.Job().Declined) != 1 {
		t.Errorf("the repair would begin again: %+v", w.M.Job().Head)
	}
}

func TestRepairKeepsACopyWhoseBrokerIsSlow(t *testing.T) {
	w := repairWorld(t, 1, []int32{2, 3}, 1, 2, 4)
	w.UntilInSync(plannertest.Orders0, 4)
	w.Brokers[4].Hangs = true
	w.Wait(plannertest.Minute)
	w.Cancel()
	w.ExpectReplicas(plannertest.Orders0, 1, 2, 4)
}

func TestPausedRepairKeepsItsCopyThroughARestart(t *testing.T) {
	w := repairWorld(t, 1, []int32{2, 3}, 1, 4, 5)
	begun := w.Brokers[4].Logs[plannertest.Orders0]
	w.SetState(job.Paused)
	w.StopBroker(4)
	w.Wait(3 * plannertest.Minute)
	w.StartBroker(4)
	w.SetState(job.Running)
	if w.ExpectDone(w.Finish(nil), 1, 0); w.Brokers[4].Logs[plannertest.Orders0] != begun {
		t.Error("the copy has begun again")
	}
}

func TestChangeThatCannotEndIsReported(t *testing.T) {
	w := oneCopy(t, 500*plannertest.MB, 1, 3)
	for _, b := range w.Brokers {
		b.Hangs, b.Frozen = true, true
	}
	w.Wait(20 * plannertest.Minute)
	w.ExpectHalt(job.WaitStuck, "has not advanced for")
}
