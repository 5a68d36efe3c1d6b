package partition

import (
	"slices"

	"baton/isr"
)

// Reassign: a reassignment moves leadership to a target replica or removes replicas from the ISR, or brokers have to
// be sent a changed assignment.
const Reassign Strategy = "reassign"

// OriginReplicas returns the assignment that a cancelled reassignment returns to.
func (a *Assignment) OriginReplicas() []int32 { return without(a.Replicas, a.Adding) }

// TargetReplicas returns the assignment after the reassignment. Without a reassignment it returns the current one.
func (a *Assignment) TargetReplicas() []int32 { return without(a.Replicas, a.Removing) }

// ReassignTo starts a reassignment, or replaces the one in progress (KIP-455). The target's replicas come first, in
// its order. A target equal to the original assignment cancels the reassignment.
func (a *Assignment) ReassignTo(target []int32) Assignment {
	origin := a.OriginReplicas()
	full := append(slices.Clone(target), without(origin, target)...)
	return Assignment{Replicas: full, Adding: without(full, origin), Removing: without(full, target)}
}

// Cancel returns to the original replicas. It does not restore their order.
func (a *Assignment) Cancel() Assignment { return a.ReassignTo(a.OriginReplicas()) }

// Equal compares all three lists, including their order.
func (a *Assignment) Equal(b *Assignment) bool {
	return slices.Equal(a.Replicas, b.Replicas) && slices.Equal(a.Adding, b.Adding) && slices.Equal(a.Removing, b.Removing)
}

// RemovedReplicas returns the replicas that are in before and not in after.
func RemovedReplicas(before, after *Assignment) []int32 {
	return without(before.Replicas, after.Replicas)
}

// TargetReached reports whether the ISR equals the target and one of its replicas leads. The logs of the removed
// replicas then have to be deleted, and the topic znode has to be updated. Without a leader, they may be the only ones that are left.
func (a *Assignment) TargetReached(s isr.LeaderAndISR) bool {
	if !a.Reassigning() {
		return false
	}
	for _, id := range a.Replicas { // without a list of the target, because this is called very often
		if !slices.Contains(a.Removing, id) && !s.ISR.Has(id) {
			return false
		}
	}
	return !s.ISR.Any(func(id int32) bool { return !a.remains(id) }) && a.remains(s.Leader)
}

// remains reports whether a broker is in the target.
func (a *Assignment) remains(id int32) bool {
	return slices.Contains(a.Replicas, id) && !slices.Contains(a.Removing, id)
}

// IsVisibleOn reports whether a broker is in VisibleAssignment.
func (a *Assignment) IsVisibleOn(id int32, s isr.LeaderAndISR) bool {
	if a.TargetReached(s) {
		return a.remains(id)
	}
	return slices.Contains(a.Replicas, id) || s.ISR.Has(id)
}

// VisibleAssignment returns the assignment that is sent to brokers. It differs from the one in ZooKeeper in two
// cases:
//
//   - The reassignment has reached its target. Brokers get the target only, so no leader adds a removed replica to
//     the ISR again.
//   - The ISR has a member that is not in the assignment. It is included until it has left the ISR, because it may be
//     the only replica with all records.
func (a *Assignment) VisibleAssignment(s isr.LeaderAndISR) *Assignment {
	switch {
	case a.TargetReached(s):
		return &Assignment{Replicas: a.TargetReplicas()}
	case s.ISR.SubsetOf(a.Replicas):
		return a
	}
	return &Assignment{append(slices.Clone(a.Replicas), without(s.ISR, a.Replicas)...), a.Adding, a.Removing}
}

// AdvanceReassignment decides the next change of leader and ISR for a reassignment, and returns Keep if there is
// none. Members of the ISR that are not in the assignment leave it. As soon as the whole target is alive and in the
// ISR, the replicas to be removed leave it too. One of the remaining replicas becomes the leader if the current one
// leaves.
//
// It is called before Elect and follows the same rules: it never adds a member to the ISR and never empties it. It
// changes nothing while no remaining replica could lead.
func AdvanceReassignment(a *Assignment, in Input) (isr.LeaderAndISR, Strategy) {
	if !a.Reassigning() && in.Current.ISR.SubsetOf(a.Replicas) { // nearly always
		return in.Current, Keep
	}
	in, _ = in.resolveSuspects()
	cur, stay := in.Current, a.Replicas
	alive := func(id int32) bool { return cur.ISR.Has(id) && in.Standing(id) == Alive }
	if a.Reassigning() {
		if target := a.TargetReplicas(); !slices.ContainsFunc(target, func(id int32) bool { return !alive(id) }) {
			stay = target
		}
	}
	if cur.ISR.SubsetOf(stay) {
		return cur, Keep
	}
	leader := cur.Leader
	if !slices.Contains(stay, leader) || !alive(leader) && in.Standing(leader) != Unreadable {
		order := in.inElectionOrder(stay)
		i := slices.IndexFunc(order, alive)
		if i < 0 {
			return cur, Keep
		}
		leader = order[i]
	}
	keeps := remainsInISR(in, leader)
	return changeOrKeep(cur, leader, cur.ISR.Filter(func(id int32) bool { return slices.Contains(stay, id) && keeps(id) }), Reassign)
}

// without returns the ids of list that are not in excluded, in the same order.
func without(list, excluded []int32) []int32 {
	var out []int32
	for _, id := range list {
		if !slices.Contains(excluded, id) {
			out = append(out, id)
		}
	}
	return out
}
