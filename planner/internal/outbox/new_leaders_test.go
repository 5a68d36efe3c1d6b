package outbox

import (
	"testing"

	"baton/epoch"
	"baton/partition"
)

// electAfterFailure makes broker 1 the leader of t-0 in place of a broker that is offline.
func (w *world) electAfterFailure() {
	p := w.o.image.Partition(t0)
	from := p.State
	from.Leader = 3
	p.State.LeaderEpoch++
	w.o.QueueDecision(t0, p, from, nil)
	w.step(nil)
}

// They take turns, so further elections do not keep the metadata waiting.
func TestNewLeadersGoBetweenThePartsOfOverdueMetadata(t *testing.T) {
	w := newWorld(t)
	w.o.settings.MaxPerRequest = 2
	w.create("a", 1, 2)
	w.create("b", 2, 2)
	w.create("c", 2, 2)
	w.after(2 * metadataInterval)
	w.answer(1)
	w.want(1, "UpdateMetadata a-0@0 a-1@0")
	for _, want := range []string{"LeaderAndIsr t-0@4", "UpdateMetadata b-0@0 b-1@0", "LeaderAndIsr t-0@6", "UpdateMetadata c-0@0 c-1@0"} {
		w.electAfterFailure()
		w.answer(1)
		w.want(1, want)
	}
}

func TestAnOverdueRemovalIsSmallWhileNewLeadersArePending(t *testing.T) {
	w := newWorld(t)
	w.electAfterFailure()
	for n := range int32(4 * manyPartitions) {
		w.o.DeleteReplica(1, partition.ID{Topic: "x", Number: n}, epoch.LeaderDuringDelete, w)
	}
	for i := 0; i < 6 && len(w.codes) == 0; i++ {
		w.electAfterFailure()
		w.after(2 * metadataInterval)
		w.answer(1)
	}
	if len(w.codes) != manyPartitions {
		t.Errorf("the first StopReplica has %d replicas, want %d", len(w.codes), manyPartitions)
	}
}
