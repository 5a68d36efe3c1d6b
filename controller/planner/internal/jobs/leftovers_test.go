package jobs_test

import (
	"slices"
	"testing"

	"baton/cluster/job"
	"baton/cluster/unknownlogs"
	"baton/controller/api"
	"baton/partition"
	"baton/testbed/planner/plannertest"
)

// replacedInFailedDir returns a world in which a repair has replaced the replica in the failed directory of broker 2.
func replacedInFailedDir(t *testing.T) *plannertest.JobWorld {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 50*plannertest.MB, 1, 2)
	w.Claim()
	w.Brokers[2].Failed = true
	w.Step(api.LogDirFailed{Brokers: []int32{2}})
	w.Start(w.Moves("orders", 1, 3))
	if w.ExpectDone(w.Finish(nil), 1, 0); w.Now > 30*plannertest.Second || len(w.Brokers[2].Logs) != 1 {
		t.Fatalf("after %d ms, broker 2 has %v", w.Now, w.Brokers[2].Logs)
	}
	w.Wait(plannertest.Second)
	return w
}

// claimAfter starts a Baton that finds /baton/brokers at an age.
func claimAfter(w *plannertest.JobWorld, age api.Millis) {
	h := *w.History
	h.Age, w.History = age, &h
	w.Claim()
}

func TestReplacedLogIsDeletedWhenItsDiskWorks(t *testing.T) {
	for name, meanwhile := range map[string]func(*plannertest.JobWorld){
		"at once":          func(*plannertest.JobWorld) {},
		"after a failover": func(w *plannertest.JobWorld) { w.Claim() },
		"after failovers during a long repair": func(w *plannertest.JobWorld) {
			w.StopBroker(2)
			for range 2 {
				w.Claim()
				w.Wait(12 * plannertest.Minute)
			}
		},
		"after a start with the broken disk": func(w *plannertest.JobWorld) {
			w.StopBroker(2)
			w.Claim()
			w.Brokers[2].Failed, w.Brokers[2].Blind = false, true
			w.StartBroker(2)
		},
		"although the broker describes nothing": func(w *plannertest.JobWorld) { w.Brokers[2].Silent = true },
	} {
		t.Run(name, func(t *testing.T) {
			w := replacedInFailedDir(t)
			meanwhile(w)
			w.Wait(plannertest.Minute)
			w.StopBroker(2)
			w.Brokers[2].Failed, w.Brokers[2].Blind = false, false
			w.StartBroker(2)
			w.Until("the deletion", func() bool { return len(w.Brokers[2].Logs) == 0 && len(w.History.Removed) == 0 })
		})
	}
}

func TestReplacedLogStaysIfItIsAReplicaAgain(t *testing.T) {
	w := replacedInFailedDir(t)
	w.StopBroker(2)
	*w.Assignment(plannertest.Orders0) = partition.Assignment{Replicas: []int32{1, 3, 2}}
	w.Claim()
	log := w.Brokers[2].Logs[plannertest.Orders0]
	w.Brokers[2].Failed = false
	w.StartBroker(2)
	if w.Wait(plannertest.Minute); w.Brokers[2].Logs[plannertest.Orders0] != log || len(w.History.Removed) > 0 {
		t.Errorf("broker 2 has %v, and the record is %v", w.Brokers[2].Logs, w.History.Removed)
	}
}

// After the backup, the disk was repaired, and the partition has moved back to it.
func TestRemovalInABackupDeletesNoLog(t *testing.T) {
	w := replacedInFailedDir(t)
	w.StopBroker(2)
	w.Brokers[2].Failed = false
	claimAfter(w, 60*plannertest.Minute)
	w.Wait(plannertest.Second)
	w.Claim()
	w.StartBroker(2)
	if w.Wait(plannertest.Minute); len(w.Brokers[2].Logs) != 1 {
		t.Error("broker 2 has deleted its log")
	}
}

