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

// changeLeaderEpoch queues LeaderAndIsr and metadata for t-0, while broker 1 is busy for longer than metadata may wait.
func (w *world) changeLeaderEpoch() {
	p := w.o.image.Partition(t0)
	p.State.LeaderEpoch++
	w.o.QueueLeadership(t0, p, nil)
	w.after(2 * metadataInterval)
}

// Topics are created faster than broker 1 opens their logs.
func TestMetadataOfANewTopicDoesNotWaitForLaterTopics(t *testing.T) {
	w := newWorld(t)
	w.create("a", 1, 2)
	w.want(1, "LeaderAndIsr a-0@0")
	w.create("b", 1, 2)
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata a-0@0 a-1@0 b-0@0 b-1@0")

	w.create("c", 2)
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "LeaderAndIsr b-0@0")

	w.create("d", 1)
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata c-0@0 d-0@0")
}

// Broker 1 has a LeaderAndIsr pending all the time, for the very partition whose metadata is outdated.
func TestMetadataAfterAFailoverDoesNotWaitForLeaderAndISR(t *testing.T) {
	w := newWorld(t)
	w.register(1, 10)
	w.o.byBroker[1].justRegistered = false // it has registered under the previous controller
	w.connect(1, 3)
	w.answer(1)
	w.want(1, "LeaderAndIsr t-0@3")
	for _, want := range []string{"UpdateMetadata t-0@4", "LeaderAndIsr t-0@5", "UpdateMetadata t-0@6", "LeaderAndIsr t-0@7"} {
		w.changeLeaderEpoch()
		w.answer(1)
		w.want(1, want)
	}
}

// Clients count the partitions of a topic, so b gets a request of its own. Newer changes do not keep it waiting.
func TestOverdueMetadataLeavesOutATopicThatDoesNotFit(t *testing.T) {
	w := newWorld(t)
	w.o.settings.MaxPerRequest = 3
	w.create("a", 1)
	w.create("b", 2, 2, 2)
	for _, want := range []string{"UpdateMetadata a-0@0", "UpdateMetadata b-0@0 b-1@0 b-2@0"} {
		w.o.QueueISRChange(w.o.image.Partition(partition.ID{Topic: "a"}))
		w.o.QueueNewReplica(1, w.o.image.Partition(t0).Slot())
		w.after(2 * metadataInterval)
		w.answer(1)
		w.want(1, want)
	}
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "LeaderAndIsr t-0@3")
}

func TestMetadataOfANewTopicIncludesAPartitionThatIsBeingWritten(t *testing.T) {
	w := newWorld(t)
	w.create("a", 1, 2)
	q := w.o.byBroker[1]
	w.o.undecided.Add(w.o.image.Partition(partition.ID{Topic: "a"}).Slot())
	if body, _ := w.o.builder.metadataOf(q, &q.metadata); body.sent.Len() != 2 {
		t.Errorf("the request has %d of 2 partitions", body.sent.Len())
	}
}

func TestOverdueMetadataDoesNotWaitForDeletions(t *testing.T) {
	w := newWorld(t)
	w.o.QueueDeletion(partition.ID{Topic: "x"})
	w.create("a", 2)
	w.want(1, "UpdateMetadata x-0@0")
	w.o.QueueDeletion(partition.ID{Topic: "y"})
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata a-0@0")
}

// The broker would remove the new topic from its metadata.
func TestOverdueMetadataFollowsTheDeletionOfTheSameName(t *testing.T) {
	w := newWorld(t)
	w.create("a", 1)
	w.o.QueueDeletion(partition.ID{Topic: "b"})
	w.create("b", 2)
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata b-0@0")
	w.answer(1)
	w.want(1, "UpdateMetadata a-0@0 b-0@0")
}

// Otherwise the changes of leaders, which are sent to two brokers in one step, would overtake the metadata again and again.
func TestABrokerWithOverdueMetadataTakesNoChangeOfLeaders(t *testing.T) {
	w := newWorld(t)
	w.after(2 * metadataInterval)
	w.o.QueueISRChange(w.o.image.Partition(t0))
	w.o.Flush()
	q := w.o.byBroker[1]
	q.knowsAll, q.waitingSince[metadataTurn], q.answeredAt = false, 1, 2
	if w.o.scheduler.takesLeaderAndISR(q) {
		t.Error("broker 1 is sent LeaderAndIsr before its overdue metadata")
	}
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
	w.want(1, "UpdateMetadata a-0@0 a-1@0 t-0@3")

	w.o.QueueISRChange(w.o.image.Partition(t0))
	w.answer(1)
	w.want(1, "LeaderAndIsr a-0@0")
	w.create("b", 1)
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata b-0@0 t-0@3")
}

func TestADeletionDoesNotRestartTheWaitOfOtherMetadata(t *testing.T) {
	w := newWorld(t)
	w.create("a", 1)
	w.create("b", 1)
	w.o.QueueDeletion(partition.ID{Topic: "deleted"})
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata a-0@0 b-0@0")
	w.answer(1)
	w.want(1, "UpdateMetadata deleted-0@0")
}

// Otherwise the successor of a leader on this broker could be sent its LeaderAndIsr first, and both would accept writes.
func TestABrokerWithPartOfItsFirstMetadataTakesLeaderAndISR(t *testing.T) {
	w := newWorld(t)
	w.after(2 * metadataInterval)
	w.o.QueueISRChange(w.o.image.Partition(t0))
	w.o.Flush()
	q := w.o.byBroker[1]
	q.knowsAll, q.waitingSince[metadataTurn] = false, 1
	if !w.o.scheduler.takesLeaderAndISR(q) {
		t.Error("broker 1 waits for metadata that it is not sent before LeaderAndIsr")
	}
}
