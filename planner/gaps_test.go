package planner_test

import (
	"testing"

	"baton/internal/job"
	"baton/partition"
	"baton/planner"
)

// gapWorld has orders-0 on some replicas, of which the one on broker 2 lacks its oldest records.
func gapWorld(t *testing.T, replicas ...int32) *jobWorld {
	w := newJobWorld(t, 4)
	w.topic("orders", 1, 100*mb, replicas...)
	w.claim()
	w.readGap(2, 30)
	return w
}

func (w *jobWorld) gaps() partition.Gaps { return w.m.View().Image.Partition(tp("orders", 0)).Gaps() }

func (w *jobWorld) readGap(broker int32, start int64) {
	w.step(planner.GapsRead{Replicas: []planner.GapRead{{ID: tp("orders", 0), Created: w.topics["orders"].Created, Broker: broker,
		Was: w.gaps().Of(broker), Is: partition.Gap{Broker: broker, Epoch: w.brokers[broker].epoch, To: start}}}})
}

func (w *jobWorld) expectLedBy(broker int32) {
	w.t.Helper()
	if got := w.states[tp("orders", 0)].State; got.Leader != broker {
		w.t.Fatalf("the state is %v, want leader %d", got, broker)
	}
}

func TestReplicaWithAGapLeadsLast(t *testing.T) {
	w := gapWorld(t, 1, 2, 3)
	w.stopBroker(1)
	w.expectLedBy(3)
	w.stopBroker(3)
	w.expectLedBy(2)
	w.expectNote("records are lost: replica 2 has become the leader without its oldest records, from offset 0 to 29")
}

func TestGapFromBeforeARestartIsNoLossYet(t *testing.T) {
	w := gapWorld(t, 1, 2)
	w.stopBroker(2)
	w.startBroker(2)
	w.untilInSync(tp("orders", 0), 2)
	w.stopBroker(1)
	if w.expectLedBy(2); !w.gaps().Has(2) {
		t.Fatal("the gap has become a loss, although the replica may have been refilled")
	}
	w.readGap(2, 30)
	w.expectNote("records are lost")
}

func TestDrainMovesNoLeaderToAGap(t *testing.T) {
	w := gapWorld(t, 1, 2, 3)
	w.readGap(3, 30)
	w.call(planner.ChangeDrained{Drain: []planner.DrainedBroker{{ID: 1, PerSecond: 100}}})
	w.wait(5 * second)
	if w.expectLedBy(1); w.m.Drained()[0].Movable != 0 {
		t.Errorf("the drain does not end: %+v", w.m.Drained())
	}
	w.readGap(3, 0)
	w.wait(5 * second)
	w.expectLedBy(3)
}

func TestJobMovesNoLeaderToAGap(t *testing.T) {
	w := gapWorld(t, 1, 2)
	w.start(w.moves("orders", 2, 4))
	w.expectDone(w.finish(nil), 1, 0)
	w.expectLedBy(4)
}

func TestJobKeepsTheLastCompleteReplica(t *testing.T) {
	w := gapWorld(t, 1, 2)
	w.start(w.moves("orders", 2))
	w.untilWait(job.WaitPartition, "lacks the oldest records")
	w.expectReplicas(tp("orders", 0), 1, 2)
	w.readGap(2, 0)
	w.expectDone(w.finish(nil), 1, 0)
}

func TestJobTakesBackACopyWithAGap(t *testing.T) {
	w := gapWorld(t, 1, 2)
	w.start(w.moves("orders", 2, 4))
	w.untilCopying(1)
	w.readGap(4, 30)
	w.setISR(tp("orders", 0), 1, 2, 4)
	w.wait(20 * second)
	w.expectReplicas(tp("orders", 0), 1, 2)
	w.expectLedBy(1)
}

// A partition with a gap is decided again when the job has been read. That is no reason to count the wait of its end from the claim.
func TestStepWithAGapWaitsForItsThrottleLongAfterAClaim(t *testing.T) {
	w := newJobWorld(t, 4)
	w.settings = func(s *planner.Settings) { s.ReadLogStarts = true }
	w.topic("orders", 1, 300*mb, 1, 2, 3)
	w.start(w.moves("orders", 1, 2, 4))
	w.untilCopying(1)
	w.readGap(2, 30)
	w.wait(second)
	w.claim()
	w.finish(nil)
	if epochs, removed := w.epochsAt[orders0], w.changedAt["orders 0:4"]; epochs[len(epochs)-1]-removed < 2*second {
		t.Errorf("the entry was removed at %d, and the leader epochs began at %v", removed, epochs)
	}
}
