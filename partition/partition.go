// Package partition defines a partition's identity, assignment and state, and decides which replica leads it (Elect).
//
// The package is part of the pure core: no I/O, no clock, no goroutines.
package partition

import (
	"cmp"
	"strconv"

	"baton/epoch"
	"baton/isr"
	"baton/partition/election"
)

// ID is Kafka's TopicPartition.
type ID struct {
	Topic  string
	Number int32
}

// String returns Kafka's form, topic-number.
func (id ID) String() string { return id.Topic + "-" + strconv.Itoa(int(id.Number)) }

// Compare orders by topic, then by number. It gives results that come from a map a fixed order.
func Compare(a, b ID) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Number, b.Number))
}

// Assignment is Kafka's ReplicaAssignment. Replicas is the full list in preference order. Adding and Removing are
// non-empty only during a reassignment (KIP-455).
type Assignment struct {
	Replicas []int32
	Adding   []int32
	Removing []int32
}

// Reassigning reports whether a reassignment of this partition is in progress.
func (a *Assignment) Reassigning() bool { return len(a.Adding)+len(a.Removing) > 0 }

// State is the content of a partition's state znode.
type State struct {
	isr.LeaderAndISR
	// ControllerEpoch is the epoch of the controller that elected the leader. It may be older than the current
	// controller epoch and is sent to brokers unchanged.
	ControllerEpoch epoch.Controller
	// LostRecords: the partition is offline and every in-sync replica has lost records, so none of them may lead. The
	// state znode then has an empty ISR, from which Kafka's own controller elects no leader either.
	LostRecords bool
	// Damaged is nil unless the partition is offline and some of its in-sync replicas have lost a part of their records. Most of them have
	// left the ISR, so that Kafka's own controller elects an intact one. They can still lead if no such replica returns.
	Damaged *isr.Set
	// Committed is the last high watermark that a Baton has read before the partition went offline, nil if it is online or if none is known.
	// With it, a Baton that has just started finds the same losses as its predecessor.
	Committed *election.HighWatermark
}

// WithCommitted returns the state as it is stored, given the writer's last sample of the high watermark, which may be nil.
func (s State) WithCommitted(sampled *election.HighWatermark) State {
	if s.Leader == isr.NoLeader && sampled != nil && (s.Committed == nil || s.Committed.End < sampled.End) {
		s.Committed = sampled
	}
	return s
}

// DamagedReplicas returns the members of Damaged.
func (s *State) DamagedReplicas() isr.Set {
	if s.Damaged == nil {
		return nil
	}
	return *s.Damaged
}

// WasInSync reports whether a replica is in the ISR, or has left it only because it has lost records while the partition was offline.
func (s *State) WasInSync(broker int32) bool {
	return s.ISR.Has(broker) || s.DamagedReplicas().Has(broker)
}

// SameZnode compares everything in the znode that the planner decides. The PartitionEpoch is the znode's version and is not compared.
func (s State) SameZnode(o State) bool {
	return s.ControllerEpoch == o.ControllerEpoch && s.LostRecords == o.LostRecords && s.SameContent(o.LeaderAndISR) &&
		s.DamagedReplicas().Equal(o.DamagedReplicas())
}
