package outbox

import (
	"testing"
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
