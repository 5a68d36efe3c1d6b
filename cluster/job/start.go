package job

import (
	"math"
	"slices"

	"baton/isr"
	"baton/partition"
)

// This file says whether a step can start, and how urgent it is. Proposals and the planner ask the same functions.

// Condition is what the rules for a step know about its partition.
type Condition struct {
	Leader  int32   // isr.NoLeader if no online broker leads
	InSync  isr.Set // the ISR without the members of Offline
	Offline isr.Set // the replicas whose broker is offline, or whose log directory has failed
	Silent  isr.Set // members of the ISR that were asked, and have not answered; they are not in InSync
	// Unsteady are the members of InSync whose brokers have just returned, and may crash again.
	Unsteady isr.Set
	MinISR   int // min.insync.replicas; 0 if it is unknown
	// MinISRUnreadable: the setting cannot be read, so it may have any value.
	MinISRUnreadable bool
	StrictMinISR     bool // of the leader; see partition.NeededISR
	Gaps             partition.Gaps
	Racks            map[int32]string // Head.Racks
}

func (c Condition) countInSync(replicas []int32) (n int) {
	for _, b := range replicas {
		if c.InSync.Has(b) {
			n++
		}
	}
	return n
}

// HasFewReplicas reports whether a number of replicas may be below min.insync.replicas.
func (c Condition) HasFewReplicas(n int) bool { return c.MinISRUnreadable || n < c.MinISR }

// Obstacle is what keeps a step from starting in its partition. The receivers have to be able to take their copies, too.
type Obstacle int

// The obstacles of a step.
const (
	NoObstacle   Obstacle = iota
	NoLeader              // there is no log to copy
	BelowMinISR           // the step lowers the replication factor below min.insync.replicas
	Lagging               // a replica that stays is not in sync, so the partition needs the one that the step removes
	LastComplete          // all replicas that stay lack their oldest records
	WriteStop             // the partition would reject writes while it is copied, and the operator has not accepted that
)

// Obstacle returns why the step cannot start. For Lagging and LastComplete it also returns such a replica, and otherwise -1.
func (s *Step) Obstacle(c Condition) (_ Obstacle, broker int32) {
	switch {
	case c.Leader == isr.NoLeader:
		return NoLeader, -1
	case len(s.After) < min(len(s.Before), c.MinISR):
		return BelowMinISR, -1
	case s.RemovesLastComplete(c.Gaps):
		return LastComplete, s.After[0]
	}
	for _, b := range s.After {
		if !c.InSync.Has(b) && slices.Contains(s.Before, b) && s.needs(b, c) {
			return Lagging, b
		}
	}
	if !s.AcceptWriteStop && s.StopsWrites(c) {
		return WriteStop, -1
	}
	return NoObstacle, -1
}

// StopsWrites reports whether a partition accepts writes with acks=all without the step, and rejects them while the step copies. From
// Kafka 3.7 on, a partition with fewer replicas than min.insync.replicas needs all its replicas in sync, also those that are being added.
func (s *Step) StopsWrites(c Condition) bool {
	if !c.HasFewReplicas(len(s.Before)) {
		return false
	}
	if c.MinISRUnreadable {
		c.MinISR = math.MaxInt32
	}
	accepts := func(replicas []int32) bool {
		return c.countInSync(replicas) >= partition.NeededISR(c.MinISR, len(replicas), c.StrictMinISR)
	}
	return accepts(s.Before) && !accepts(slices.Concat(s.Before, s.Receivers()))
}

// RemovesLastComplete reports whether the step leaves only replicas with a gap. A new replica copies the leader, which has none.
func (s *Step) RemovesLastComplete(gaps partition.Gaps) bool {
	complete := func(b int32) bool { return !gaps.Has(b) }
	return len(s.After) > 0 && !slices.ContainsFunc(s.After, complete) && slices.ContainsFunc(s.Before, complete)
}

// Gain returns how many more in-sync replicas the step adds than it removes.
func (s *Step) Gain(c Condition) int { return len(s.Receivers()) - c.countInSync(s.Removed()) }

// needs reports whether the step waits for a replica that stays and is not in sync. An offline one may never return, so the step waits for
// it only if it would leave fewer in-sync replicas.
func (s *Step) needs(broker int32, c Condition) bool {
	if c.Offline.Has(broker) {
		return s.Gain(c) < 0
	}
	return s.Gain(c) <= 0 && !isr.Set(s.Removed()).SubsetOf(c.Offline)
}

// rejectsWrites does not count the new replicas, so that a step keeps its urgency until its end.
func (s *Step) rejectsWrites(c Condition) bool { return c.countInSync(s.Before) < c.MinISR }

// Repairs reports whether the step restores redundancy: the partition has an offline replica, and the step leaves it with more in-sync
// replicas. A follower that only lags does not count, because the job may be the cause.
func (s *Step) Repairs(c Condition) bool {
	return slices.ContainsFunc(s.Before, c.Offline.Has) && s.Gain(c) > 0
}

// Urgency orders steps. The lowest starts first, and equal ones keep the order of the job.
type Urgency int

// All repairs are more urgent than these.
const (
	RelievesDisk Urgency = 1<<20 + iota // the step removes a replica from a full disk, which only the caller of Step.Urgency knows
	Ordinary
)

// Urgency returns Ordinary unless the step is a repair. Of these, partitions that reject writes come first, and then those with the fewest
// in-sync replicas. Among equals, internal topics come first, because the clients of all topics need them.
func (s *Step) Urgency(c Condition) Urgency {
	if !s.Repairs(c) {
		return Ordinary
	}
	u := Urgency(2 * c.countInSync(s.Before))
	if !s.rejectsWrites(c) {
		u += RelievesDisk / 2
	}
	if !s.Internal() {
		u++
	}
	return u
}

// Internal reports whether the partition belongs to a group coordinator or a transaction coordinator.
func (s *Step) Internal() bool {
	return s.Topic == "__consumer_offsets" || s.Topic == "__transaction_state"
}
