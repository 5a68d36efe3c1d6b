// Package jobs runs the job that an operator or the automatic repair has approved. It decides which step starts next, which throttles it
// gets, and when it ends. A step is one or more ordinary reassignments, or a move between the disks of a broker. Package job has a job's
// data, and the rules that proposals share with it.
//
// Begin with jobs.go and the list of parts in run.go, then follow a step through phases.go, order.go, starts.go, changes.go and ends.go.
//
// # How a job moves a replica
//
//  1. A command writes the steps and then /baton/job. ZooKeeper is the only way to the planner, so pause and cancel work on any Baton.
//  2. Each tick looks at the first waiting steps of each receiver. It takes a step's most urgent single change (job.Step.Changes), asks its
//     brokers for sizes, checks the limits and the space, and sends the receiver its emptiest directory.
//  3. It records the receiver's rate in /baton/job, and then writes it and the replica's entry in the topic's list. When the brokers can
//     have read both, it requests an ordinary reassignment, which is refused unless the replicas still equal "before".
//  4. When the replica joins the ISR, its entry is removed. The rule awaitUnthrottled delays the last leader epoch by two more seconds.
//     Then askBeforeShrink has the replicas that stay asked, and the ISR shrinks when they have answered.
//  5. After the last change, the preferred leader is elected. The job ends when no step is left and ZooKeeper has none of its throttles.
//
// If a rule of end_reasons.go ends a change early, the in-sync replicas are asked, and the assignment of job.Step.Ending is written, with
// the spares that cannot leave yet. A repair that replaces a job inherits its running changes and its throttles (hold.go). A cancellation
// without a leader outlasts its job in the same form.
//
// ZooKeeper has no progress of steps: after a claim, their states follow from the topics, or from DescribeLogDirs for a move between disks,
// and their timers begin again. docs/development/jobs.md has the limits, the order and the pace.
package jobs

import (
	"fmt"

	"baton/controller/api"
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

func (env *Env) note(format string, args ...any) {
	env.Note(api.Note{Kind: api.NoteJob, Broker: -1, Text: fmt.Sprintf(format, args...)})
}
