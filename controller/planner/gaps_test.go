package planner_test

import (
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/waits"
	"baton/testbed/planner/plannertest"
)

// A cancelled job may leave a reassignment, too, and nothing tells it from that of another tool.
func TestNoReassignmentMovesALeaderToAGap(t *testing.T) {
	for name, then := range map[string]func(*plannertest.JobWorld){
		"it is refilled":   func(w *plannertest.JobWorld) { w.ReadGap(2, 0) },
		"the leader fails": func(w *plannertest.JobWorld) { w.StopBroker(1) },
	} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.GapWorld(t, 1, 2)
			w.Call(api.AlterReassignments{Items: []api.Reassignment{{ID: plannertest.ID("orders", 0), Replicas: []int32{2}}},
				Timeout: plannertest.Minute})
			w.Wait(waits.StayingReplicasMS - plannertest.Second)
			w.ExpectLedBy(1)
			then(w)
			w.Wait(5 * plannertest.Second)
			w.ExpectLedBy(2)
			w.ExpectReplicas(plannertest.ID("orders", 0), 2)
		})
	}
}

func TestReassignmentToAGapEndsWithTheOldReplicas(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2, 3)
	w.Call(api.AlterReassignments{Items: []api.Reassignment{{ID: plannertest.Orders0, Replicas: []int32{2}}},
		Timeout: plannertest.Minute})
	w.Wait(waits.StayingReplicasMS + 5*plannertest.Second)
	w.ExpectLedBy(1)
	w.ExpectReplicas(plannertest.Orders0, 2, 1, 3)
}

func TestCancellationKeepsALeaderWithTheOnlyOldRecords(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2)
	reassign := func(replicas ...int32) {
		w.Call(api.AlterReassignments{Items: []api.Reassignment{{ID: plannertest.Orders0, Replicas: replicas}},
			Timeout: plannertest.Minute})
	}
	reassign(4, 3)
	w.StopBroker(3) // so that the reassignment cannot end
	w.UntilInSync(plannertest.Orders0, 4)
	w.StopBroker(1)
	w.StartBroker(1)
	w.UntilInSync(plannertest.Orders0, 1)
	w.ReadGap(1, 30)
	reassign()
	w.Wait(waits.StayingReplicasMS + 5*plannertest.Second)
	w.ExpectLedBy(4)
	w.ExpectReplicas(plannertest.Orders0, 1, 2, 4)
}

func TestReplicaWithAGapLeadsLast(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2, 3)
	w.StopBroker(1)
	w.ExpectLedBy(3)
	w.StopBroker(3)
	w.ExpectLedBy(2)
	w.ExpectNote("records are lost: replica 2 has become the leader without its oldest records, from offset 0 to 29")
}

func TestGapFromBeforeARestartIsNoLossYet(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2)
	w.StopBroker(2)
	w.StartBroker(2)
	w.UntilInSync(plannertest.ID("orders", 0), 2)
	w.StopBroker(1)
	if w.ExpectLedBy(2); !w.Gaps().Has(2) {
		t.Fatal("the gap has become a loss, although the replica may have been refilled")
	}
	w.ReadGap(2, 30)
	w.ExpectNote("records are lost")
}

