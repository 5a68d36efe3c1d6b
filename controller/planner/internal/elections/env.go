// Package elections decides the moves of leaders that no failure forces: the elections that clients and operators request, the auto leader
// rebalance, and drains. It sets their pace, and refuses those that are not possible.
//
// Begin with queue.go and rules.go, then read rebalance.go or drain.go.
package elections

import (
	"baton/controller/planner/internal/brokers"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/kernel"
)

// Env is all that the areas of this package can reach.
type Env struct {
	*kernel.Context

	Stalls         *brokers.Stalls
	Suspicions     *brokers.Suspicions
	TopicDeletions *deletion.TopicDeletions

	LeaderElections *LeaderElections
}

// base is embedded in each area of this package.
type base struct {
	kernel.Defaults
	env *Env
}

// Reset prepares an area that is zero: before a claim, and when the role is lost.
func (b *base) Reset(env *Env) { b.env = env }
