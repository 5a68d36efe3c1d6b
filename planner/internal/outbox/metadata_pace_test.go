package outbox

import (
	"math"
	"testing"

	"baton/cluster"
	"baton/isr"
	"baton/partition"
)

// create queues a new topic with one partition on each of some brokers.
func (w *world) create(name string, leaders ...int32) {
	t := cluster.Topic{Name: name}
	for n, b := range leaders {
		t.Partitions = append(t.Partitions, cluster.Partition{Number: int32(n), Known: true, Decided: math.MaxInt64,
			Assignment: &partition.Assignment{Replicas: []int32{b}},
			State:      partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: b, ISR: []int32{b}}}})
	}
	w.o.image.PutTopic(t)
	for n := range leaders {
		w.o.QueueFirstState(w.o.image.Partition(partition.ID{Topic: name, Number: int32(n)}))
	}
	w.step(nil)
}

// Topics are created faster than broker 1 opens their logs. It is sent each topic's metadata as a whole, after the topic's LeaderAndIsr.
func TestMetadataOfANewTopicDoesNotWaitForLaterTopics(t *testing.T) {
	w := newWorld(t)
	w.create("a", 1, 2)
	w.want(1, "LeaderAndIsr a-0@0")
	w.create("b", 1, 2)
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata a-0@0 a-1@0")

	w.create("c", 2)
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "LeaderAndIsr b-0@0") // metadata does not hold up LeaderAndIsr either

	w.create("d", 1, 2)
	w.o.QueueISRChange(w.o.image.Partition(t0))
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata b-0@0 b-1@0 c-0@0 t-0@3")
}

func TestOverdueMetadataLeavesOutATopicThatDoesNotFit(t *testing.T) {
	w := newWorld(t)
	w.o.settings.MaxPerRequest = 3
	w.create("a", 1)
	w.create("b", 2, 2, 2)
	w.create("c", 1)
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata a-0@0")
}

// A new controller sends metadata after its first LeaderAndIsr. Until then, clients may be sent to a leader that has failed.
func TestMetadataAfterAFailoverDoesNotWaitForNewTopics(t *testing.T) {
	w := newWorld(t)
	w.register(1, 10)
	w.o.byBroker[1].justRegistered = false // it has registered under the previous controller
	w.connect(1, 3)
	w.answer(1)
	w.want(1, "LeaderAndIsr t-0@3")
	w.create("a", 1, 2)
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata t-0@3")

	w.o.QueueISRChange(w.o.image.Partition(t0))
	w.answer(1)
	w.want(1, "LeaderAndIsr a-0@0")
	w.create("b", 1)
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata a-0@0 a-1@0 t-0@3")
}

func TestADeletionDoesNotRestartTheWaitOfOtherMetadata(t *testing.T) {
	w := newWorld(t)
	w.create("a", 1)
	w.create("b", 1)
	w.o.QueueDeletion(partition.ID{Topic: "deleted"})
	w.after(2 * metadataInterval)
	w.answer(1)
	w.answer(1) // the deletion
	w.want(1, "UpdateMetadata a-0@0")
}

// Otherwise the successor of a leader on this broker could be sent its LeaderAndIsr first, and both would accept writes.
func TestABrokerWithPartOfItsFirstMetadataTakesLeaderAndISR(t *testing.T) {
	w := newWorld(t)
	w.after(2 * metadataInterval)
	w.o.QueueISRChange(w.o.image.Partition(t0))
	w.o.Flush()
	q := w.o.byBroker[1]
	q.knowsAll, q.metadataSince = false, 1
	if !w.o.takesLeaderAndISR(q) {
		t.Error("broker 1 waits for metadata that it is not sent before LeaderAndIsr")
	}
}
