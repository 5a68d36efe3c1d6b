package outbox

import (
	"baton/cluster"
	"baton/partition"
)

// replacements has the partitions whose leader was replaced, and may still accept records because it has not been sent its successor.
// replaced_leaders.go and two_epochs.go order the requests by it.
type replacements struct {
	// predecessors has the replaced leaders by slot. Each partition in the other fields has an entry.
	predecessors map[int32][]int32
	waiting      newEpochs     // the new leader waits for its predecessors, until the time limit
	stayInSync   cluster.Slots // a predecessor stays in the ISR, so it is sent its request in the same step as the new leader
	// earlier has the state that the predecessors are sent before the current one. Such a partition is not in stayInSync.
	earlier map[int32]partition.State
}

// delays reports whether a partition's new leader may still have to wait for a predecessor.
func (r *replacements) delays(slot int32) bool { return r.waiting.has(slot) }

func (r *replacements) hasEarlierEpoch(slot int32) bool {
	_, ok := r.earlier[slot]
	return ok
}

// forget drops the predecessors of a partition, and ends all waits for them.
func (r *replacements) forget(slot int32) {
	r.waiting.remove(slot)
	r.stayInSync.Remove(slot)
	delete(r.predecessors, slot)
	delete(r.earlier, slot)
}

// verify checks what the comments of the fields promise, and returns the sets whose partitions have to be in the image.
func (r *replacements) verify(require func(holds bool, otherwise string)) []*cluster.Slots {
	sets := []*cluster.Slots{&r.waiting.young, &r.waiting.old, &r.stayInSync}
	for _, set := range sets {
		for slot := range set.All() {
			require(len(r.predecessors[slot]) > 0, "a replaced leader is not known")
		}
	}
	for slot := range r.earlier {
		require(len(r.predecessors[slot]) > 0 && !r.stayInSync.Has(slot), "an earlier leader epoch is kept for no replaced leader")
	}
	return sets
}
