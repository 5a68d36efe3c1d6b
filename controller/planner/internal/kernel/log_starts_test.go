package kernel_test

import (
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/waits"
	"baton/testbed/planner/plannertest"
)

func TestDrainedPartitionKeepsItsTurnWhileAStartIsRead(t *testing.T) {
	w := unreadWorld(t, 1)
	w.Call(api.ChangeDrained{Drain: []api.DrainedBroker{{ID: 1, PerSecond: 1}}})
	w.UntilAwaited(2)
	w.ReadGap(2, 0)
	w.ExpectLedBy(2)
}

// A hand-back waits ten seconds for the job.
func TestUnreadStartLeavesNoStepToKafkasController(t *testing.T) {
	for name, after := range map[string][]int32{"the target is in sync": {3}, "one copy is complete": {3, 4}} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 4)
			w.Settings = func(s *api.Settings) { s.ReadLogStarts = true }
			w.Topic("orders", 1, 20_000*plannertest.MB, 1)
			w.Start(w.Moves("orders", after...))
			w.Until("the copies start", func() bool { return w.Assignment(plannertest.ID("orders", 0)).Reassigning() })
			w.Claim()
			w.SetISR(plannertest.ID("orders", 0), 1, 3)
			w.Change(func(h *job.Head) { h.State, h.TakeBack = job.Paused, true })
			w.Wait(8 * plannertest.Second)
			if p := w.M.Job(); !p.Idle() {
				t.Errorf("%d steps run, and %d throttles remain", p.Running, p.Throttles)
			}
		})
	}
}

func TestRecordedGapsEndIfNoLogIsCompared(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2)
	w.Wait(plannertest.Second)
	if w.Claim(); len(w.Gaps()) > 0 {
		t.Errorf("nothing would end these gaps: %v", w.Gaps())
	}
}

func TestOverdueStartReleasesNoOtherPartition(t *testing.T) {
	w := unreadWorld(t, 2)
	w.Elect(api.Preferred)
	w.Wait(waits.LogStartMS - plannertest.Second/2)
	w.Drain(1)
	w.Until("the first wait ends", func() bool { return w.States[plannertest.ID("orders", 0)].State.Leader == 2 })
	if got := w.M.View().AwaitedStarts(); len(got) != 1 {
		t.Fatalf("the second partition does not wait: %v", got)
	}
	w.Wait(2 * plannertest.Second)
	if got := w.States[plannertest.ID("orders", 1)].State; got.Leader != 2 {
		t.Errorf("the second partition still waits: %v", got)
	}
}

func TestOverdueStartShortensNoWaitWithAnotherLeader(t *testing.T) {
	w := unreadWorld(t, 1)
	w.Topic("other", 1, plannertest.MB, 2, 3)
	other := plannertest.ID("other", 0)
	w.States[other].State.Leader = 3
	w.Claim()
	w.Drain(1)
	w.Until("the first wait ends", func() bool { return w.States[plannertest.Orders0].State.Leader == 2 })
	w.Drain(3)
	w.Wait(waits.LogStartMS - plannertest.Second)
	if got := w.States[other].State; got.Leader != 3 {
		t.Errorf("the other partition has not waited: %v", got)
	}
	w.Until("its wait ends", func() bool { return w.States[other].State.Leader == 2 })
}

