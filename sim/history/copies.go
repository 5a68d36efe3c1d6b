package history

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

func (h *History) noteInSync(id partition.ID, isr []int32) {
	if len(h.operations.reassignments[id].adding) == 0 {
		return
	}
	for _, broker := range isr {
		h.operations.wasInSync[replicaOf{id, broker}] = true
	}
}
