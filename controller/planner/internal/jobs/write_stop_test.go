package jobs_test

import (
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/testbed/planner/plannertest"
)

const stopsWrites = "so a copy would stop its writes; lower that setting of topic orders to "

func TestJobStartsNoCopyThatStopsWrites(t *testing.T) {
	for _, size := range []int64{plannertest.MB, 100 * plannertest.MB} {
		w := plannertest.NewJobWorld(t, 2)
		w.Topic("orders", 3, size, 1)
		w.MinISR = 2
		w.Start(w.Moves("orders", 2))
		w.Wait(10*plannertest.Second, w.ExpectNoCopy)
		w.Claim()
		w.Wait(10*plannertest.Second, w.ExpectNoCopy)
		if !w.UntilWait(job.WaitPartition, stopsWrites+"1").NeedsOperator {
			t.Error("the wait needs no operator")
		}
		w.SetState(job.Paused)
		w.SetMinISR(1)
		w.Wait(2 * plannertest.Minute)
		w.SetState(job.Running)
		w.ExpectDone(w.Finish(nil), 3, 0)
	}
}

func TestJobTakesBackACopyThatStopsWrites(t *testing.T) {
	for name, raise := range map[string]func(*plannertest.JobWorld){
		"the topic's setting": func(w *plannertest.JobWorld) { w.SetMinISR(3) },
		"during a failover":   func(w *plannertest.JobWorld) { w.MinISR = 3; w.Claim() },
		"the default": func(w *plannertest.JobWorld) {
			w.Step(api.TopicConfigRead{Topic: "orders"})
			w.Step(api.DefaultsChanged{MinISR: new(int32(3))})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 3)
			w.Topic("orders", 1, 5000*plannertest.MB, 1, 2)
			w.Start(w.Moves("orders", 1, 3))
			w.UntilCopying(1)
			w.Wait(2 * plannertest.Minute)
			raise(w)
			w.Wait(3 * plannertest.Second)
			w.ExpectReplicas(plannertest.Orders0, 1, 2)
			w.UntilWait(job.WaitPartition, stopsWrites+"2")
		})
	}
}

func TestJobCopiesIfWritesMayStopOrHaveStopped(t *testing.T) {
	for _, oldLeader := range []bool{false, true} {
		w := plannertest.NewJobWorld(t, 2)
		w.Topic("orders", 1, 100*plannertest.MB, 1)
		w.MinISR = 2
		w.Claim()
		w.Step(api.ChannelUp{Broker: 1, Epoch: w.Brokers[1].Epoch, Conn: uint64(w.Next()), StrictMinISR: oldLeader})
		steps := w.Moves("orders", 2)
		steps[0].AcceptWriteStop = !oldLeader
		w.Start(steps)
		w.ExpectDone(w.Finish(nil), 1, 0)
	}
}

// With the lost replica in sync again, only the copy keeps the partition from accepting writes.
func TestAutomaticRepairStopsNoWritesAfterAReturn(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 5000*plannertest.MB, 1, 2)
	w.MinISR = 3
	w.Claim()
	w.StopBroker(2)
	w.Start(w.Moves("orders", 1, 3), func(h *job.Head) { h.Offline, h.Failures = []int32{2}, []job.Failure{{Broker: 2}} })
	w.UntilCopying(1)
	w.StartBroker(2)
	w.Until("the replica is in sync", func() bool { return w.States[plannertest.Orders0].State.ISR.Has(2) })
	w.Wait(3 * plannertest.Second)
	w.ExpectReplicas(plannertest.Orders0, 1, 2)
	w.ExpectDone(w.Finish(nil), 0, 1)
}
