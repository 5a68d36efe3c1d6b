package zkhistory

import (
	"slices"

	"baton/partition"
)

// IsUnfinishedCopy reports whether a job is adding a replica that has not been in the ISR yet. The copies of other tools would exist
// without Baton, too.
func (h *History) IsUnfinishedCopy(id partition.ID, broker int32) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.isUnfinishedCopy(id, broker)
}

func (h *History) isUnfinishedCopy(id partition.ID, broker int32) bool {
	return slices.Contains(h.operations.reassignments[id].adding, broker) && !h.operations.wasInSync[replicaOf{id, broker}] &&
		h.stepOf(id) != nil && !h.jobs.foreign[id]
}

// NeverJoined reports whether a replica is an unfinished copy, or was one when its job ended, and has not been in the ISR since.
func (h *History) NeverJoined(id partition.ID, broker int32) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.operations.neverJoined[replicaOf{id, broker}]
}

func (h *History) noteInSync(id partition.ID, isr []int32) {
	for _, broker := range h.operations.reassignments[id].adding {
		if h.stepOf(id) != nil { // the reassignment can outlast its step, when a repair replaces the job
			h.operations.neverJoined[replicaOf{id, broker}] = h.isUnfinishedCopy(id, broker)
		}
	}
	for _, broker := range isr {
		delete(h.operations.neverJoined, replicaOf{id, broker})
	}
	if len(h.operations.reassignments[id].adding) == 0 {
		return
	}
	for _, broker := range isr {
		h.operations.wasInSync[replicaOf{id, broker}] = true
	}
}
