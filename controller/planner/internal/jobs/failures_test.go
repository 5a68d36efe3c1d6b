package jobs_test

import (
	"slices"
	"strings"
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/partition"
	"baton/testbed/planner/plannertest"
)

// These tests have brokers and disks that fail during a job, and stay dead.

// repairWorld has five brokers, of which some are dead, and a job that moves all partitions of orders away from 1, 2, 3.
func repairWorld(t *testing.T, partitions int, dead []int32, after ...int32) *plannertest.JobWorld {
	w := plannertest.NewJobWorld(t, 5)
	w.MinISR = 2
	w.Topic("orders", partitions, 100*plannertest.MB, 1, 2, 3)
	w.Claim()
	for _, b := range dead {
		w.StopBroker(b)
	}
	w.Start(w.Moves("orders", after...), func(h *job.Head) { h.Offline = dead })
	w.UntilCopying(1)
	return w
}

func TestJobRepairsBesideASecondDeadBroker(t *testing.T) {
	for _, dead := range [][]int32{{3}, {2, 3}} {
		w := repairWorld(t, 8, dead, 1, 2, 4)
		w.StopBroker(2)
		if w.Wait(5 * plannertest.Second); w.Rate(4) != 10*plannertest.MB || w.M.Job().SecondsLeft == nil || len(w.M.Job().Waits) > 0 {
			t.Errorf("the rate is %d: %+v", w.Rate(4), w.M.Job())
		}
		if w.ExpectDone(w.Finish(nil), 8, 0); w.Now > 100*plannertest.Second {
			t.Errorf("the repair took %d ms", w.Now)
		}
		if epochs, removed := w.EpochsAt[plannertest.Orders0], w.ChangedAt["orders 0:4"]; epochs[len(epochs)-1]-removed < 2*plannertest.Second {
			t.Errorf("the entry was removed at %d, and the leader epochs began at %v", removed, epochs)
		}
	}
}

func TestJobRepairsWithOneOfTwoReceivers(t *testing.T) {
	w := repairWorld(t, 6, []int32{2, 3}, 1, 4, 5)
	w.StopBroker(5)
	w.Wait(30 * plannertest.Second)
	w.Claim()
	w.Wait(plannertest.Minute)
	w.ExpectHalt(job.WaitReceiver, "broker 5")
	for id, s := range w.States {
		if !s.State.ISR.Has(4) {
			t.Errorf("%v has %+v", id, s.State)
		}
	}
	w.Wait(15 * plannertest.Minute)
	for id := range w.States {
		w.ExpectReplicas(id, 1, 4, 3)
	}
	w.Claim()
	w.StartBroker(5)
	w.ExpectDone(w.Finish(nil), 6, 0)
}

func TestJobCancelKeepsCompleteCopies(t *testing.T) {
	w := oneCopy(t, 20*plannertest.MB, 1, 2, 3)
	w.StopBroker(2)
	w.UntilInSync(plannertest.Orders0, 3)
	w.Cancel()
	w.ExpectReplicas(plannertest.Orders0, 1, 2, 3)

	w = repairWorld(t, 1, []int32{2, 3}, 1, 4, 5)
	w.Brokers[5].Frozen = true
	w.UntilInSync(plannertest.Orders0, 4)
	w.Change(func(h *job.Head) { h.HandBack(job.Change{}) })
	if w.Wait(5 * plannertest.Second); !w.M.Job().Idle() || len(w.Brokers[5].Logs) > 0 {
		t.Errorf("after a hand-back: %+v, with the logs %v", w.M.Job(), w.Brokers[5].Logs)
	}
	w.ExpectReplicas(plannertest.Orders0, 1, 4, 3)
}

func TestJobCancelEndsWhateverStaysDead(t *testing.T) {
	for dead := range 16 {
		w := repairWorld(t, 1, nil, 1, 2, 4)
		for b := range int32(4) {
			if dead>>b&1 == 1 {
				w.StopBroker(b + 1)
			}
		}
		if w.Cancel(); w.Job.StoresCancellations() != (dead&7 == 7) {
			t.Errorf("with the dead brokers %b: %+v", dead, w.Job.Head)
		} else if dead&7 != 7 {
			w.ExpectReplicas(plannertest.Orders0, 1, 2, 3)
		}
	}
}