// The broker may have crashed or stalled. Then it never leads, and a complete replica can bring the records back.
func TestGapIsNoLossBeforeItsLeaderAnswers(t *testing.T) {
	connect := func(w *plannertest.JobWorld) uint64 {
		conn := uint64(w.Next())
		w.Step(api.ChannelUp{Broker: 2, Epoch: w.Brokers[2].Epoch, Conn: conn})
		return conn
	}
	elect := func(t *testing.T, silence func(*plannertest.JobWorld)) *plannertest.JobWorld {
		w := plannertest.GapWorld(t, 1, 2)
		silence(w)
		w.StopBroker(1)
		w.ExpectLedBy(2)
		if w.ExpectNote("records may be lost"); !w.Gaps().Has(2) || len(w.Notes) != 1 {
			t.Fatalf("the gap has become a loss, although the replica may never lead: %v", w.Notes)
		}
		w.Notes = nil
		return w
	}
	for name, silence := range map[string]func(*plannertest.JobWorld){
		"no connection": func(w *plannertest.JobWorld) { w.Step(api.ChannelDown{Broker: 2, Conn: connect(w)}) },
		"no answer":     func(w *plannertest.JobWorld) { w.Brokers[2].Hangs = true },
	} {
		t.Run(name+", then it answers", func(t *testing.T) {
			w := elect(t, silence)
			w.Brokers[2].Hangs = false
			connect(w)
			w.Wait(plannertest.Second)
			w.ExpectNote("records are lost")
		})
		t.Run(name+", then it fails", func(t *testing.T) {
			w := elect(t, silence)
			w.StopBroker(2)
			if w.ExpectNote("records may be lost"); !w.Gaps().Has(2) || len(w.Notes) != 1 {
				t.Errorf("want one possible loss, and that the gap stays: %v, %v", w.Notes, w.Gaps())
			}
		})
	}
}

// silentLeaderWithGap returns a world in which replica 2 was elected with a gap, and its broker has not answered.
func silentLeaderWithGap(t *testing.T) *plannertest.JobWorld {
	t.Helper()
	w := plannertest.GapWorld(t, 1, 2)
	w.Settings = func(s *api.Settings) { s.ReadLogStarts = true }
	w.Brokers[2].Hangs = true
	w.StopBroker(1)
	w.Wait(plannertest.Second)
	w.ExpectLedBy(2)
	return w
}

// No comparison finds the gap of a leader, so only the record can tell the next Baton.
func TestFailoverBeforeALeadersAnswerHidesNoLoss(t *testing.T) {
	for want, controllersBetween := range map[string]epoch.Controller{"records are lost": 0, "records may be lost": 1} {
		t.Run(want, func(t *testing.T) {
			w := silentLeaderWithGap(t)
			w.Brokers[2].Hangs, w.Notes = false, nil
			w.Fence.Epoch += controllersBetween
			w.Claim()
			w.Wait(plannertest.Second)
			if w.ExpectNote(want); len(w.Notes) != 1 || len(w.Gaps()) > 0 {
				t.Errorf("want one report, which ends the gap: %v, %v", w.Notes, w.Gaps())
			}
		})
	}
}

// Kafka's controller gets the role before the leader has answered. It moves the leader when broker 1 has followed, and has deleted the same
// records. Then no log shows the loss, and no record that replica 2 has led.
func TestHandBackBeforeALeadersAnswerHidesNoLoss(t *testing.T) {
	w := silentLeaderWithGap(t)

	w.Fence.Epoch++
	w.Brokers[2].Hangs, w.Brokers[1].Epoch = false, epoch.Broker(w.Next())
	s := w.States[plannertest.Orders0]
	s.State.Leader, s.State.ISR, s.Zxid = 1, []int32{1, 2}, w.Next()
	s.State.LeaderEpoch, s.State.PartitionEpoch = s.State.LeaderEpoch+1, s.State.PartitionEpoch+2

	w.Claim()
	w.ReadGap(2, 0)
	w.Wait(plannertest.Minute)
	w.ExpectNote("records may be lost")
}

// The replica may have been refilled during its restart. But the term can end before its log is read again.
func TestElectionOfARestartedReplicaWithAGapIsARisk(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2)
	w.Settings = func(s *api.Settings) { s.ReadLogStarts = true }
	w.StopBroker(2)
	w.StartBroker(2)
	w.UntilInSync(plannertest.Orders0, 2)
	w.StopBroker(1)
	w.Wait(plannertest.Second)
	w.ExpectLedBy(2)
	w.ExpectNote("records may be lost")
}

