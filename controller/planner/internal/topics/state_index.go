package topics

import (
	"slices"

	"baton/controller/api"
	"baton/partition"
)

// stateIndex finds the states that were read by partition. The states and the searches are usually in the same order, topic by topic. In a
// large cluster, building a map would take more time than everything else that a claim does with the states.
type stateIndex struct {
	states    []api.StateRead
	next      int                  // the position after the state that was found last
	positions map[partition.ID]int // only if the states are not sorted
}

// IndexStates prepares the states that were read for ApplyTopicZnode.
func IndexStates(states []api.StateRead) *stateIndex {
	x := &stateIndex{states: states}
	if !slices.IsSortedFunc(states, compareStates) {
		x.positions = make(map[partition.ID]int, len(states))
		for i := range states {
			x.positions[states[i].ID] = i
		}
	}
	return x
}

func compareStates(a, b api.StateRead) int { return partition.Compare(a.ID, b.ID) }

// Of returns the state of a partition, nil if none was read. A nil index has no states. It tries the state after the last result first,
// because a claim asks for nearly all of them in order.
func (x *stateIndex) Of(id partition.ID) *api.StateRead {
	if x == nil {
		return nil
	}
	at := x.next
	if at >= len(x.states) || x.states[at].ID != id {
		var found bool
		if x.positions != nil {
			at, found = x.positions[id]
		} else {
			at, found = slices.BinarySearchFunc(x.states, id, func(s api.StateRead, id partition.ID) int { return partition.Compare(s.ID, id) })
		}
		if !found {
			return nil
		}
	}
	x.next = at + 1
	return &x.states[at]
}
