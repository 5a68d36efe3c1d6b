package planner

import "baton/partition"

// leaderElections is the elections that clients, operators or the automatic rebalancing request.
type leaderElections struct {
	base
	elections []*election
	// active has the active elections by partition. activeCount is their number, and notPreferredCount the number of those among them that are not for
	// preferred leaders.
	active            map[partition.ID][]*election
	activeCount       int
	notPreferredCount int
	// retryDeleteAt is when the deletion of /admin/preferred_replica_election is tried again, 0 if it has not failed.
	retryDeleteAt Millis
	balance       rebalance
}

func (le *leaderElections) reset(m *Machine) {
	*le = leaderElections{base: base{m}, active: map[partition.ID][]*election{}}
}

func (le *leaderElections) settled(id partition.ID) bool { return len(le.active[id]) == 0 }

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
