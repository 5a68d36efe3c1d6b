package jobs

import (
	"baton/cluster"
	"baton/cluster/job"
)

// kind is all that differs between the kinds of steps. changes.go has reassignments, and moves.go the moves between disks. Steps are given
// by their indexes, and p is nil if the partition does not exist, or if its topic's znode is unreadable. The indexes are those of
// run.steps, which may be longer than js.job.Steps.
type kind interface {
	// load begins to follow a step, in whichever state it is. loadSteps calls it once for each step of an open job.
	load(i int, p *cluster.Partition)
	// refresh follows a later change of its topic, unless the step is final. state is what the topic's znode says now.
	refresh(i int, state job.StepState, p *cluster.Partition)
	// lanes returns the limits that the step waits for, with its urgency, and whether the settings for that were known.
	lanes(i int) (keys []laneKey, hasSettings bool)
	// try activates a waiting step, unless something blocks it. startSteps calls it for the first steps of the lanes that have room.
	try(i int) blocker

	// The other methods are about all active steps of the kind. Each round calls advance, then count, and only then try.

	advance()                             // it takes each one to its next phase, if that is due
	count()                               // it adds them to the counts of the limits
	reserved(broker int32) []job.Reserved // the space that they take, and that the broker's last answer does not show
	copies() []runningCopy
	releaseAll()
}

// runningCopy is a copy of an active step, as the progress needs it.
type runningCopy struct {
	job.Copy
	step     *activeStep
	complete bool
}

// kinds is indexed by job.Kind. A round advances the kinds in this order.
func (js *Jobs) kinds() [2]kind {
	return [...]kind{job.Reassigns: reassignments{js}, job.MovesLog: diskMoves{js}}
}

func (js *Jobs) kindOf(i int) kind { return js.kinds()[js.run.steps[i].Kind()] }
