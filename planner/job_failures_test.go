package planner_test

import (
	"slices"
	"strings"
	"testing"

	"baton/internal/job"
	"baton/partition"
	"baton/planner"
)

// These tests have brokers and disks that fail during a job, and stay dead.

// repairWorld has five brokers, of which some are dead, and a job that moves all partitions of orders away from 1, 2, 3.
func repairWorld(t *testing.T, partitions int, dead []int32, after ...int32) *jobWorld {
	w := newJobWorld(t, 5)
	w.minISR = 2
	w.topic("orders", partitions, 100*mb, 1, 2, 3)
	w.claim()
	for _, b := range dead {
		w.stopBroker(b)
	}
	w.start(w.moves("orders", after...), func(h *job.Head) { h.Offline = dead })
	w.untilCopying(1)
	return w
}

func (w *jobWorld) untilInSync(id partition.ID, broker int32) {
	w.t.Helper()
	w.until("in sync", func() bool { return w.states[id].State.ISR.Has(broker) })
}

func (w *jobWorld) cancel() {
	w.t.Helper()
	begun := w.now
	w.setState(job.Cancelling)
	if w.finish(nil); w.now-begun > 10*second {
		w.t.Errorf("the cancellation took %d ms", w.now-begun)
	}
}

// expectHalt checks that the job names a wait, and promises no end.
func (w *jobWorld) expectHalt(kind job.WaitKind, text string) {
	w.t.Helper()
	if x := w.waitOf(kind); x == nil || !strings.Contains(x.Text, text) || w.m.Job().SecondsLeft != nil {
		w.t.Errorf("expected the wait %q and no time left: %+v", text, w.m.Job())
	}
}

func TestJobRepairsBesideASecondDeadBroker(t *testing.T) {
	for _, dead := range [][]int32{{3}, {2, 3}} {
		w := repairWorld(t, 8, dead, 1, 2, 4)
		w.stopBroker(2)
		if w.wait(5 * second); w.rate(4) != 10*mb || w.m.Job().SecondsLeft == nil || len(w.m.Job().Waits) > 0 {
			t.Errorf("the rate is %d: %+v", w.rate(4), w.m.Job())
		}
		if w.expectDone(w.finish(nil), 8, 0); w.now > 100*second {
			t.Errorf("the repair took %d ms", w.now)
		}
		if epochs, removed := w.epochsAt[orders0], w.changedAt["orders 0:4"]; epochs[len(epochs)-1]-removed < 2*second {
			t.Errorf("the entry was removed at %d, and the leader epochs began at %v", removed, epochs)
		}
	}
}

func TestJobRepairsWithOneOfTwoReceivers(t *testing.T) {
	w := repairWorld(t, 6, []int32{2, 3}, 1, 4, 5)
	w.stopBroker(5)
	w.wait(30 * second)
	w.claim()
	w.wait(minute)
	w.expectHalt(job.WaitReceiver, "broker 5")
	for id, s := range w.states {
		if !s.State.ISR.Has(4) {
			t.Errorf("%v has %+v", id, s.State)
		}
	}
	w.wait(15 * minute)
	for id := range w.states {
		w.expectReplicas(id, 1, 4, 3)
	}
	w.claim()
	w.startBroker(5)
	w.expectDone(w.finish(nil), 6, 0)
}

func TestJobCancelKeepsCompleteCopies(t *testing.T) {
	w := oneCopy(t, 20*mb, 1, 2, 3)
	w.stopBroker(2)
	w.untilInSync(orders0, 3)
	w.cancel()
	w.expectReplicas(orders0, 1, 2, 3)

	w = repairWorld(t, 1, []int32{2, 3}, 1, 4, 5)
	w.brokers[5].frozen = true
	w.untilInSync(orders0, 4)
	w.change(func(h *job.Head) { h.HandBack(job.Change{}) })
	if w.wait(5 * second); !w.m.Job().Idle() || len(w.brokers[5].logs) > 0 {
		t.Errorf("after a hand-back: %+v, with the logs %v", w.m.Job(), w.brokers[5].logs)
	}
	w.expectReplicas(orders0, 1, 4, 3)
}