func TestSilenceRestartsTheWaitForAStart(t *testing.T) {
	for name, c := range map[string]struct {
		then   func(*plannertest.JobWorld)
		leader int32
	}{
		"the leader hangs": {func(w *plannertest.JobWorld) {
			w.Silent(1, plannertest.Minute)
			w.Wait(waits.LogStartMS - plannertest.Second)
		}, 1},
		"the replica hangs":    {func(w *plannertest.JobWorld) { w.Silent(2, plannertest.Minute) }, 1},
		"another broker hangs": {func(w *plannertest.JobWorld) { w.Silent(3, waits.LogStartMS+plannertest.Second) }, 2},
		"it answers again": {func(w *plannertest.JobWorld) {
			w.Silent(1, plannertest.Minute)
			w.ReadGap(2, 0)
			w.Wait(3 * plannertest.Second)
		}, 2},
		"it refuses then": {func(w *plannertest.JobWorld) {
			w.Silent(1, plannertest.Minute)
			w.Wait(waits.LogStartMS + 3*plannertest.Second)
		}, 2},
		"it never answers": {func(w *plannertest.JobWorld) { w.Silent(1, waits.SilentLogStartMS+3*plannertest.Second) }, 2},
		"the leader is stalled": {func(w *plannertest.JobWorld) {
			w.Wait(waits.LogStartMS+plannertest.Second, func() { w.Step(w.StallOf(1)); w.Step(api.GapsRead{Silent: []int32{1}}) })
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			w := unreadWorld(t, 1)
			w.Drain(1)
			w.UntilAwaited(2)
			c.then(w)
			w.ExpectLedBy(c.leader)
		})
	}
}

func TestSilenceDelaysNoHandBack(t *testing.T) {
	w := unreadWorld(t, 1)
	byChoice["step"](w)
	w.UntilAwaited(2)
	w.Change(func(h *job.Head) { h.State, h.TakeBack = job.Paused, true })
	if w.Silent(1, 8*plannertest.Second); w.Assignment(plannertest.ID("orders", 0)).Reassigning() {
		t.Error("the step still runs")
	}
}

// unreadWorld has orders on the brokers 2 and 1. Broker 1 leads, and Baton has not read where the logs start.
func unreadWorld(t *testing.T, partitions int) *plannertest.JobWorld {
	w := plannertest.NewJobWorld(t, 3)
	w.Settings = func(s *api.Settings) { s.ReadLogStarts = true }
	w.Topic("orders", partitions, plannertest.MB, 2, 1)
	for _, s := range w.States {
		s.State.Leader = 1
	}
	w.Claim()
	return w
}

// byChoice are the ways in which Baton moves the leadership of unreadWorld to broker 2.
var byChoice = map[string]func(*plannertest.JobWorld){
	"auto leader rebalance": func(w *plannertest.JobWorld) { w.Rebalances = true; w.Claim() },
	"preferred election":    func(w *plannertest.JobWorld) { w.Elect(api.Preferred) },
	"drain":                 func(w *plannertest.JobWorld) { w.Drain(1) },
	"stalled leader":        func(w *plannertest.JobWorld) { w.Drain(1); w.Step(w.StallOf(1)) },
	"step":                  func(w *plannertest.JobWorld) { w.Start(w.Moves("orders", 2)) },
	"step, and a failover":  func(w *plannertest.JobWorld) { w.Start(w.Moves("orders", 2)); w.UntilAwaited(2); w.Claim() },
	"restart, and a drain": func(w *plannertest.JobWorld) {
		w.ReadGap(2, 0)
		w.StopBroker(2)
		w.StartBroker(2)
		w.UntilInSync(plannertest.ID("orders", 0), 2)
		w.Drain(1)
	},
}

func TestLeaderMovesByChoiceOnlyToAReplicaThatWasRead(t *testing.T) {
	for name, begin := range byChoice {
		for answer, c := range map[string]struct {
			then   func(*plannertest.JobWorld)
			leader int32
		}{
			"complete": {func(w *plannertest.JobWorld) { w.ReadGap(2, 0); w.Wait(plannertest.Second) }, 2},
			"a gap": {func(w *plannertest.JobWorld) {
				w.ReadGap(2, 30)
				w.Wait(plannertest.Minute)
				w.ExpectReplicas(plannertest.ID("orders", 0), 2, 1)
			}, 1},
			"no answer":        {func(w *plannertest.JobWorld) { w.Wait(waits.LogStartMS) }, 2},
			"the leader fails": {func(w *plannertest.JobWorld) { w.StopBroker(1) }, 2},
		} {
			t.Run(name+"/"+answer, func(t *testing.T) {
				w := unreadWorld(t, 1)
				begin(w)
				w.UntilAwaited(2)
				w.Wait(plannertest.Second)
				w.ExpectLedBy(1)
				c.then(w)
				w.ExpectLedBy(c.leader)
			})
		}
	}
}

