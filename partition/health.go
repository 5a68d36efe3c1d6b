package partition

import (
	"slices"

	"baton/isr"
)

// Condition is what the health of a partition depends on.
type Condition struct {
	Replicas []int32
	Adding   int // how many of them a reassignment adds
	Leader   int32
	InSync   int
	// PreferredIsNew: a reassignment adds the preferred leader, and it is not in sync yet.
	PreferredIsNew bool
	// LeaderOnline: the leader is registered, is not suspected to have ended, and its log directory works.
	LeaderOnline bool
	New          bool // it has no state yet
	Marked       bool // its topic is marked for deletion
	Deleting     bool // and the deletion has started
	MinISR       int
	StrictMinISR bool // see NeededISR
}

// Health is what needs attention about a partition. As in the output of `kafka-topics --describe`, the states do not exclude each other.
type Health struct {
	Offline         bool
	UnderMinISR     bool // the ISR is too small for writes with acks=all
	UnderReplicated bool // replicas that are being added do not count
	NotPreferred    bool // the preferred leader does not lead
}

// Health is the only definition of these states: metrics, status, lists of partitions and the web page all count by it.
func (c Condition) Health() Health {
	if c.Deleting || c.New {
		return Health{Offline: !c.Deleting}
	}
	return Health{
		Offline:         c.Leader == isr.NoLeader || !c.LeaderOnline,
		UnderMinISR:     c.InSync < NeededISR(c.MinISR, len(c.Replicas), c.StrictMinISR),
		UnderReplicated: c.InSync < len(c.Replicas)-c.Adding,
		NotPreferred:    !c.Marked && !c.PreferredIsNew && len(c.Replicas) > 0 && c.Leader != c.Replicas[0],
	}
}

// PreferredIsNew reports whether a reassignment still copies the preferred leader. Kafka does not count such a partition as imbalanced.
func (a *Assignment) PreferredIsNew(inSync []int32) bool {
	return len(a.Replicas) > 0 && slices.Contains(a.Adding, a.Replicas[0]) && !slices.Contains(inSync, a.Replicas[0])
}

// NeededISR returns how many in-sync replicas writes with acks=all need. Leaders before Kafka 3.7 are strict: they demand min.insync.replicas even if the
// partition has fewer replicas.
func NeededISR(minISR, replicas int, strict bool) int {
	if strict {
		return minISR
	}
	return min(minISR, replicas)
}
