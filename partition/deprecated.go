package partition

import "baton/isr"

// Earlier names of what this package exports.

// Deprecated: use UsableBroker.
type Place = UsableBroker

// Deprecated: use Restarted.
const Lapsed = Restarted

// Deprecated: use ShuttingDown.
const Leaving = ShuttingDown

// Deprecated: use Unreadable.
const Unread = Unreadable

// Deprecated: use LogsCompared.
const ByLogs = LogsCompared

// Deprecated: use NotAssigned.
const NoReplica = NotAssigned

// Deprecated: use IsUnreadable.
const IsUnread = IsUnreadable

// Deprecated: use IsShuttingDown.
const IsLeaving = IsShuttingDown

// Deprecated: use ErrInvalidPartitions.
var ErrPartitions = ErrInvalidPartitions

// Deprecated: use ErrInvalidReplicationFactor.
var ErrFactor = ErrInvalidReplicationFactor

// Deprecated: use ErrTooFewBrokers.
var ErrTooFew = ErrTooFewBrokers

// Deprecated: use ErrMixedRacks.
var ErrRacks = ErrMixedRacks

// Deprecated: use AssignReplicas.
func Assign(brokers []UsableBroker, n int32, factor int16, seed uint64) ([][]int32, error) {
	return AssignReplicas(brokers, n, factor, seed)
}

// Deprecated: use AssignAddedPartitions.
func Extend(brokers []UsableBroker, have, n int32, factor int16, leader int32) ([][]int32, error) {
	return AssignAddedPartitions(brokers, have, n, factor, leader)
}

// Deprecated: use ElectPreferred.
func Preferred(in Input) (out isr.LeaderAndISR, ok bool) { return ElectPreferred(in) }

// Deprecated: use TransferLeadership.
func Give(in Input, id int32) (out isr.LeaderAndISR, ok bool) { return TransferLeadership(in, id) }

// Deprecated: use InitialState.
func First(replicas []int32, status func(int32) ReplicaStatus) (isr.LeaderAndISR, bool) {
	return InitialState(replicas, status)
}

// Deprecated: use AdvanceReassignment.
func Move(a *Assignment, in Input) (isr.LeaderAndISR, Strategy) { return AdvanceReassignment(a, in) }

// Deprecated: use RemovedReplicas.
func Unneeded(before, after *Assignment) []int32 { return RemovedReplicas(before, after) }

// Deprecated: use OriginReplicas.
func (a *Assignment) Origin() []int32 { return a.OriginReplicas() }

// Deprecated: use TargetReplicas.
func (a *Assignment) Target() []int32 { return a.TargetReplicas() }

// Deprecated: use TargetReached.
func (a *Assignment) Settled(s isr.LeaderAndISR) bool { return a.TargetReached(s) }

// Deprecated: use VisibleAssignment.
func (a *Assignment) Told(s isr.LeaderAndISR) *Assignment { return a.VisibleAssignment(s) }

// Deprecated: use ReplicaStatus.
type Standing = ReplicaStatus
