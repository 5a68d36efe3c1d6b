package planner_test

import (
	"slices"
	"testing"

	"baton/internal/job"
	"baton/internal/waits"
	"baton/planner"
)

// unreadWorld has orders on the brokers 2 and 1. Broker 1 leads, and Baton has not read where the logs start.
func unreadWorld(t *testing.T, partitions int) *jobWorld {
	w := newJobWorld(t, 3)
	w.settings = func(s *planner.Settings) { s.ReadLogStarts = true }
	w.topic("orders", partitions, mb, 2, 1)
	for _, s := range w.states {
		s.State.Leader = 1
	}
	w.claim()
	return w
}

func (w *jobWorld) drain(broker int32) {
	w.call(planner.ChangeDrained{Drain: []planner.DrainedBroker{{ID: broker, PerSecond: 100}}})
}

func (w *jobWorld) untilAwaited(broker int32) {
	w.until("an election waits", func() bool {
		return slices.Contains(w.m.View().AwaitedStarts(), planner.AwaitedStart{ID: tp("orders", 0), Broker: broker})
	})
}

// byChoice are the ways in which Baton moves the leadership of unreadWorld to broker 2.
var byChoice = map[string]func(*jobWorld){
	"auto leader rebalance": func(w *jobWorld) { w.rebalances = true; w.claim() },
	"preferred election":    func(w *jobWorld) { w.elect(planner.Preferred) },
	"drain":                 func(w *jobWorld) { w.drain(1) },
	"stalled leader":        func(w *jobWorld) { w.drain(1); w.step(w.stallOf(1)) },
	"step":                  func(w *jobWorld) { w.start(w.moves("orders", 2)) },
	"step, and a failover":  func(w *jobWorld) { w.start(w.moves("orders", 2)); w.untilAwaited(2); w.claim() },
	"restart, and a drain": func(w *jobWorld) {
		w.readGap(2, 0)
		w.stopBroker(2)
		w.startBroker(2)
		w.untilInSync(tp("orders", 0), 2)
		w.drain(1)
	},
}

func TestLeaderMovesByChoiceOnlyToAReplicaThatWasRead(t *testing.T) {
	for name, begin := range byChoice {
		for answer, c := range map[string]struct {
			then   func(*jobWorld)
			leader int32
		}{
			"complete":         {func(w *jobWorld) { w.readGap(2, 0); w.wait(second) }, 2},
			"a gap":            {func(w *jobWorld) { w.readGap(2, 30); w.wait(minute); w.expectReplicas(tp("orders", 0), 2, 1) }, 1},
			"no answer":        {func(w *jobWorld) { w.wait(waits.LogStartMS) }, 2},
			"the leader fails": {func(w *jobWorld) { w.stopBroker(1) }, 2},
		} {
			t.Run(name+"/"+answer, func(t *testing.T) {
				w := unreadWorld(t, 1)
				begin(w)
				w.untilAwaited(2)
				w.wait(second)
				w.expectLedBy(1)
				c.then(w)
				w.expectLedBy(c.leader)
			})
		}
	}
}

func TestStartOfAnEarlierRegistrationEndsNoWait(t *testing.T) {
	w := unreadWorld(t, 1)
	earlier := w.brokers[2].epoch
	byChoice["restart, and a drain"](w)
	w.step(planner.GapsRead{Replicas: []planner.GapRead{{ID: tp("orders", 0), Created: w.topics["orders"].Created, Broker: 2,
		BrokerEpoch: earlier}}})
	w.wait(second)
	w.expectLedBy(1)
}

func TestBrokerGetsTheWholeWaitOnlyOnce(t *testing.T) {
	w := unreadWorld(t, 2)
	w.elect(planner.Preferred)
	w.wait(waits.LogStartMS + second)
	w.drain(1)
	w.wait(waits.NextLogStartMS + second)
	if got := w.states[tp("orders", 1)].State; got.Leader != 2 {
		t.Errorf("the second partition waits, too: %v", got)
	}
}

// One of two copies has become the leader while the old replicas restarted without their oldest records.
func TestCancelledStepKeepsALeaderWhoseSuccessorIsUnread(t *testing.T) {
	w := newJobWorld(t, 4)
	w.settings = func(s *planner.Settings) { s.ReadLogStarts = true }
	w.topic("orders", 1, 20_000*mb, 2, 4)
	w.start(w.moves("orders", 1, 3))
	w.until("the copies start", func() bool { return w.assignment(tp("orders", 0)).Reassigning() })
	w.setISR(tp("orders", 0), 2, 4, 1)
	for _, old := range []int32{2, 4} {
		w.stopBroker(old)
		w.startBroker(old)
		w.untilInSync(tp("orders", 0), old)
	}
	w.setState(job.Cancelling)
	w.untilAwaited(2)
	w.readGap(2, 30)
	w.readGap(4, 30)
	w.wait(minute)
	w.expectLedBy(1)
}

func TestNextBatonKnowsTheGaps(t *testing.T) {
	w := gapWorld(t, 1, 2, 3)
	w.settings = func(s *planner.Settings) { s.ReadLogStarts = true }
	w.wait(second)
	w.claim()
	w.stopBroker(1)
	w.expectLedBy(3)
	w.readGap(2, 0)
	w.wait(second)
	if w.claim(); len(w.gaps()) > 0 {
		t.Errorf("a gap that has ended is known again: %v", w.gaps())
	}
}

func TestGapsOfAnotherControllersTimeAreReadAgain(t *testing.T) {
	w := gapWorld(t, 1, 2)
	w.settings = func(s *planner.Settings) { s.ReadLogStarts = true }
	w.wait(second)
	w.fence.Epoch++
	if w.claim(); !w.gaps().Of(2).Possible {
		t.Errorf("the replica cannot have been refilled, but retention may have passed its gap: %v", w.gaps())
	}
	w.stopBroker(2)
	w.startBroker(2)
	w.wait(second)
	w.fence.Epoch++
	if w.claim(); len(w.gaps()) > 0 {
		t.Errorf("the replica may have been refilled: %v", w.gaps())
	}
}

func TestRemovalOfTheLastCompleteReplicaWaitsForTheSteps(t *testing.T) {
	w := unreadWorld(t, 1)
	byChoice["step"](w)
	w.untilAwaited(2)
	w.claimBeforeTheJobIsRead()
	w.readGap(2, 30)
	w.wait(second)
	w.expectLedBy(1)
}