func TestJobCancelKeepsTheLastPartialCopy(t *testing.T) {
	w := oneCopy(t, 500*plannertest.MB, 3, 4)
	w.StopBroker(1)
	w.StopBroker(2)
	if w.Cancel(); len(w.Assignment(plannertest.Orders0).Replicas) != 3 || w.Brokers[3].Logs[plannertest.Orders0] == nil {
		t.Errorf("%+v, with the logs %v", *w.Assignment(plannertest.Orders0), w.Brokers[3].Logs)
	}
}

func TestJobCancelLeavesAStepThatAnotherToolWantsToo(t *testing.T) {
	w := oneCopy(t, 500*plannertest.MB, 1, 3)
	w.Step(api.WorkChanged{Reassigning: api.LegacyReassignments{Exists: true, Zxid: w.Next(),
		Items: []api.Reassignment{{ID: plannertest.Orders0, Replicas: []int32{1, 3}}}}})
	w.StopBroker(3)
	w.Cancel()
	w.ExpectDone(w.Job.Result, 0, 1)
}

func TestJobEndReadsTheISROfOldLeaders(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.OldLeaders = true
	w.Topic("orders", 1, 20*plannertest.MB, 1, 2, 4)
	w.Start(w.Moves("orders", 1, 3, 4))
	w.UntilCopying(1)
	w.StopBroker(4)
	w.UntilInSync(plannertest.Orders0, 3)
	w.Wait(5 * plannertest.Second)
	s := w.States[plannertest.Orders0] // the leader drops the complete copy, and has not notified the controller yet
	s.State.ISR, s.Zxid, w.Brokers[3].Frozen = []int32{1, 2}, w.Next(), true
	s.State.PartitionEpoch++
	w.Cancel()
	w.ExpectReplicas(plannertest.Orders0, 1, 2, 4)
}

func TestJobKeepsAGoodReplicaWhileAnotherIsDead(t *testing.T) {
	for name, then := range map[string]func(*plannertest.JobWorld){
		"it is forgotten": func(w *plannertest.JobWorld) { w.Call(api.ForgetBroker{ID: 2}) },
		"it stays dead":   func(w *plannertest.JobWorld) { w.Wait(13 * plannertest.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 4)
			w.Topic("orders", 4, 20*plannertest.MB, 1, 2)
			w.Start(w.Moves("orders", 4, 2))
			w.UntilCopying(4)
			w.StopBroker(2)
			w.Wait(3 * plannertest.Minute)
			if s := w.States[plannertest.Orders0].State; len(s.ISR) != 2 {
				t.Errorf("broker 1 has left the ISR: %v", s)
			}
			w.ExpectHalt(job.WaitPartition, "keeps its old replica while broker 2 is not in sync")
			then(w)
			w.Wait(plannertest.Minute, keepsInSync(t, w, 2))
			w.StartBroker(2)
			w.ExpectDone(w.Finish(nil), 4, 0)
			w.ExpectReplicas(plannertest.Orders0, 4, 2)
		})
	}
}

func TestJobOrdersRepairsAgainAfterAFailure(t *testing.T) {
	w := plannertest.NewJobWorld(t, 6)
	w.Topic("balanced", 4, 5000*plannertest.MB, 1, 5)
	w.Topic("two", 4, 20*plannertest.MB, 1, 5, 3)
	w.Topic("__consumer_offsets", 4, 20*plannertest.MB, 1, 5, 3)
	w.Topic("one", 4, 20*plannertest.MB, 1, 2, 3)
	w.Start(slices.Concat(w.Moves("balanced", 1, 6), w.Moves("two", 1, 5, 4), w.Moves("__consumer_offsets", 1, 5, 4),
		w.Moves("one", 1, 2, 4)))
	w.UntilCopying(4)
	w.StopBroker(3)
	w.StopBroker(2)
	var order []string
	w.Wait(plannertest.Minute, func() {
		for _, id := range w.Copying() {
			if !slices.Contains(order, id.Topic) {
				order = append(order, id.Topic)
			}
		}
	})
	if got := strings.Join(order, " "); got != "balanced one __consumer_offsets two" || w.M.Job().Done != 12 || w.Rate(6) != plannertest.MB {
		t.Errorf("the order is %s, and the other copies get %d: %+v", got, w.Rate(6), w.M.Job())
	}
}

func TestJobPauseAlsoSlowsARepair(t *testing.T) {
	w := repairWorld(t, 1, []int32{3}, 1, 2, 4)
	w.SetState(job.Paused)
	if w.Wait(2 * plannertest.Second); w.Rate(4) != plannertest.MB {
		t.Errorf("the rate is %d", w.Rate(4))
	}
}

