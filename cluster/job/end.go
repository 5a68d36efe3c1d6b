package job

import (
	"slices"
	"strings"

	"baton/isr"
	"baton/partition"
)

// Copied reports whether all new replicas are in sync.
func (s *Step) Copied(inSync isr.Set) bool {
	return !slices.ContainsFunc(s.After, func(b int32) bool { return !inSync.Has(b) && !slices.Contains(s.Before, b) })
}

// Arrived reports whether all replicas of After are in sync, so that the reassignment can end.
func (s *Step) Arrived(inSync isr.Set) bool { return isr.Set(s.After).SubsetOf(inSync) }

// Ending returns the assignment that a running change of the step leaves if it ends now, for whatever reason. replicas are all that the
// partition has. It waits for no broker: the in-sync replicas that cannot leave yet stay as spares.
//
// The change keeps its copies if all are complete, and is taken back otherwise, unless only the other end needs no spares. A complete copy
// may also replace another replica than planned, if the step removes that one and it has failed since.
//
// It returns nil while the partition has no leader, or no in-sync replica answers, because a partial copy may be all that is left.
func (s *Step) Ending(change *Step, replicas []int32, c Condition) (best *partition.Assignment) {
	if c.Leader == isr.NoLeader || len(c.InSync) == 0 {
		return nil
	}
	for _, end := range s.endsOf(change, c) {
		if a := change.withSpares(end, replicas, c); best == nil || best.Reassigning() && !a.Reassigning() {
			best = a
		}
	}
	return best
}

// endsOf returns the replicas with which a change may end, the best first. A change that a repair has inherited ends where the step of the
// repair can go on.
func (s *Step) endsOf(change *Step, c Condition) [][]int32 {
	ends := slices.Concat([][]int32{change.Before}, s.withCompleteCopies(change.Before, c), [][]int32{change.After})
	if change.Copied(c.InSync) && !s.Cancelled {
		slices.Reverse(ends)
	}
	ends = slices.DeleteFunc(ends, func(end []int32) bool {
		o, _ := change.part(change.Before, end).Obstacle(c)
		return o == BelowMinISR || o == LastComplete
	})
	if !s.isTakeBack() && slices.ContainsFunc(ends, s.passes) {
		return slices.DeleteFunc(ends, func(end []int32) bool { return !s.passes(end) })
	}
	return ends
}

// passes reports whether some replicas, in any order, are the start of the step, its end, or between the two.
func (s *Step) passes(replicas []int32) bool {
	return s.canStartFrom(replicas) || sameSet(replicas, s.After)
}

// withCompleteCopies returns the replicas to which the step's most urgent changes lead, as far as their copies are in sync. Only a
// reassignment of an earlier release has more than one.
func (s *Step) withCompleteCopies(replicas []int32, c Condition) (ends [][]int32) {
	for s.canStartFrom(replicas) {
		changes := s.Changes(replicas, c)
		i := slices.IndexFunc(changes, func(change *Step) bool { return len(change.Receivers()) > 0 && change.Copied(c.InSync) })
		if i < 0 {
			break
		}
		replicas = changes[i].After
		ends = append(ends, replicas)
	}
	return ends
}

// IsRepair reports whether `repair` has proposed the job.
func (h *Head) IsRepair() bool { return strings.HasPrefix(h.Command, "repair") }

// FactorOf returns the replication factor of a partition whose step is not done. A repair lowers it only to remove a surplus.
func (h *Head) FactorOf(s *Step) int {
	if h.IsRepair() {
		return len(s.After)
	}
	return max(len(s.Before), len(s.After))
}
