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
// They are those before the change or those after it, whichever is worth more. If they are equal, the change keeps its copies if all are
// complete and the step wants one of them, and is taken back otherwise. A complete copy may also replace another replica than planned, if
// the step removes that one and it has failed since.
//
// It returns nil if the change has to go on, because it would leave no replica in sync.
func (s *Step) EndOf(change *Step, c Condition) []int32 {
	if c.Leader == isr.NoLeader {
		return change.endWithoutLeader(c)
	}
	ends := slices.Concat([][]int32{change.Before}, s.withCompleteCopies(change.Before, c), [][]int32{change.After})
	if change.Copied(c.InSync) && !s.needsOthersThan(change) { // the first of equal ends wins
		slices.Reverse(ends)
	}
	ends = slices.DeleteFunc(ends, func(end []int32) bool { return !change.mayEndWith(end, c) })
	if len(ends) == 0 {
		return nil
	}
	return slices.MaxFunc(ends, func(a, b []int32) int { return slices.Compare(change.worthOf(a, c), change.worthOf(b, c)) })
}

// needsOthersThan reports whether the step has receivers, and a change has only others. A repair can inherit such a change.
func (s *Step) needsOthersThan(change *Step) bool {
	wanted, copies := isr.Set(s.Receivers()), isr.Set(change.Receivers())
	return len(wanted) > 0 && len(copies) > 0 && !copies.Any(wanted.Has)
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

// mayEndWith reports whether a change can end with some replicas. A leader that answers never gives way to them if one of them is silent,
// because that one might be elected.
func (s *Step) mayEndWith(replicas isr.Set, c Condition) bool {
	o, _ := s.part(s.Before, replicas).Obstacle(c)
	risksLeader := c.InSync.Has(c.Leader) && !replicas.Has(c.Leader) && replicas.Any(c.Silent.Has)
	return c.countInSync(replicas) > 0 && o != BelowMinISR && o != LastComplete && !risksLeader
}

// worthOf ranks the ends of a change: by whether they keep the oldest records, by their in-sync replicas up to the new factor, and then by
// their silent ones, which may only be slow.
func (s *Step) worthOf(replicas isr.Set, c Condition) []int {
	complete := replicas.Filter(func(b int32) bool { return c.InSync.Has(b) && !c.Gaps.Has(b) })
	inSync := c.countInSync(replicas)
	return []int{min(len(complete), 1), min(inSync, len(s.After)), min(inSync+len(replicas.Filter(c.Silent.Has)), len(s.After))}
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
