// Package insync follows which replicas are in sync while a partition has a leader. It decides the leaders' AlterPartition requests, helps
// replicas that have caught up and do not join the ISR, and notes those that lack their oldest records.
//
// Begin with isr_changes.go and alter_partition.go.
package insync

import (
	"baton/controller/planner/internal/brokers"
	"baton/controller/planner/internal/elections"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/reassign"
	"baton/controller/planner/internal/restore"
	"baton/partition"
)

// Env is all that the areas of this package can reach.
type Env struct {
	*kernel.Context

	LeaderElections *elections.LeaderElections
	NewerEpochs     *restore.NewerEpochs
	Reassignments   *reassign.Reassignments
	Stalls          *brokers.Stalls

	StuckISRs *StuckISRs

	// Decide applies the controller's own rules to a partition at once, which may start a write of its state.
	Decide func(partition.ID)

	// Propose checks a change, and adds its write to the plan.
	Propose func(*kernel.Change)
}

// base is embedded in each area of this package.
type base struct {
	kernel.Defaults
	env *Env
}

// Reset prepares an area that is zero: before a claim, and when the role is lost.
func (b *base) Reset(env *Env) { b.env = env }
