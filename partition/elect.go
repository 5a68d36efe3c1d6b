package partition

import (
	"slices"

	"baton/isr"
)

// ReplicaStatus is the state of a replica's broker, as far as it matters for leadership and ISR membership.
type ReplicaStatus uint8

const (
	// Alive: the broker is registered and has not restarted since the ISR was written. It is not shutting down, and
	// the replica's log directory works.
	Alive ReplicaStatus = iota
	// ShuttingDown: the broker is registered and in a controlled shutdown. It keeps its ISR memberships and gets no
	// new leaderships.
	ShuttingDown
	// Restarted: the broker registered again after the ISR was written. Records that it had not flushed may be lost,
	// so it leaves the ISR unless no better replica is available (KIP-380, KIP-903).
	Restarted
	// Offline: the broker is not registered, or the replica is on a failed log directory.
	Offline
	// Unreadable: the broker is registered, but its registration has never been readable. It keeps its leaderships
	// and ISR memberships because it is online, and gets no new ones because it may have restarted.
	Unreadable
)

// Strategy is the reason for a change of a partition's state. The values appear in logs, metrics and the journal.
type Strategy string

const (
	// Keep: no change.
	Keep Strategy = "keep"
	// Initial: first leader and ISR of a new partition.
	Initial Strategy = "initial"
	// Shrink: the leader stays, and replicas that are offline or have restarted leave the ISR.
	Shrink Strategy = "shrink"
	// OfflineElection: the leader is offline or has restarted, and another in-sync replica is elected.
	OfflineElection Strategy = "offline"
	// ControlledShutdown: the leader's broker is shutting down, and another in-sync replica is elected before it
	// stops.
	ControlledShutdown Strategy = "controlled-shutdown"
	// PreferredElection: a preferred-leader election; the preferred replica is alive and in the ISR.
	PreferredElection Strategy = "preferred"
	// Chosen: an operator named the new leader; it is alive and in the ISR.
	Chosen Strategy = "chosen"
	// Unclean: no in-sync replica is available, and unclean elections are allowed.
	Unclean Strategy = "unclean"
	// LogsCompared: the in-sync replicas have lost records. A comparison of the logs has shown that this replica has
	// all records that were acknowledged.
	LogsCompared Strategy = "logs-compared"
	// Leaderless: no replica may lead. The partition is offline and keeps its ISR, so any in-sync replica may lead
	// when it is online again.
	Leaderless Strategy = "leaderless"
	// Repaired: the assignment named a Baton as a replica and was rewritten. Leader and ISR stay.
	Repaired Strategy = "repaired"
	// Refence: leader and ISR stay, and the leader epoch grows. That cancels a pending ISR change that the leader
	// would not cancel itself.
	Refence Strategy = "refence"
	// SecondEpoch: leader and ISR stay, and the leader epoch grows again right after an election. The replaced leader stops leading with
	// the first epoch, and fetches with the second one when its successor is ready.
	SecondEpoch Strategy = "second-epoch"
)

// Input is everything that Elect depends on.
type Input struct {
	Replicas []int32 // in preference order
	Current  isr.LeaderAndISR
	// Standing returns the status of the replica on a broker.
	Standing func(id int32) ReplicaStatus
	// Suspect reports whether a registered broker accepts no connections. nil: none does.
	Suspect func(id int32) bool
	// Drained reports whether a broker is drained; see Drain. nil: none is.
	Drained func(id int32) bool
	// Gaps are those of the replicas that lack their oldest records.
	Gaps Gaps
	// MinISR is the topic's min.insync.replicas. An ISR does not become smaller than that because of a suspect.
	MinISR int
	// AllowUnclean allows a leader from outside the ISR if no in-sync replica is available.
	AllowUnclean bool
	// Chosen is the replica to elect in an unclean election. nil means the first live replica, as in Kafka.
	Chosen *int32
	// MarkRecovering: the leader of an unclean election starts as RECOVERING (KIP-704). That needs inter-broker
	// protocol 3.2 or later.
	MarkRecovering bool
}

// Elect decides which leader and ISR a partition should have. It depends only on the current state and serves all
// causes: a broker's failure, a restart, a controlled shutdown, a failed log directory, a replica that is online
// again. If nothing has to change, it returns the current value and Keep. Any other result has the next leader epoch.
//
// Elect never returns an empty ISR. If no in-sync replica is available, the ISR stays as it is.
func Elect(in Input) (isr.LeaderAndISR, Strategy) {
	in, keepsSuspects := in.resolveSuspects()
	cur := in.Current
	leader := Offline
	if cur.Leader != isr.NoLeader && cur.ISR.Has(cur.Leader) {
		leader = in.Standing(cur.Leader)
	}
	if leader == Unreadable {
		// It cannot be sent a new state, and it may have restarted. A new state would hide that, and could leave it alone in the ISR.
		return cur, Keep
	}
	if leader == Alive {
		return changeOrKeep(cur, cur.Leader, cur.ISR.Filter(remainsInISR(in, cur.Leader)), Shrink)
	}
	if id, ok := firstInISR(in, Alive); ok {
		why := OfflineElection
		if leader == ShuttingDown {
			why = ControlledShutdown
		}
		return changeOrKeep(cur, id, cur.ISR.Filter(remainsInISR(in, id)), why)
	}
	if leader == ShuttingDown {
		// No other in-sync replica can take over. This broker leads until it stops, and its ControlledShutdown
		// response says so.
		return changeOrKeep(cur, cur.Leader, cur.ISR.Filter(remainsWithLastLeader(in, cur.Leader)), Shrink)
	}
	if id, ok := firstInISR(in, ShuttingDown); ok {
		return changeOrKeep(cur, id, cur.ISR.Filter(remainsWithLastLeader(in, id)), OfflineElection)
	}
	if keepsSuspects {
		// No replica that has restarted and none from outside the ISR becomes the leader, because a suspect may have the only complete log. The
		// state keeps its last leader: without one, a suspect that answers again could lead only after a comparison of logs.
		return cur, Keep
	}
	if leader == Restarted {
		// All in-sync replicas have restarted. The last leader's log is the most likely to be complete.
		return withNextEpoch(cur, cur.Leader, isr.Set{cur.Leader}), OfflineElection
	}
	if id, ok := firstInISR(in, Restarted); ok {
		return changeOrKeep(cur, id, isr.Set{id}, OfflineElection)
	}
	if in.AllowUnclean && !cur.ISR.Any(func(id int32) bool { return in.Standing(id) == Unreadable }) {
		if id, ok := uncleanLeader(in); ok {
			out := withNextEpoch(cur, id, isr.Set{id})
			if in.MarkRecovering {
				out.Recovery = isr.Recovering
			}
			return out, Unclean
		}
	}
	if cur.Leader == isr.NoLeader {
		return cur, Keep
	}
	return withNextEpoch(cur, isr.NoLeader, cur.ISR), Leaderless
}