func TestJobCancelEndsWhateverStaysDead(t *testing.T) {
	for dead := range 16 {
		w := repairWorld(t, 1, nil, 1, 2, 4)
		for b := range int32(4) {
			if dead>>b&1 == 1 {
				w.stopBroker(b + 1)
			}
		}
		if w.cancel(); dead&7 == 7 {
			w.expectReplicas(orders0, 1, 2, 4, 3)
		} else {
			w.expectReplicas(orders0, 1, 2, 3)
		}
	}
}

func TestJobCancelKeepsTheLastPartialCopy(t *testing.T) {
	w := oneCopy(t, 500*mb, 3, 4)
	w.stopBroker(1)
	w.stopBroker(2)
	if w.cancel(); len(w.assignment(orders0).Adding) != 2 || w.brokers[3].logs[orders0] == nil {
		t.Errorf("%+v, with the logs %v", *w.assignment(orders0), w.brokers[3].logs)
	}
}

func TestJobCancelLeavesAStepThatAnotherToolWantsToo(t *testing.T) {
	w := oneCopy(t, 500*mb, 1, 3)
	w.step(planner.WorkChanged{Reassigning: planner.LegacyReassignments{Exists: true, Zxid: w.next(),
		Items: []planner.Reassignment{{ID: orders0, Replicas: []int32{1, 3}}}}})
	w.stopBroker(3)
	w.cancel()
	w.expectDone(w.job.Result, 0, 1)
}

func TestJobEndReadsTheISROfOldLeaders(t *testing.T) {
	w := oneCopy(t, 5*mb, 1, 3, 4)
	w.oldLeaders = true
	w.stopBroker(4)
	w.claim()
	w.wait(5 * second)
	s := w.states[orders0] // the leader drops the complete copy, and has not notified the controller yet
	s.State.ISR, s.Zxid, w.brokers[3].frozen = []int32{1, 2}, w.next(), true
	s.State.PartitionEpoch++
	w.cancel()
	w.expectReplicas(orders0, 1, 2)
}

func TestJobKeepsAGoodReplicaWhileAnotherIsDead(t *testing.T) {
	for _, returns := range []bool{true, false} {
		w := newJobWorld(t, 4)
		w.topic("orders", 4, 20*mb, 1, 2)
		w.topic("other", 1, 20*mb, 1, 3)
		w.start(slices.Concat(w.moves("orders", 4, 2), w.moves("other", 4, 3)))
		w.untilCopying(4)
		w.stopBroker(2)
		w.wait(2 * minute)
		w.expectReplicas(orders0, 4, 2, 1)
		w.expectHalt(job.WaitBroker, "broker 2 is offline")
		if w.expectNote("`controller replication-factor orders 2` restores the factor"); returns {
			w.startBroker(2)
			w.expectDone(w.finish(nil), 5, 0)
		} else {
			w.call(planner.ForgetBroker{ID: 2})
			w.expectDone(w.finish(nil), 1, 4)
		}
	}
}

func TestJobOrdersRepairsAgainAfterAFailure(t *testing.T) {
	w := newJobWorld(t, 6)
	w.topic("balanced", 4, 5000*mb, 1, 5)
	w.topic("two", 4, 20*mb, 1, 5, 3)
	w.topic("__consumer_offsets", 4, 20*mb, 1, 5, 3)
	w.topic("one", 4, 20*mb, 1, 2, 3)
	w.start(slices.Concat(w.moves("balanced", 1, 6), w.moves("two", 1, 5, 4), w.moves("__consumer_offsets", 1, 5, 4),
		w.moves("one", 1, 2, 4)))
	w.untilCopying(4)
	w.stopBroker(3)
	w.stopBroker(2)
	var order []string
	w.wait(minute, func() {
		for _, id := range w.copying() {
			if !slices.Contains(order, id.Topic) {
				order = append(order, id.Topic)
			}
		}
	})
	if got := strings.Join(order, " "); got != "balanced one __consumer_offsets two" || w.m.Job().Done != 12 || w.rate(6) != mb {
		t.Errorf("the order is %s, and the other copies get %d: %+v", got, w.rate(6), w.m.Job())
	}
}

