// Package jobs runs the job that an operator or the automatic repair has approved. It decides which step starts next, which throttles it
// gets, and when it ends. A step is one or more ordinary reassignments, or a move between the disks of a broker. Package job has a job's
// data, and the rules that proposals share with it.
//
// Begin with jobs.go, then follow a step through phases.go, order.go, starts.go, changes.go and ends.go.
package jobs

import (
	"baton/controller/planner/internal/elections"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/reassign"
)

// Env is all that the areas of this package can reach.
type Env struct {
	*kernel.Context

	LeaderElections *elections.LeaderElections
	Reassignments   *reassign.Reassignments
}

// base is embedded in each area of this package.
type base struct {
	kernel.Defaults
	env *Env
}

// Reset prepares an area that is zero: before a claim, and when the role is lost.
func (b *base) Reset(env *Env) { b.env = env }