func TestStartOfAnEarlierRegistrationEndsNoWait(t *testing.T) {
	w := unreadWorld(t, 1)
	earlier := w.Brokers[2].Epoch
	byChoice["restart, and a drain"](w)
	w.Step(api.GapsRead{Replicas: []api.GapRead{{ID: plannertest.ID("orders", 0), Created: w.Topics["orders"].Created, Broker: 2,
		BrokerEpoch: earlier}}})
	w.Wait(plannertest.Second)
	w.ExpectLedBy(1)
}

func TestBrokerGetsTheWholeWaitOnlyOnce(t *testing.T) {
	w := unreadWorld(t, 2)
	w.Elect(api.Preferred)
	w.Wait(waits.LogStartMS + plannertest.Second)
	w.Drain(1)
	w.Wait(waits.NextLogStartMS + plannertest.Second)
	if got := w.States[plannertest.ID("orders", 1)].State; got.Leader != 2 {
		t.Errorf("the second partition waits, too: %v", got)
	}
}

// One of two copies of an earlier release has become the leader while the old replicas restarted without their oldest records.
func TestCancelledStepKeepsALeaderWhoseSuccessorIsUnread(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Settings = func(s *api.Settings) { s.ReadLogStarts = true }
	w.Topic("orders", 1, 20_000*plannertest.MB, 2, 4)
	w.StartAsOneReassignment(w.Moves("orders", 1, 3))
	w.SetISR(plannertest.ID("orders", 0), 2, 4, 1)
	for _, old := range []int32{2, 4} {
		w.StopBroker(old)
		w.StartBroker(old)
		w.UntilInSync(plannertest.ID("orders", 0), old)
	}
	w.SetState(job.Cancelling)
	w.UntilAwaited(2)
	w.ReadGap(2, 30)
	w.ReadGap(4, 30)
	w.Wait(plannertest.Minute)
	w.ExpectLedBy(1)
}

func TestNextBatonKnowsTheGaps(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2, 3)
	w.Settings = func(s *api.Settings) { s.ReadLogStarts = true }
	w.Wait(plannertest.Second)
	w.Claim()
	w.StopBroker(1)
	w.ExpectLedBy(3)
	w.ReadGap(2, 0)
	w.Wait(plannertest.Second)
	if w.Claim(); len(w.Gaps()) > 0 {
		t.Errorf("a gap that has ended is known again: %v", w.Gaps())
	}
}

func TestGapsOfAnotherControllersTimeAreReadAgain(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2)
	w.Settings = func(s *api.Settings) { s.ReadLogStarts = true }
	w.Wait(plannertest.Second)
	w.Fence.Epoch++
	if w.Claim(); !w.Gaps().Of(2).Possible {
		t.Errorf("the replica cannot have been refilled, but retention may have passed its gap: %v", w.Gaps())
	}
	w.StopBroker(2)
	w.StartBroker(2)
	w.Wait(plannertest.Second)
	w.Fence.Epoch++
	if w.Claim(); len(w.Gaps()) > 0 {
		t.Errorf("the replica may have been refilled: %v", w.Gaps())
	}
}

func TestRemovalOfTheLastCompleteReplicaWaitsForTheSteps(t *testing.T) {
	w := unreadWorld(t, 1)
	byChoice["step"](w)
	w.UntilAwaited(2)
	w.ClaimBeforeTheJobIsRead()
	w.ReadGap(2, 30)
	w.Wait(plannertest.Second)
	w.ExpectLedBy(1)
}
