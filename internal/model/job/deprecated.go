package job

import (
	"slices"

	"baton/isr"
)

// Other programs get a Step from admin.Client.JobSteps, and a Head from admin.Client.Job, so their released methods stay.

// Lagging returns a replica that stays and is not in sync. The reassignment could not end without it.
//
// Deprecated: A step can end without such a replica; see Ending.
func (s *Step) Lagging(inSync isr.Set) (broker int32, found bool) {
	for _, b := range s.After {
		if slices.Contains(s.Before, b) && !inSync.Has(b) {
			return b, true
		}
	}
	return 0, false
}

// MayTakeBack reports whether a running step may return to Before, and how many of these replicas have to be in sync then. If fewer than
// minISR are, the step finishes instead, because its new replicas are needed. A step that cannot finish returns as long as no in-sync
// replica is lost by that.
//
// Deprecated: Use Ending.
func (s *Step) MayTakeBack(inSync isr.Set, minISR int, canFinish bool) (needed int, ok bool) {
	needed = max(min(minISR, len(s.Before)), 1)
	if !canFinish {
		needed = min(needed, len(inSync))
	}
	return needed, len(inSync)-len(without(inSync, s.Before)) >= needed
}

// End returns the replicas that the step leaves if it runs as one reassignment, and ends now.
//
// Deprecated: A step runs as single changes. Use Ending.
func (s *Step) End(c Condition) []int32 { return s.EndOf(s, c) }

// Without returns the first change of a repair that does not need one of its receivers, or nil if there is none.
//
// Deprecated: Use Changes.
func (s *Step) Without(receiver int32, c Condition) *Step {
	for _, change := range s.Changes(s.Before, c) {
		if s.Repairs(c) && slices.Contains(s.Receivers(), receiver) && !slices.Contains(change.After, receiver) {
			return change
		}
	}
	return nil
}

// EndOf returns the replicas that a running change of the step leaves if it ends now, or nil if it has to go on.
//
// Deprecated: Use Ending, which also has the in-sync replicas that cannot leave yet.
func (s *Step) EndOf(change *Step, c Condition) []int32 {
	if end := s.Ending(change, slices.Concat(change.After, change.Removed()), c); end != nil {
		return end.TargetReplicas()
	}
	return nil
}

// Withdraw cancels a running automatic repair, so that another one can follow.
//
// Deprecated: A repair replaces the open job without a cancellation.
func (h *Head) Withdraw(by Change) {
	if h.Automatic() && h.State == Running {
		h.State, h.Changed = Cancelling, &by
	}
}
