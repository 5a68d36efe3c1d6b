package history

import (
	"slices"

	"baton/partition"
)

// Earlier names of what this package exports.

// Deprecated: use Unregistered.
const Gone = Unregistered

// Deprecated: use CheckSent.
func (h *History) Told(epoch int32, id partition.ID, topic [16]byte, version int32) string {
	return h.CheckSent(epoch, id, topic, version)
}

// Deprecated: use MayHaveOrphanedLog.
func (h *History) MayStray(id partition.ID, broker int32) bool {
	return h.MayHaveOrphanedLog(id, broker)
}

// MayRemember reports whether a broker may still have metadata of a partition of a deleted topic.
//
// Deprecated: use MayHaveMetadata.
func (h *History) MayRemember(topic string, broker int32) bool {
	h.mu.Lock()
	var ids []partition.ID
	for id := range h.operations.deletions {
		if id.Topic == topic {
			ids = append(ids, id)
		}
	}
	h.mu.Unlock()
	return slices.ContainsFunc(ids, func(id partition.ID) bool { return h.MayHaveMetadata(id, broker) })
}

// Deprecated: use MarkedForDeletion.
func (h *History) Doomed(name string) bool { return h.MarkedForDeletion(name) }

// LogsOnOfflineBrokers reports whether an offline broker may still have a log of a topic's partition without being a replica.
//
// Deprecated: use MayHaveOrphanedLog.
func (h *History) LogsOnOfflineBrokers(topic string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for r, p := range h.operations.removed {
		if _, online := h.brokers[r.broker]; r.id.Topic == topic && p.mayRemain && !online {
			return true
		}
	}
	return false
}
