package whatif

import "baton/partition"

// Earlier names of what this package exports.

// Deprecated: use ControlledShutdown.
func (w *World) Leave(id int32) error { return w.ControlledShutdown(id) }

// Deprecated: use ReplicaStatus.
func (w *World) Standing(id partition.ID, broker int32) partition.ReplicaStatus {
	return w.ReplicaStatus(id, broker)
}
