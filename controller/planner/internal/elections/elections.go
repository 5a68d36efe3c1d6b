package elections

import (
	"slices"

	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/partition"
)

// LeaderElections is the elections that clients, operators or the automatic rebalancing request.
type LeaderElections struct {
	base
	work      *kernel.WorkTable[electionWork]
	elections []*election
	active    activeCounts
	// retryDeleteAt is when the deletion of /admin/preferred_replica_election is tried again, 0 if it has not failed.
	retryDeleteAt api.Millis
	balance       rebalance
}

// electionWork has the active elections of a partition, oldest first.
type electionWork struct{ elections []*election }

func (w electionWork) Empty() bool { return len(w.elections) == 0 }

func (le *LeaderElections) Reset(env *Env) {
	*le = LeaderElections{base: base{env: env}, work: kernel.NewWorkTable[electionWork](&env.Work)}
}

// Involves reports whether an election of the partition is active.
func (le *LeaderElections) Involves(id partition.ID) bool { return len(le.work.Of(id).elections) > 0 }

// IsRequested reports whether a client or an operator waits for an election of the partition, and not only the auto leader rebalance.
func (le *LeaderElections) IsRequested(id partition.ID) bool {
	return slices.ContainsFunc(le.work.Of(id).elections, func(e *election) bool { return !e.automatic })
}

func (le *LeaderElections) Tick() {
	le.rebalanceTick()
	le.electionsTick()
}

// RebalanceAt sets when the next run of the auto leader rebalance begins. If one is in progress, it has to end before.
func (le *LeaderElections) RebalanceAt(at api.Millis) {
	le.balance.next = at
	if le.balance.phase != idle {
		le.balance.recheckBy(at)
	}
}

// Verify checks, for tests, that the counts of active partitions match the partitions' lists, and stay within their limits.
func (le *LeaderElections) Verify(v *kernel.Violations) {
	active, all := map[*election]int{}, activeCounts{}
	for _, w := range le.work.All {
		for _, e := range w.elections {
			active[e]++
			all.add(e, 1)
		}
	}
	v.Require(all == le.active, "the active elections are miscounted")
	paced := 0
	for _, e := range le.elections {
		v.Require(active[e] == e.active, "the partitions of an election are miscounted")
		delete(active, e)
		if e.large && !e.hurries {
			paced += e.active
		}
	}
	v.Require(all.others <= maxActive && paced <= maxActive, "too many partitions have an active election")
	v.Require(len(active) == 0, "a partition has an election that has ended")
}
