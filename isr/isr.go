// Package isr defines the leader and the in-sync replicas of a partition, as its state znode has them, and the rules
// for accepting a leader's request to change them (AlterPartition).
//
// The package is part of the pure core: no I/O, no clock, no goroutines.
//
// Some error codes freeze a leader's ISR, so Baton never sends them; see Verdict.
package isr

import (
	"fmt"
	"slices"

	"baton/epoch"
)

// NoLeader is the leader of an offline partition.
const NoLeader int32 = -1

// LeaderDuringDelete is the leader in UpdateMetadata requests for a partition whose topic is being deleted. Brokers
// remove the partition from their metadata. It is never written to ZooKeeper.
const LeaderDuringDelete int32 = -2

// Recovery tells whether the partition's leader came from an unclean election and has not finished its recovery
// (KIP-704).
type Recovery int8

// The values in LeaderAndIsr requests (v6 and later) and in the state znode.
const (
	Recovered  Recovery = 0
	Recovering Recovery = 1
)

// Set is a list of distinct broker ids. It keeps ZooKeeper's order, because brokers compare ISRs as lists.
type Set []int32

// Has reports whether id is a member.
func (s Set) Has(id int32) bool { return slices.Contains(s, id) }

// Filter returns the members for which keep is true, in the same order. It does not change the receiver.
func (s Set) Filter(keep func(int32) bool) Set {
	out := make(Set, 0, len(s))
	for _, id := range s {
		if keep(id) {
			out = append(out, id)
		}
	}
	return out
}

// Any reports whether is returns true for at least one member.
func (s Set) Any(is func(int32) bool) bool { return slices.ContainsFunc(s, is) }

// Equal compares the members and their order.
func (s Set) Equal(o Set) bool { return slices.Equal(s, o) }

// SubsetOf reports whether every member of s is in o.
func (s Set) SubsetOf(o []int32) bool {
	if len(s) == len(o) && len(s) > 0 && &s[0] == &o[0] {
		return true // the common case: the ISR shares the assignment's list
	}
	for _, id := range s {
		if !slices.Contains(o, id) {
			return false
		}
	}
	return true
}

// Distinct reports whether no id occurs twice.
func (s Set) Distinct() bool {
	if len(s) <= 8 { // the usual ISR needs no memory
		for i, id := range s {
			if s[:i].Has(id) {
				return false
			}
		}
		return true
	}
	// Sorting keeps this fast for a request with a million ids.
	sorted := slices.Sorted(slices.Values(s))
	return len(slices.Compact(sorted)) == len(s)
}

// LeaderAndISR is the content of a partition's state znode without the controller epoch.
//
// Invariants of a value that ZooKeeper has acknowledged: the ISR is not empty; Leader is NoLeader or a member of the
// ISR; LeaderEpoch never decreases; PartitionEpoch is the dataVersion at which the value was read or written.
type LeaderAndISR struct {
	Leader         int32
	LeaderEpoch    epoch.Leader
	ISR            Set
	Recovery       Recovery
	PartitionEpoch epoch.Partition
}

// String returns the form used in logs and golden files.
func (l LeaderAndISR) String() string {
	s := fmt.Sprintf("leader=%d epoch=%d isr=%v version=%d", l.Leader, l.LeaderEpoch, []int32(l.ISR), l.PartitionEpoch)
	if l.Recovery == Recovering {
		s += " recovering"
	}
	return s
}

// SameContent compares everything except the PartitionEpoch.
func (l LeaderAndISR) SameContent(o LeaderAndISR) bool {
	return l.Leader == o.Leader && l.LeaderEpoch == o.LeaderEpoch && l.Recovery == o.Recovery && l.ISR.Equal(o.ISR)
}