func TestJobPauseAlsoSlowsARepair(t *testing.T) {
	w := repairWorld(t, 1, []int32{3}, 1, 2, 4)
	w.setState(job.Paused)
	if w.wait(2 * second); w.rate(4) != mb {
		t.Errorf("the rate is %d", w.rate(4))
	}
}

func TestJobNoticesAFailedDisk(t *testing.T) {
	w := oneCopy(t, 500*mb, 1, 3)
	w.brokers[3].failed, w.brokers[3].frozen = true, true
	w.step(planner.LogDirFailed{Brokers: []int32{3}})
	w.wait(20 * second)
	w.expectReplicas(orders0, 1, 2)
	w.expectHalt(job.WaitReceiver, "broker 3 has a log of it in a failed log directory")
	w.brokers[3].failed, w.brokers[3].frozen = false, false
	w.startBroker(3)
	w.expectDone(w.finish(nil), 1, 0)
}

func TestJobReportsACopyThatFallsBehind(t *testing.T) {
	w := oneCopy(t, 5000*mb, 1, 3)
	w.wait(11*minute, func() {
		w.sizes[orders0] += 3 * mb
		w.brokers[1].logs[orders0].Size = w.sizes[orders0]
	})
	if w.expectHalt(job.WaitTraffic, "orders-0 falls behind its leader"); w.m.Job().Percent() > 60 {
		t.Errorf("%+v", w.m.Job())
	}
	if w.wait(2 * minute); len(w.m.Job().Waits) > 0 || *w.m.Job().SecondsLeft < 500 {
		t.Errorf("while it catches up: %+v", w.m.Job())
	}
}

func TestJobNoticesARaisedMinISR(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 6, 100*mb, 1, 2)
	w.start(w.moves("orders", 3))
	w.untilCopying(4)
	set := func(n int32) {
		w.minISR = n
		w.step(planner.TopicConfigRead{Topic: "orders", MinISR: &n})
	}
	set(2)
	w.wait(3 * minute)
	for id := range w.states {
		w.expectReplicas(id, 1, 2)
	}
	w.wait(2*minute, func() { w.expectHalt(job.WaitPartition, "fewer replicas than min.insync.replicas") })
	set(1)
	w.expectDone(w.finish(nil), 6, 0)
}

func TestJobNeverContinuesALeftoverLog(t *testing.T) {
	w := newJobWorld(t, 3)
	w.setDisks(3, 1000*mb, 1000*mb)
	w.topic("orders", 1, 200*mb, 1, 2)
	leftover := &job.Log{Dir: "/0", Size: 100 * mb}
	w.brokers[3].logs[orders0] = leftover
	w.start(w.moves("orders", 1, 3))
	if w.expectDone(w.finish(nil), 1, 0); w.brokers[3].logs[orders0] == leftover {
		t.Error("the new replica has the old log")
	}
}

// The last Baton has written the end of a step, and has died before it could have the copy deleted.
func TestJobDeletesTheCopyThatItsPredecessorDropped(t *testing.T) {
	w := oneCopy(t, 500*mb, 1, 3)
	*w.assignment(orders0) = partition.Assignment{Replicas: []int32{1, 2}}
	w.job.State = job.Cancelling
	w.claim()
	if w.finish(nil); len(w.brokers[3].logs) > 0 {
		t.Errorf("broker 3 keeps %v", w.brokers[3].logs)
	}
}

func TestJobRepairsABusyPartition(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 1, 50*mb, 1, 2)
	w.claim()
	w.stopBroker(2)
	w.traffic[orders0] = 6 * mb // more than half of the rate
	w.start(w.moves("orders", 1, 3), func(h *job.Head) { h.Offline = []int32{2} })
	w.expectDone(w.finish(nil), 1, 0)
}