// Kafka's controller has elected the replica after its restart. Only the recorded gap says where its log should begin.
func TestGapOfALeaderThatHasRestartedUnderAnotherController(t *testing.T) {
	for start, reports := range map[int64]int{30: 1, 0: 0} {
		w := plannertest.GapWorld(t, 1, 2)
		w.Settings = func(s *api.Settings) { s.ReadLogStarts = true }
		w.Wait(plannertest.Second)

		w.Fence.Epoch++
		w.Brokers[2].Epoch = epoch.Broker(w.Next())
		s := w.States[plannertest.Orders0]
		s.State.Leader, s.Zxid = 2, w.Next()
		s.State.LeaderEpoch, s.State.PartitionEpoch = s.State.LeaderEpoch+2, s.State.PartitionEpoch+3

		w.Claim()
		if w.Wait(plannertest.Second); !w.Gaps().Of(2).Possible || len(w.Notes) > 0 {
			t.Fatalf("want a possible gap, and no report before the log is read: %v, %v", w.Gaps(), w.Notes)
		}
		if w.ReadGap(2, start); len(w.Notes) != reports || len(w.Gaps()) > 0 {
			t.Errorf("the log begins at %d: want %d reports, and no gap: %v, %v", start, reports, w.Notes, w.Gaps())
		}
	}
}

func TestGapInAFailedDirectoryIsOnlyAPossibleLoss(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2)
	w.Brokers[2].Failed = true
	w.StopBroker(1)
	w.Wait(plannertest.Second)
	if w.ExpectNote("records may be lost"); !w.Gaps().Has(2) {
		t.Errorf("the gap has become a loss, although the replica has rejected LeaderAndIsr: %v", w.Notes)
	}
}

func TestDrainMovesNoLeaderToAGap(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2, 3)
	w.ReadGap(3, 30)
	w.Call(api.ChangeDrained{Drain: []api.DrainedBroker{{ID: 1, PerSecond: 100}}})
	w.Wait(5 * plannertest.Second)
	if w.ExpectLedBy(1); w.M.Drained()[0].Movable != 0 {
		t.Errorf("the drain does not end: %+v", w.M.Drained())
	}
	w.ReadGap(3, 0)
	w.Wait(5 * plannertest.Second)
	w.ExpectLedBy(3)
}

func TestJobMovesNoLeaderToAGap(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2)
	w.Start(w.Moves("orders", 2, 4))
	w.ExpectDone(w.Finish(nil), 1, 0)
	w.ExpectLedBy(4)
}

func TestJobKeepsTheLastCompleteReplica(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2)
	w.Start(w.Moves("orders", 2))
	w.UntilWait(job.WaitPartition, "lacks the oldest records")
	w.ExpectReplicas(plannertest.ID("orders", 0), 1, 2)
	w.ReadGap(2, 0)
	w.ExpectDone(w.Finish(nil), 1, 0)
}

func TestJobTakesBackACopyWithAGap(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2)
	w.Start(w.Moves("orders", 2, 4))
	w.UntilCopying(1)
	w.ReadGap(4, 30)
	w.SetISR(plannertest.ID("orders", 0), 1, 2, 4)
	w.Wait(20 * plannertest.Second)
	w.ExpectReplicas(plannertest.ID("orders", 0), 1, 2)
	w.ExpectLedBy(1)
}

// A partition with a gap is decided again when the job has been read. That is no reason to count the wait of its end from the claim.
func TestStepWithAGapWaitsForItsThrottleLongAfterAClaim(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Settings = func(s *api.Settings) { s.ReadLogStarts = true }
	w.Topic("orders", 1, 300*plannertest.MB, 1, 2, 3)
	w.Start(w.Moves("orders", 1, 2, 4))
	w.UntilCopying(1)
	w.ReadGap(2, 30)
	w.Wait(plannertest.Second)
	w.Claim()
	w.Finish(nil)
	if epochs, removed := w.EpochsAt[plannertest.Orders0], w.ChangedAt["orders 0:4"]; epochs[len(epochs)-1]-removed < 2*plannertest.Second {
		t.Errorf("the entry was removed at %d, and the leader epochs began at %v", removed, epochs)
	}
}
