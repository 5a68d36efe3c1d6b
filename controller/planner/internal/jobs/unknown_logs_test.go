package jobs_test

import (
	"slices"
	"strings"
	"testing"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/partition"
	"baton/testbed/planner/plannertest"
)

// withLeftover returns a world with topic ids, in which broker 3 has a leftover of orders-0 in its second directory.
func withLeftover(t *testing.T, partitions int) (*plannertest.JobWorld, *job.Log) {
	w := plannertest.NewJobWorld(t, 4)
	w.SetDisks(3, 10_000*plannertest.MB, 10_000*plannertest.MB)
	w.Topic("orders", partitions, 500*plannertest.MB, 1, 2)
	w.Topics["orders"].ID, w.Settings = cluster.TopicID{1}, func(s *api.Settings) { s.TopicIDs = true }
	leftover := &job.Log{Dir: "/1", Size: 100 * plannertest.MB}
	w.Brokers[3].Logs[plannertest.Orders0] = leftover
	return w, leftover
}

func expectLog(t *testing.T, w *plannertest.JobWorld, want *job.Log) {
	t.Helper()
	if got := w.Brokers[3].Logs[plannertest.Orders0]; got != want {
		t.Fatalf("broker 3 has the log %+v, want %+v", got, want)
	}
}

func TestStepContinuesALeftover(t *testing.T) {
	for name, meanwhile := range map[string]func(*plannertest.JobWorld){
		"at once":                     func(*plannertest.JobWorld) {},
		"after a failover":            func(w *plannertest.JobWorld) { w.Claim() },
		"with a failover in its copy": func(w *plannertest.JobWorld) { w.UntilCopying(1); w.Claim() },
	} {
		t.Run(name, func(t *testing.T) {
			w, leftover := withLeftover(t, 1)
			w.Start(w.Moves("orders", 1, 3))
			meanwhile(w)
			w.ExpectDone(w.Finish(nil), 1, 0)
			expectLog(t, w, leftover)
			if !slices.ContainsFunc(w.Notes, func(n string) bool { return strings.Contains(n, "on broker 3 continues a leftover") }) {
				t.Errorf("the journal has %q", w.Notes)
			}
		})
	}
}

// The disk has no room for the leftover and a whole copy.
func TestLeftoverCountsAsPartOfItsCopy(t *testing.T) {
	w, _ := withLeftover(t, 1)
	w.SetDisks(3, 100*plannertest.MB, 600*plannertest.MB)
	w.Start(w.Moves("orders", 1, 3))
	w.ExpectDone(w.Finish(nil), 1, 0)
}

func TestStepWaitsForALeftoverThatItMayNotContinue(t *testing.T) {
	for why, change := range map[string]func(*plannertest.JobWorld, []job.Step){
		"below inter-broker protocol 3.0": func(w *plannertest.JobWorld, _ []job.Step) {
			w.Settings = func(s *api.Settings) { s.TopicIDs, s.ReusesOldLogs = true, true }
		},
		"another log directory": func(_ *plannertest.JobWorld, steps []job.Step) { steps[0].LogDirs = []string{"any", "/0"} },
		"another topic id": func(w *plannertest.JobWorld, _ []job.Step) {
			w.Brokers[3].OtherID = w.Brokers[3].Logs[plannertest.Orders0]
		},
	} {
		t.Run(why, func(t *testing.T) {
			w, leftover := withLeftover(t, 3)
			steps := w.Moves("orders", 1, 3)
			change(w, steps)
			w.Start(steps)
			for range 2 {
				w.Until("the other steps", func() bool { return w.M.Job().Done == 2 && w.WaitOf(job.WaitPartition) != nil })
				if x := w.UntilWait(job.WaitPartition, why); !x.NeedsOperator || !strings.Contains(x.Text, "discard-logs orders") {
					t.Fatalf("the job waits with %+v", x)
				}
				w.Wait(plannertest.Minute)
				w.ExpectReplicas(plannertest.Orders0, 1, 2)
				expectLog(t, w, leftover)
				w.Claim()
			}
			w.UntilWait(job.WaitPartition, why)
			discardLogs(w)
			w.ExpectDone(w.Finish(nil), 3, 0)
		})
	}
}

