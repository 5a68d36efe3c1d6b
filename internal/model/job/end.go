package job

import (
	"slices"
	"strings"

	"baton/isr"
)

// Copied reports whether all new replicas are in sync.
func (s *Step) Copied(inSync isr.Set) bool {
	return !slices.ContainsFunc(s.After, func(b int32) bool { return !inSync.Has(b) && !slices.Contains(s.Before, b) })
}

// Arrived reports whether all replicas of After are in sync, so that the reassignment can end.
func (s *Step) Arrived(inSync isr.Set) bool { return isr.Set(s.After).SubsetOf(inSync) }

// EndOf returns the replicas that a running change of the step leaves if it ends now, for whatever reason. It waits for no broker.
//
// They are those before the change or those after it, whichever has more in sync. If they have equally many, a complete copy stays, and an
// unfinished one goes. A complete copy may also replace another replica than planned, if the step removes that one and it has failed since.
//
// It returns nil if the change has to go on, because it would leave no replica in sync.
func (s *Step) EndOf(change *Step, c Condition) []int32 {
	if c.Leader == isr.NoLeader {
		return change.endWithoutLeader(c)
	}
	ends := []*Step{change.part(change.Before, change.Before)}
	if s.canStartFrom(change.Before) {
		for _, other := range s.Changes(change.Before, c) {
			if len(other.Receivers()) > 0 && other.Copied(c.InSync) {
				ends = append(ends, other)
			}
		}
	}
	ends = append(ends, change)
	if change.Copied(c.InSync) { // the first of equal ends wins
		slices.Reverse(ends)
	}
	var best []int32
	most := 0
	for _, end := range ends {
		worth := min(c.countInSync(end.After), len(change.After))
		if slices.ContainsFunc(end.After, func(b int32) bool { return c.InSync.Has(b) && !c.Gaps.Has(b) }) {
			worth += len(change.After) // the oldest records count more than any number of replicas without them
		}
		if o, _ := end.Obstacle(c); worth > most && o != BelowMinISR && o != LastComplete {
			best, most = end.After, worth
		}
	}
	return best
}

// endWithoutLeader removes no replica, because a partial copy may be all that is left. The reassignment goes on, unless it needs an offline
// replica: then it might never end, and would be in the way of the repair.
func (s *Step) endWithoutLeader(c Condition) []int32 {
	switch {
	case !slices.ContainsFunc(s.After, c.Offline.Has):
		return nil
	case len(s.Receivers()) == 0:
		return s.Before
	}
	return slices.Concat(s.After, s.Removed())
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
