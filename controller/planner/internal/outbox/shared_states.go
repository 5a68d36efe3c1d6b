package outbox

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
)

// sharedStates are the newest states that were sent, by slot. The replicas of a partition, and then all brokers, are sent the same state.
// Sharing it takes a quarter of the memory that copies take. That matters at a claim and after a broker failure, when many states are sent.
type sharedStates struct {
	last   []*api.PartitionState
	unused []api.PartitionState // spare states, which are allocated many at a time
}

// of returns a partition's state for a request. It reuses the last one if that is still correct. A request ignores the fields of other
// kinds of requests, so these may differ. offline returns the offline replicas.
func (r *sharedStates) of(kind api.RequestKind, slot int32, p *cluster.Partition, isNew bool,
	offline func(*cluster.Partition) []int32) *api.PartitionState {
	if int(slot) >= len(r.last) {
		r.last = append(r.last, make([]*api.PartitionState, slot+1)...) // at least twice as many, so that it is copied seldom
	}
	// If the assignment was the visible one with this state, it still is. Another visible one is a new list each time.
	if last := r.last[slot]; last != nil && last.Number == p.Number && last.Assignment == p.Assignment &&
		last.State.PartitionEpoch == p.State.PartitionEpoch && last.State.SameZnode(p.State) &&
		(kind != api.LeaderAndISR || last.IsNew == isNew) && (kind != api.UpdateMetadata || slices.Equal(last.Offline, offline(p))) {
		return last
	}
	if len(r.unused) == 0 {
		r.unused = make([]api.PartitionState, 64)
	}
	row := &r.unused[0]
	r.unused = r.unused[1:]
	row.Number, row.State, row.Assignment, row.IsNew, row.Offline = p.Number, p.State, p.VisibleAssignment(), isNew, offline(p)
	r.last[slot] = row
	return row
}

// freeSharedStates frees the memory. It is for when no broker has to be sent a state.
func (bu *builder) freeSharedStates() { bu.rows = sharedStates{} }