func TestJobFromABackupContinuesNoLeftover(t *testing.T) {
	w, leftover := withLeftover(t, 1)
	w.Start(w.Moves("orders", 1, 3), func(h *job.Head) { h.State = job.Paused })
	w.Wait(plannertest.Second)
	w.Job.State = job.Running
	claimAfter(w, 60*plannertest.Minute)
	w.UntilWait(job.WaitPartition, "restored from a backup")
	w.ExpectNoCopy()
	expectLog(t, w, leftover)
	if !w.M.Snapshot().MayBeRestored {
		t.Error("a proposal would not know that its step waits")
	}
}

func TestCancellationDeletesALeftoverOnlyIfItsBrokerHasAcceptedIt(t *testing.T) {
	for _, failover := range []bool{false, true} {
		for _, accepts := range []bool{false, true} {
			w, leftover := withLeftover(t, 1)
			w.Claim()
			w.Brokers[3].Hangs, w.Brokers[3].Frozen = !accepts, true
			w.Start(w.Moves("orders", 1, 3))
			w.UntilCopying(1)
			w.Wait(plannertest.Second)
			if w.StopBroker(3); failover {
				w.Claim()
			}
			w.Cancel()
			w.ExpectReplicas(plannertest.Orders0, 1, 2)
			w.Brokers[3].Hangs = false
			w.StartBroker(3)
			if w.Wait(plannertest.Minute); accepts {
				leftover = nil
			}
			expectLog(t, w, leftover)
		}
	}
}

// Each moment of a failover is tried, from the start of the job until the rejected copy has been taken back.
func TestRejectedLeftoverOutlastsAFailoverAndARestart(t *testing.T) {
	for after := api.Millis(0); after < 6*plannertest.Second; after += plannertest.JobTick {
		w, leftover := withLeftover(t, 1)
		w.Brokers[3].OtherID = leftover
		w.Start(w.Moves("orders", 1, 3))
		w.Wait(after)
		w.StopBroker(3)
		w.Claim()
		w.Wait(plannertest.Second)
		w.StartBroker(3)
		w.UntilWait(job.WaitPartition, "another topic id")
		w.Cancel()
		w.Wait(plannertest.Minute)
		w.ExpectReplicas(plannertest.Orders0, 1, 2)
		expectLog(t, w, leftover)
	}
}

func TestStepTurnsToItsOtherReceiverAfterARejection(t *testing.T) {
	w, leftover := withLeftover(t, 1)
	w.Brokers[3].OtherID = leftover
	w.Start(w.Moves("orders", 3, 4))
	w.UntilInSync(plannertest.Orders0, 4)
	expectLog(t, w, leftover)
	if topics, _ := w.M.SnapshotTopics([]string{"orders"}, 1); !slices.Equal(topics[0].OtherTopicID[0], []int32{3}) {
		t.Errorf("proposals learn of the rejections %v", topics[0].OtherTopicID)
	}
}

// The last Baton has written the end of a step, and has died before it could store the deletion of the old replica.
func TestLeftoverOfOneStepKeepsNoLogOfAnother(t *testing.T) {
	w, leftover := withLeftover(t, 2)
	w.Settings = nil
	w.Start(w.Moves("orders", 1, 3), func(h *job.Head) { h.State = job.Paused })
	done := plannertest.ID("orders", 1)
	*w.Assignment(done), w.States[done].State.ISR = partition.Assignment{Replicas: []int32{1, 3}}, []int32{1, 3}
	w.Job.State = job.Running
	w.StopBroker(2)
	w.Job.Offline = []int32{2}
	w.Claim()
	w.UntilWait(job.WaitPartition, "discard-logs")
	w.StartBroker(2)
	w.Until("the deletion", func() bool { return w.Brokers[2].Logs[done] == nil })
	expectLog(t, w, leftover)
}
