// Package logs decides who leads a partition whose ISR proves nothing, by measuring its replicas' logs: after all in-sync replicas have
// restarted, and when unclean.recovery.strategy allows a replica outside the ISR. It also decides how long such an election waits, and
// measures what it has cost when a replica returns. Package election has the rules and the ranking of logs.
//
// Begin with comparisons.go, then read comparison_facts.go, comparison_decision.go and unclean_recovery.go.
//
// A restarted replica counts as failed until it has proved that it has its records, however fast the restart was. The ISR only says who had
// every record when it was decided. A state can reach ZooKeeper after a registration that its writer did not know, so /baton/registrations
// tells the next Baton which ones it knew. A replica that may have restarted is sent no leader while it counts as in sync. So one that
// knows a leader epoch has only lost its session, whichever Baton asks (running.go).
package logs

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/brokers"
	"baton/controller/planner/internal/kernel"
	"baton/partition"
)

// Env is all that the areas of this package can reach.
type Env struct {
	*kernel.Context

	// BeforeUnseenElection returns what an election waits for if no Baton has seen the outage begin.
	BeforeUnseenElection func(id partition.ID, p *cluster.Partition, empty bool, longWaitEnd api.Millis) ListWait

	ForgottenBrokers *brokers.ForgottenBrokers
	Suspicions       *brokers.Suspicions

	Leaderless     *Leaderless
	LogComparisons *LogComparisons
}

// base is embedded in each area of this package.
type base struct {
	kernel.Defaults
	env *Env
}

// Reset prepares an area that is zero: before a claim, and when the role is lost.
func (b *base) Reset(env *Env) { b.env = env }
