package planner_test

import (
	"testing"

	"baton/internal/job"
	"baton/planner"
)

const stopsWrites = "so a copy would stop its writes; lower that setting of topic orders to "

func (w *jobWorld) setMinISR(n int32) {
	w.minISR = n
	w.step(planner.TopicConfigRead{Topic: "orders", MinISR: &n})
}

func (w *jobWorld) expectNoCopy() {
	if ids := w.copying(); len(ids) > 0 {
		w.t.Fatalf("%v are being copied", ids)
	}
}

func TestJobStartsNoCopyThatStopsWrites(t *testing.T) {
	for _, size := range []int64{mb, 100 * mb} {
		w := newJobWorld(t, 2)
		w.topic("orders", 3, size, 1)
		w.minISR = 2
		w.start(w.moves("orders", 2))
		w.wait(10*second, w.expectNoCopy)
		w.claim()
		w.wait(10*second, w.expectNoCopy)
		if !w.untilWait(job.WaitPartition, stopsWrites+"1").NeedsOperator {
			t.Error("the wait needs no operator")
		}
		w.setState(job.Paused)
		w.setMinISR(1)
		w.wait(2 * minute)
		w.setState(job.Running)
		w.expectDone(w.finish(nil), 3, 0)
	}
}

func TestJobTakesBackACopyThatStopsWrites(t *testing.T) {
	for name, raise := range map[string]func(*jobWorld){
		"the topic's setting": func(w *jobWorld) { w.setMinISR(3) },
		"during a failover":   func(w *jobWorld) { w.minISR = 3; w.claim() },
		"the default": func(w *jobWorld) {
			w.step(planner.TopicConfigRead{Topic: "orders"})
			w.step(planner.DefaultsChanged{MinISR: new(int32(3))})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newJobWorld(t, 3)
			w.topic("orders", 1, 5000*mb, 1, 2)
			w.start(w.moves("orders", 1, 3))
			w.untilCopying(1)
			w.wait(2 * minute)
			raise(w)
			w.wait(3 * second)
			w.expectReplicas(orders0, 1, 2)
			w.untilWait(job.WaitPartition, stopsWrites+"2")
		})
	}
}

func TestJobCopiesIfWritesMayStopOrHaveStopped(t *testing.T) {
	for _, oldLeader := range []bool{false, true} {
		w := newJobWorld(t, 2)
		w.topic("orders", 1, 100*mb, 1)
		w.minISR = 2
		w.claim()
		w.step(planner.ChannelUp{Broker: 1, Epoch: w.brokers[1].epoch, Conn: uint64(w.next()), StrictMinISR: oldLeader})
		steps := w.moves("orders", 2)
		steps[0].AcceptWriteStop = !oldLeader
		w.start(steps)
		w.expectDone(w.finish(nil), 1, 0)
	}
}

// With the lost replica in sync again, only the copy keeps the partition from accepting writes.
func TestAutomaticRepairStopsNoWritesAfterAReturn(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 1, 5000*mb, 1, 2)
	w.minISR = 3
	w.claim()
	w.stopBroker(2)
	w.start(w.moves("orders", 1, 3), func(h *job.Head) { h.Offline, h.Failures = []int32{2}, []job.Failure{{Broker: 2}} })
	w.untilCopying(1)
	w.startBroker(2)
	w.until("the replica is in sync", func() bool { return w.states[orders0].State.ISR.Has(2) })
	w.wait(3 * second)
	w.expectReplicas(orders0, 1, 2)
	w.expectDone(w.finish(nil), 0, 1)
}