func TestJobNoticesAFailedDisk(t *testing.T) {
	w := oneCopy(t, 500*plannertest.MB, 1, 3)
	w.Brokers[3].Failed, w.Brokers[3].Frozen = true, true
	w.Step(api.LogDirFailed{Brokers: []int32{3}})
	w.Wait(20 * plannertest.Second)
	w.ExpectReplicas(plannertest.Orders0, 1, 2)
	w.ExpectHalt(job.WaitReceiver, "broker 3 has a log of it in a failed log directory")
	w.Brokers[3].Failed, w.Brokers[3].Frozen = false, false
	w.StartBroker(3)
	w.ExpectDone(w.Finish(nil), 1, 0)
}

func TestJobReportsACopyThatFallsBehind(t *testing.T) {
	w := oneCopy(t, 5000*plannertest.MB, 1, 3)
	w.Wait(11*plannertest.Minute, func() {
		w.Sizes[plannertest.Orders0] += 3 * plannertest.MB
		w.Brokers[1].Logs[plannertest.Orders0].Size = w.Sizes[plannertest.Orders0]
	})
	if w.ExpectHalt(job.WaitTraffic, "orders-0 falls behind its leader"); w.M.Job().Percent() > 60 {
		t.Errorf("%+v", w.M.Job())
	}
	if w.Wait(2 * plannertest.Minute); len(w.M.Job().Waits) > 0 || *w.M.Job().SecondsLeft < 500 {
		t.Errorf("while it catches up: %+v", w.M.Job())
	}
}

func TestJobNoticesARaisedMinISR(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 6, 100*plannertest.MB, 1, 2)
	w.Start(w.Moves("orders", 3))
	w.UntilCopying(4)
	set := func(n int32) {
		w.MinISR = n
		w.Step(api.TopicConfigRead{Topic: "orders", MinISR: &n})
	}
	set(2)
	w.Wait(3 * plannertest.Minute)
	for id := range w.States {
		w.ExpectReplicas(id, 1, 2)
	}
	w.Wait(2*plannertest.Minute, func() { w.ExpectHalt(job.WaitPartition, "fewer replicas than min.insync.replicas") })
	set(1)
	w.ExpectDone(w.Finish(nil), 6, 0)
}

func TestJobWithoutTopicIDsContinuesNoLeftoverLog(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.SetDisks(3, 1000*plannertest.MB, 1000*plannertest.MB)
	w.Topic("orders", 1, 200*plannertest.MB, 1, 2)
	leftover := &job.Log{Dir: "/0", Size: 100 * plannertest.MB}
	w.Brokers[3].Logs[plannertest.Orders0] = leftover
	w.Start(w.Moves("orders", 1, 3))
	for range 2 { // no order deletes it, and the next Baton does not take it for a dropped copy
		w.UntilWait(job.WaitPartition, "discard-logs orders")
		if w.Wait(plannertest.Minute); w.Brokers[3].Logs[plannertest.Orders0] != leftover {
			t.Fatal("the job has deleted the log")
		}
		w.Claim()
	}
	discardLogs(w)
	if w.ExpectDone(w.Finish(nil), 1, 0); w.Brokers[3].Logs[plannertest.Orders0] == leftover {
		t.Error("the new replica has the old log")
	}
}

// The last Baton has written the end of a step, and has died before it could have the copy deleted.
func TestJobDeletesTheCopyThatItsPredecessorDropped(t *testing.T) {
	w := oneCopy(t, 500*plannertest.MB, 1, 3)
	*w.Assignment(plannertest.Orders0) = partition.Assignment{Replicas: []int32{1, 2}}
	w.Job.State = job.Cancelling
	w.Claim()
	if w.Finish(nil); len(w.Brokers[3].Logs) > 0 {
		t.Errorf("broker 3 keeps %v", w.Brokers[3].Logs)
	}
}

func TestJobRepairsABusyPartition(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 50*plannertest.MB, 1, 2)
	w.Claim()
	w.StopBroker(2)
	w.Traffic[plannertest.Orders0] = 6 * plannertest.MB // more than half of the rate
	w.Start(w.Moves("orders", 1, 3), func(h *job.Head) { h.Offline = []int32{2} })
	w.ExpectDone(w.Finish(nil), 1, 0)
}