// The backup has a step that waits. It has ended since, so its receiver has the only copy.
func TestJobInABackupDeletesNoLog(t *testing.T) {
	w := plannertest.NewJobWorld(t, 2)
	w.Topic("orders", 1, 0, 1)
	w.Start(w.Moves("orders", 2), func(h *job.Head) { h.State = job.Paused })
	w.Wait(plannertest.Second)
	only := &job.Log{Dir: "/0", Size: 100 * plannertest.MB}
	w.Brokers[2].Logs[plannertest.Orders0], w.Job.State = only, job.Running
	claimAfter(w, 60*plannertest.Minute)
	for range 2 { // the second Baton finds the history fresh
		if x := w.UntilWait(job.WaitPartition, "may be the only copy"); !x.NeedsOperator {
			t.Errorf("the job waits with %+v", x)
		}
		w.Wait(plannertest.Minute)
		w.Claim()
	}
	w.Replace(w.Job.Steps) // no operator has looked at the log yet
	w.ReadSteps()
	w.Wait(plannertest.Minute)
	w.SetState(job.Cancelling)
	if w.Finish(nil); w.Brokers[2].Logs[plannertest.Orders0] != only {
		t.Fatal("broker 2 has deleted its log")
	}
	discardLogs(w)
	w.Start(w.Moves("orders", 2))
	if w.ExpectDone(w.Finish(nil), 1, 0); w.History.JobFromBackup {
		t.Error("the doubt outlasts its job")
	}
}

// The job is paused from its start, so no Baton has seen the receiver's logs when another Baton or job takes over.
func TestInheritedJobDeletesNoUnknownLog(t *testing.T) {
	for name, inherit := range map[string]func(*plannertest.JobWorld){
		"after a failover": func(w *plannertest.JobWorld) {
			w.Job.State = job.Running
			w.Claim()
		},
		"in the job that replaces it": func(w *plannertest.JobWorld) {
			w.Replace(w.Job.Steps)
			w.ReadSteps()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 2)
			w.Topic("orders", 1, 0, 1)
			only := &job.Log{Dir: "/0", Size: 100 * plannertest.MB}
			w.Brokers[2].Logs[plannertest.Orders0] = only
			w.Start(w.Moves("orders", 2), func(h *job.Head) { h.State = job.Paused })
			w.Wait(plannertest.Second)
			inherit(w)
			w.UntilWait(job.WaitPartition, "may be the only copy")
			if w.Wait(plannertest.Minute); w.Brokers[2].Logs[plannertest.Orders0] != only {
				t.Fatal("broker 2 has deleted its log")
			}
			discardLogs(w)
			w.ExpectDone(w.Finish(nil), 1, 0)
		})
	}
}

// Kafka's controller has given the partition other replicas, and was replaced before it could delete the job's copy.
func TestCopyThatAnotherControllerDroppedIsDeleted(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 5000*plannertest.MB, 1)
	w.Start(w.Moves("orders", 2))
	w.Until("the copy", func() bool { return len(w.Brokers[2].Logs) == 1 })
	w.Wait(5 * plannertest.Second)
	*w.Assignment(plannertest.Orders0) = partition.Assignment{Replicas: []int32{1, 3}}
	w.Claim()
	w.Until("its deletion", func() bool { return len(w.Brokers[2].Logs) == 0 })
}

func TestHistoryStaysFreshOnlyWhileALogDependsOnIt(t *testing.T) {
	writes := func(w *plannertest.JobWorld) int {
		w.Wait(5 * plannertest.Minute)
		w.Writes = nil
		w.Wait(10 * plannertest.Minute)
		return len(slices.DeleteFunc(w.Writes, func(b api.WriteBody) bool { _, is := b.(api.SaveBrokerHistory); return !is }))
	}
	w := replacedInFailedDir(t)
	if n := writes(w); n != 5 {
		t.Errorf("%d writes beside a removal", n)
	}
	w.Brokers[2].Failed = false
	if w.StartBroker(2); writes(w) != 0 {
		t.Error("the history is written without a need")
	}
	w.Start(w.Moves("orders", 1, 2), func(h *job.Head) { h.State = job.Paused })
	if n := writes(w); n != 5 {
		t.Errorf("%d writes beside a job", n)
	}
}

func TestRemovalFromAnOfflineBrokerOutlastsAFailover(t *testing.T) {
	w := automaticWorld(t)
	w.ExpectDone(w.Finish(nil), 10, 0)
	w.Wait(plannertest.Second)
	w.Claim()
	if n := len(w.Brokers[3].Logs); n != 10 {
		t.Fatalf("the offline broker has %d logs", n)
	}
	w.StartBroker(3)
	w.Until("the deletions", func() bool { return len(w.Brokers[3].Logs) == 0 && len(w.History.Removed) == 0 })
}

// discardLogs asks for the plan, and approves it.
func discardLogs(w *plannertest.JobWorld) {
	r := unknownlogs.Request{Action: unknownlogs.Discard}
	for range 2 {
		w.Call(api.ResolveLogs{Request: r})
		w.Wait(5 * plannertest.Second)
		for _, body := range w.Replies {
			if reply, ok := body.(api.ResolveLogsReply); ok {
				r.Approved = reply.Plan.Digest
			}
		}
	}
}
