package job

import (
	"slices"

	"baton/isr"
	"baton/partition"
)

// If a replica that stays fails during a change, either end of the change would delete a complete copy. So no in-sync replica leaves an
// assignment while fewer than the factor would be left. It stays as a spare: the last of the replicas, and among those that are being
// removed. Any controller then deletes it when the whole target is in sync, with or without a job.
//
// Steps ignore the spares. They go on from the other replicas, and each of their changes carries the spares along.

// withSpares returns the assignment with which a change ends at some replicas.
func (s *Step) withSpares(end isr.Set, replicas isr.Set, c Condition) *partition.Assignment {
	complete := func(b int32) bool { return !c.Gaps.Has(b) } // a silent spare may have the only copy of the oldest records, too
	spares := replicas.Filter(func(b int32) bool { return !end.Has(b) && (c.InSync.Has(b) || c.Silent.Has(b)) })
	suffices := c.countInSync(end) >= max(len(end), len(s.After)) && !end.Any(c.Unsteady.Has)
	if len(spares) == 0 || suffices && (end.Any(complete) || !spares.Any(complete)) {
		return &partition.Assignment{Replicas: end}
	}
	return &partition.Assignment{Replicas: slices.Concat(end, spares), Removing: spares}
}

// withoutSpares returns an assignment as the step sees it. A step that only adds replicas to the old ones removes none.
func (s *Step) withoutSpares(a *partition.Assignment) *partition.Assignment {
	if a == nil || len(a.Removing) == 0 {
		return a
	}
	target := a.TargetReplicas()
	own := max(len(s.Before)-len(target), 0) + len(a.Adding) // how many replicas the change itself removes
	if isr.Set(s.Before).SubsetOf(target) {
		own = 0
	}
	if own >= len(a.Removing) {
		return a
	}
	return &partition.Assignment{Replicas: without(a.Replicas, a.Removing[own:]), Adding: a.Adding, Removing: a.Removing[:own:own]}
}

// Start returns the assignment with which a change begins in a partition. A spare may be its receiver, which then needs no copy.
func (s *Step) Start(a *partition.Assignment) *partition.Assignment {
	next := (&partition.Assignment{Replicas: s.Before}).ReassignTo(s.After)
	spares := without(a.Replicas, next.Replicas)
	next.Replicas, next.Removing = append(next.Replicas, spares...), append(next.Removing, spares...)
	return &next
}

// KeepsSpares reports whether a reassignment has nothing to copy, and only waits for a replica of its target.
func KeepsSpares(a *partition.Assignment, inSync isr.Set) bool {
	return len(a.Adding) == 0 && len(a.Removing) > 0 && !isr.Set(a.TargetReplicas()).SubsetOf(inSync)
}
