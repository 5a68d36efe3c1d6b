package outbox

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// pendingKinds queue one more request of each kind for broker 1, about partition n of a topic that only this kind uses.
var pendingKinds = map[string]func(w *world, n int32){
	"UpdateMetadata deleted": func(w *world, n int32) { w.o.QueueDeletion(partition.ID{Topic: "deleted", Number: n}) },
	"LeaderAndIsr led":       func(w *world, n int32) { w.o.QueueNewReplica(1, w.slot("led", n)) },
	"LeaderAndIsr withheld":  func(w *world, n int32) { w.o.WithholdReplica(1, w.slot("withheld", n)) },
	"StopReplica delete removed": func(w *world, n int32) {
		w.o.DeleteReplica(1, partition.ID{Topic: "removed", Number: n}, epoch.LeaderDuringDelete, w)
	},
	"UpdateMetadata changed": func(w *world, n int32) {
		w.o.byBroker[1].metadata.Add(w.slot("changed", n))
	},
	"StopReplica stopped": func(w *world, n int32) { w.o.byBroker[1].stopReplica.Add(w.slot("stopped", n)) },
}

const busyRequests = 8

func (w *world) slot(topic string, n int32) int32 {
	return w.o.image.Partition(partition.ID{Topic: topic, Number: n}).Slot()
}

// newBusyWorld has the topics of pendingKinds. Broker 1 follows them, and shuts down.
func newBusyWorld(t *testing.T) *world {
	w := newWorld(t)
	for _, name := range []string{"led", "withheld", "changed", "stopped"} {
		topic := cluster.Topic{Name: name}
		for n := range int32(busyRequests) {
			topic.Partitions = append(topic.Partitions, cluster.Partition{Number: n, Known: true, Decided: math.MaxInt64,
				Assignment: &partition.Assignment{Replicas: []int32{2, 1}},
				State:      partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: 2, ISR: []int32{2}}}})
		}
		w.o.image.PutTopic(topic)
	}
	w.o.image.SetShuttingDown(1)
	return w
}

func TestNoKindOfRequestWaitsForAnEndlessStreamOfAnother(t *testing.T) {
	for stream, queueStream := range pendingKinds {
		for kind, queue := range pendingKinds {
			w := newBusyWorld(t)
			queueStream(w, 0)
			w.step(nil)
			queue(w, busyRequests-1)
			sent := false
			for n := int32(1); n <= 4 && !sent; n++ {
				queueStream(w, n)
				w.step(nil)
				w.after(metadataInterval / 2)
				w.answer(1)
				sent = strings.HasPrefix(w.inFlight(1), kind)
			}
			if !sent {
				t.Errorf("%q waits for %q", kind, stream)
			}
		}
	}
}

func TestAllKindsOfRequestsTakeTurns(t *testing.T) {
	w := newBusyWorld(t)
	var sent []string
	for n := range int32(busyRequests) {
		for _, queue := range pendingKinds {
			queue(w, n)
		}
		w.step(nil)
		sent = append(sent, w.inFlight(1))
		w.after(2 * metadataInterval)
		w.answer(1)
	}
	for kind := range pendingKinds {
		if !strings.Contains(fmt.Sprint(sent), kind) {
			t.Errorf("%q is not among %q", kind, sent)
		}
	}
}

func TestTheListOfLiveBrokersDoesNotWaitForAllLeaderAndISR(t *testing.T) {
	w := newBusyWorld(t)
	w.o.QueueNewReplica(1, w.slot("stopped", 0))
	w.register(3, 12)
	w.step(nil)
	w.o.QueueNewReplica(1, w.slot("stopped", 1))
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata")
}

// The broker would fetch again after the LeaderAndIsr.
func TestAnOverdueStopReplicaFollowsTheLeaderAndISROfItsPartition(t *testing.T) {
	w := newBusyWorld(t)
	w.o.QueueNewReplica(1, w.slot("led", 0))
	w.o.byBroker[1].stopReplica.Add(w.slot("stopped", 0))
	w.o.byBroker[1].stopReplica.Add(w.slot("stopped", 1))
	w.step(nil)
	w.o.QueueNewReplica(1, w.slot("stopped", 0))
	w.after(2 * metadataInterval)
	for _, want := range []string{"StopReplica stopped-1@0", "LeaderAndIsr stopped-0@0", "StopReplica stopped-0@0"} {
		w.answer(1)
		w.want(1, want)
	}
}

func TestAnOverdueRequestFollowsTheDeletionOfItsPartition(t *testing.T) {
	for topic, queue := range map[string]func(*world, int32){
		"led": pendingKinds["LeaderAndIsr led"], "removed": pendingKinds["StopReplica delete removed"],
	} {
		w := newBusyWorld(t)
		w.o.QueueDeletion(partition.ID{Topic: "x"})
		queue(w, 0)
		w.step(nil)
		w.o.QueueDeletion(partition.ID{Topic: topic})
		w.after(2 * metadataInterval)
		w.answer(1)
		w.want(1, "UpdateMetadata "+topic+"-0@0")
	}
}

// Broker 2 is sent its metadata at once. Broker 1 is busy, and has one more partition pending by the time its metadata is overdue.
func TestOverdueMetadataSharesTheBodyOfAnotherBroker(t *testing.T) {
	w := newBusyWorld(t)
	changed := func(n int32) { w.o.QueueISRChange(w.o.image.Partition(partition.ID{Topic: "changed", Number: n})) }
	for n := range int32(busyRequests) {
		w.o.byBroker[1].inMetadata.Add(w.slot("changed", n))
	}
	w.o.QueueNewReplica(1, w.slot("led", 0))
	changed(0)
	changed(1)
	w.step(nil)
	changed(2)
	w.o.QueueNewReplica(1, w.slot("led", 1))
	w.after(2 * metadataInterval)
	w.answer(1)
	if w.want(1, "UpdateMetadata changed-0@0 changed-1@0"); w.last[1].Body != w.last[2].Body {
		t.Error("the body is encoded again")
	}
	w.answer(1)
	w.want(1, "UpdateMetadata changed-2@0")
}