// ElectPreferred makes the preferred replica the leader. ok is false if that replica is not alive and in the ISR, or
// leads already. Replicas that are offline or have restarted leave the ISR in the same change, because the new state
// would count as written after their restart. A leader with an unreadable registration keeps leadership: the
// controller could not send it a request.
func ElectPreferred(in Input) (out isr.LeaderAndISR, ok bool) {
	if len(in.Replicas) == 0 {
		return in.Current, false
	}
	return TransferLeadership(in, in.Replicas[0])
}

// TransferLeadership does the same for any replica. A drained broker and a replica with a gap get no leadership from it.
func TransferLeadership(in Input, id int32) (out isr.LeaderAndISR, ok bool) {
	in, _ = in.resolveSuspects()
	cur := in.Current
	if cur.Leader == id || in.isDrained(id) || in.Gaps.Has(id) || !slices.Contains(in.Replicas, id) {
		return cur, false
	}
	if !cur.ISR.Has(id) || in.Standing(id) != Alive || cur.Leader != isr.NoLeader && in.Standing(cur.Leader) == Unreadable {
		return cur, false
	}
	return withNextEpoch(cur, id, cur.ISR.Filter(remainsInISR(in, id))), true
}

// InitialState returns leader and ISR of a new partition: all live replicas are in the ISR, because none has any
// data, and the first of them leads. ok is false if no replica is live. The partition then stays new.
func InitialState(replicas []int32, status func(int32) ReplicaStatus) (isr.LeaderAndISR, bool) {
	var members isr.Set
	for _, id := range replicas {
		if s := status(id); s == Alive || s == Restarted {
			members = append(members, id)
		}
	}
	if len(members) == 0 {
		return isr.LeaderAndISR{}, false
	}
	return isr.LeaderAndISR{Leader: members[0], ISR: members}, true
}

// remainsInISR returns a filter for the ISR under a leader: the leader itself, live replicas, and those with an
// unreadable registration.
func remainsInISR(in Input, leader int32) func(int32) bool {
	return func(id int32) bool {
		s := in.Standing(id)
		return id == leader || s == Alive || s == Unreadable
	}
}

// remainsWithLastLeader returns a filter for the ISR under a leader that is shutting down: the leader itself and
// replicas with an unreadable registration.
func remainsWithLastLeader(in Input, leader int32) func(int32) bool {
	return func(id int32) bool { return id == leader || in.Standing(id) == Unreadable }
}

// firstInISR returns the most preferred in-sync replica with status s. It ignores members of the ISR that are not
// in the assignment.
func firstInISR(in Input, s ReplicaStatus) (int32, bool) {
	for _, id := range in.inElectionOrder(in.Replicas) {
		if in.Current.ISR.Has(id) && in.Standing(id) == s {
			return id, true
		}
	}
	return 0, false
}

// uncleanLeader returns the leader for an unclean election.
func uncleanLeader(in Input) (int32, bool) {
	if in.Chosen == nil {
		return firstLiveReplica(in)
	}
	if !slices.Contains(in.Replicas, *in.Chosen) {
		return 0, false
	}
	s := in.Standing(*in.Chosen)
	return *in.Chosen, s == Alive || s == Restarted
}

func firstLiveReplica(in Input) (int32, bool) {
	for _, id := range in.inElectionOrder(in.Replicas) {
		if s := in.Standing(id); s == Alive || s == Restarted {
			return id, true
		}
	}
	return 0, false
}

// changeOrKeep returns the current value and Keep if leader and ISR stay the same.
func changeOrKeep(cur isr.LeaderAndISR, leader int32, members isr.Set, why Strategy) (isr.LeaderAndISR, Strategy) {
	if leader == cur.Leader && members.Equal(cur.ISR) {
		return cur, Keep
	}
	return withNextEpoch(cur, leader, members), why
}

func withNextEpoch(cur isr.LeaderAndISR, leader int32, members isr.Set) isr.LeaderAndISR {
	cur.Leader, cur.ISR = leader, members
	cur.LeaderEpoch++
	return cur
}
