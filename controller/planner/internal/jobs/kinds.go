package jobs

import (
	"baton/cluster"
	"baton/cluster/job"
)

// There are two kinds of steps: reassignments (changes.go, starts.go), and moves between disks (moves.go). Steps are given by their indexes
// in jobSteps.all, which may be longer than the job's own list.

// kind follows the steps of one kind. p is nil if the partition does not exist, or if its topic's znode is unreadable.
type kind interface {
	// load begins to follow a step, in whichever state it is. loadSteps calls it once for each step of an open job.
	load(i int, p *cluster.Partition)
	// refresh follows a later change of its topic, unless the step is final. state is what the topic's znode says now.
	refresh(i int, state job.StepState, p *cluster.Partition)
	// advance takes each active step to its next phase, if that is due. Each round calls it before it counts and tries steps.
	advance()
	releaseAll()
}

// starter starts the steps of one kind.
type starter interface {
	// laneKeys returns the limits that the step waits for, with its urgency, and whether the settings for that were known.
	laneKeys(i int) (keys []laneKey, hasSettings bool)
	// try activates a waiting step, unless something blocks it. startSteps calls it for the first steps of the lanes that have room.
	try(i int) blocker
}
