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

// End returns the replicas that a running step leaves if it ends now, for whatever reason. It waits for no broker.
//
// They are After if all copies are in sync, and otherwise Before. While fewer of them are in sync than the replication factor, the other
// in-sync replicas stay, too. Each of these replaces a replica that was to be removed and is out of sync, if the racks allow it.
//
// A partition without a leader keeps all replicas, because a partial copy may be all that is left. Its reassignment goes on, and End
// returns nil, unless it needs an offline replica: then it might never end, and would be in the way of the repair.
func (s *Step) End(c Condition) []int32 {
	all := isr.Set(slices.Concat(s.After, s.Removed()))
	if c.Leader == isr.NoLeader {
		switch {
		case !slices.ContainsFunc(s.After, c.Offline.Has):
			return nil
		case len(all) == len(s.Before):
			return s.Before
		}
		return all
	}
	base := s.Before
	if o, _ := s.Obstacle(c); s.Copied(c.InSync) && (o == NoObstacle || o == Lagging && len(all) > len(s.Before)) {
		base = s.After
	}
	spare := isr.Set(without(all, base)).Filter(c.InSync.Has)
	if i := slices.Index(spare, c.Leader); i > 0 {
		spare[0], spare[i] = spare[i], spare[0]
	}
	needed := max(len(base), len(s.After)) - c.countInSync(base)
	if !slices.ContainsFunc(base, func(b int32) bool { return c.InSync.Has(b) && !c.Gaps.Has(b) }) {
		needed = max(needed, 1) // the leader has the oldest records
	}
	spare = spare[:min(len(spare), needed)]
	if len(spare) == 0 {
		return base
	}
	kept := isr.Set(base)
	for _, b := range spare {
		kept = append(without(kept, s.replacedBy(b, kept, c)), b)
	}
	return all.Filter(kept.Has)
}

// replacedBy returns the replica among kept that a new one replaces, or none. It prefers one in the same rack, then the one at the same
// place in the list, and then an offline one. A lost replica that its rack needs stays, so that the verdict and the next repair find it.
func (s *Step) replacedBy(receiver int32, kept isr.Set, c Condition) []int32 {
	rackOf := func(a int32) func(int32) bool {
		return func(b int32) bool { return c.Racks[a] != "" && c.Racks[a] == c.Racks[b] }
	}
	sameRack := rackOf(receiver)
	old := isr.Set(without(s.Removed(), c.InSync)).Filter(kept.Has).Filter(func(b int32) bool {
		return c.Racks[b] == "" || sameRack(b) || len(kept.Filter(sameRack)) < len(kept.Filter(rackOf(b)))
	})
	if slices.ContainsFunc(old, sameRack) {
		old = old.Filter(sameRack)
	}
	samePlace := func(b int32) bool { return slices.Index(s.Before, b) == slices.Index(s.After, receiver) }
	return slices.Concat(old.Filter(samePlace), old.Filter(c.Offline.Has), old)[:min(len(old), 1)]
}

// Without returns the part of a repair that does not need one of its receivers, or nil if there is none.
func (s *Step) Without(receiver int32, c Condition) *Step {
	others := without(s.Receivers(), []int32{receiver})
	if len(others) == 0 || len(others) == len(s.Receivers()) || !s.Repairs(c) {
		return nil
	}
	c.InSync = slices.Concat(c.InSync, others)
	if after := s.End(c); s.isPartial(after) {
		return s.part(s.Before, after)
	}
	return nil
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
