package planner

import (
	"slices"

	"baton/partition"
)

// leaderElections is the elections that clients, operators or the automatic rebalancing request.
type leaderElections struct {
	base
	elections []*election
	// activeCount is the sum of the active partitions of elections, at most maxActive. notPreferredCount counts those that are not for preferred leaders.
	activeCount       int
	notPreferredCount int
	// retryDeleteAt is when the deletion of /admin/preferred_replica_election is tried again, 0 if it has not failed.
	retryDeleteAt Millis
	balance       rebalance
}

func (le *leaderElections) involves(id partition.ID) bool { return len(le.m.work.of(id).elections) > 0 }

// isRequested reports whether a client or an operator waits for an election of the partition, and not only the auto leader rebalance.
func (le *leaderElections) isRequested(id partition.ID) bool {
	return slices.ContainsFunc(le.m.work.of(id).elections, func(e *election) bool { return !e.automatic })
}

func (le *leaderElections) tick() {
	le.rebalanceTick()
	le.electionsTick()
}

// rebalanceAt sets when the next run of the auto leader rebalance begins. If one is in progress, it has to end before.
func (le *leaderElections) rebalanceAt(at Millis) {
	le.balance.next = at
	if le.balance.running {
		le.balance.recheckBy(at)
	}
}
