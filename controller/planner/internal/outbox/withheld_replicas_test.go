package outbox

import (
	"testing"

	"baton/cluster"
	"baton/isr"
)

// withhold withholds the replica of broker 2, and queues a new leader epoch.
func (w *world) withhold() *cluster.Partition {
	p := w.o.image.Partition(t0)
	p.State.LeaderEpoch++
	w.o.WithholdReplica(2, p.Slot())
	w.o.QueueLeadership(t0, p, nil)
	w.step(nil)
	return p
}

func (w *world) wantLeader(broker, leader int32) {
	w.Helper()
	w.want(broker, "LeaderAndIsr t-0@4")
	if got := w.last[broker].Topics[0].Partitions[0].State.Leader; got != leader {
		w.Fatalf("broker %d was sent leader %d, want %d", broker, got, leader)
	}
}

func TestAHeldReplicaIsSentMetadataThenNoLeaderThenItsLeader(t *testing.T) {
	w := newWorld(t)
	w.withhold()
	w.answer(1)
	w.want(2, "UpdateMetadata t-0@4")
	w.answer(2)
	w.wantLeader(2, isr.NoLeader)
	w.answer(2)
	w.want(2, "nothing")
	w.o.Release(2, t0)
	w.step(nil) // without a tick
	w.wantLeader(2, 1)
}

// A partition that cannot be sent is not looked at in each step. It still is sent in the step in which that becomes possible.
func TestAParkedPartitionIsSentWithoutATick(t *testing.T) {
	w := newWorld(t)
	w.o.image.RemoveBroker(1)
	w.o.Unregister(1)
	p := w.withhold()
	w.answer(2)
	w.want(2, "nothing")
	if q := w.o.byBroker[2]; !q.parked.Has(p.Slot()) || !q.parkedLogs.Has(p.Slot()) {
		t.Fatal("the partition of an offline leader is not parked")
	}
	w.o.image.PutBroker(cluster.Broker{ID: 1, Epoch: 30})
	w.o.LiveChanged()
	w.step(nil)
	w.wantLeader(2, isr.NoLeader)
}
