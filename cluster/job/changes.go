package job

import (
	"cmp"
	"slices"

	"baton/isr"
)

// A job runs a step as single changes, each of which is a reassignment with at most one copy. The copy replaces one replica, or adds one.
// Replicas that go without a replacement leave with the last change. So a partition never has a surplus replica between two changes.
//
// Between them, the replicas are those of After in its order, followed by those that have yet to go. Earlier releases know this form too,
// so either can finish the job of the other.

// Changes returns the changes with which a waiting step can go on from some replicas: one for each receiver, the most urgent first. A
// receiver has none while it would make the racks less even than these replicas, Before and After are.
func (s *Step) Changes(replicas []int32, c Condition) []*Step {
	rest := s.From(replicas)
	if len(rest.Receivers()) <= 1 {
		return []*Step{rest}
	}
	var all, even []*Step
	for _, old := range rest.replaceable(c) {
		for _, receiver := range rest.Receivers() {
			all = append(all, s.part(replicas, s.inOrder(append(without(replicas, old), receiver))))
		}
	}
	for _, change := range all {
		sameCopy := func(other *Step) bool { return slices.Equal(other.Receivers(), change.Receivers()) }
		if !slices.ContainsFunc(even, sameCopy) && (s.keepsRacks(change.After, c.Racks) || rest.keepsRacks(change.After, c.Racks)) {
			even = append(even, change)
		}
	}
	if len(even) == 0 { // a step that changes the factor may have no such way
		even = all[:len(rest.Receivers())]
		slices.SortStableFunc(even, func(a, b *Step) int { return inFullestRacks(1, a.After, c.Racks) - inFullestRacks(1, b.After, c.Racks) })
	}
	return even
}

// replaceable returns what the next copy can replace, in the order of urgency: an offline replica, one that lags, a follower, and at last
// the leader, so that the leadership moves only once. It replaces none while the partition has fewer replicas than its new factor.
func (s *Step) replaceable(c Condition) (olds [][]int32) {
	if len(s.Before) < len(s.After) {
		return [][]int32{nil}
	}
	for _, b := range s.Removed() {
		olds = append(olds, []int32{b})
	}
	rank := func(old []int32) int {
		switch {
		case c.Offline.Has(old[0]):
			return 0
		case !c.InSync.Has(old[0]):
			return 1
		case old[0] != c.Leader:
			return 2
		}
		return 3
	}
	slices.SortStableFunc(olds, func(a, b []int32) int { return cmp.Compare(rank(a), rank(b)) })
	return olds
}

// inOrder returns some replicas of the step in the order that they have between two changes.
func (s *Step) inOrder(replicas isr.Set) []int32 {
	return isr.Set(slices.Concat(s.After, s.Removed())).Filter(replicas.Has)
}

// isOnTheWay reports whether a step can have these replicas between Before and After: all that stay and at least one new one, in the order
// of After, and then some that have yet to go. Earlier releases may have left a surplus among them.
func (s *Step) isOnTheWay(replicas isr.Set) bool {
	wanted, removed := isr.Set(s.After).Filter(replicas.Has), s.Removed()
	return len(replicas) >= min(len(s.Before), len(s.After)) && !replicas.SubsetOf(s.Before) && !sameSet(replicas, s.After) &&
		slices.Equal(replicas[:len(wanted)], wanted) && replicas[len(wanted):].SubsetOf(removed) &&
		isr.Set(without(s.Before, removed)).SubsetOf(replicas)
}

// canStartFrom reports whether a change of the step can begin with these replicas, in any order.
func (s *Step) canStartFrom(replicas isr.Set) bool {
	ordered := s.inOrder(replicas)
	return sameSet(replicas, s.Before) || len(ordered) == len(replicas) && s.isOnTheWay(ordered)
}

// keepsRacks reports whether the loss of the fullest racks, however many, takes no more of these replicas than of Before or of After.
func (s *Step) keepsRacks(replicas []int32, racks map[int32]string) bool {
	for n := 1; n < len(replicas); n++ {
		if inFullestRacks(n, replicas, racks) > max(inFullestRacks(n, s.Before, racks), inFullestRacks(n, s.After, racks)) {
			return false
		}
	}
	return true
}

// inFullestRacks returns how many of the replicas the n fullest racks have. Brokers without a rack share none.
func inFullestRacks(n int, replicas []int32, racks map[int32]string) (sum int) {
	counts := make([]int, len(replicas)) // at the place of each rack's first replica
	for _, b := range replicas {
		counts[slices.IndexFunc(replicas, func(a int32) bool { return a == b || racks[a] != "" && racks[a] == racks[b] })]++
	}
	slices.Sort(counts)
	for _, count := range counts[max(len(counts)-n, 0):] {
		sum += count
	}
	return sum
}

// From returns what is left of the step if its partition has these replicas.
func (s *Step) From(replicas []int32) *Step { return s.part(replicas, s.After) }

// part returns the step if it leads from before to after, and otherwise a copy that does.
func (s *Step) part(before, after []int32) *Step {
	if slices.Equal(before, s.Before) && slices.Equal(after, s.After) {
		return s
	}
	part := *s
	part.Before, part.After, part.LogDirs = before, after, nil
	for _, b := range after {
		part.LogDirs = append(part.LogDirs, cmp.Or(s.LogDir(b), "any"))
	}
	return &part
}
