package jobs

import (
	"fmt"
	"math"
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/partition"
)

// phase is how far an active step is. ZooKeeper does not have it: after a claim, a step that is found running begins in that phase. It
// differs from the step's job.StepState, which follows only when the topic's znode or the broker shows the copy. The order of the phases
// matters to hasStarted and runs. A move between disks never gets beyond running.
type phase int

const (
	waiting   phase = iota // it is not active
	preparing              // it has its share of the limits and the space, and waits for its directory and its throttle
	starting               // the request that starts it has no result yet
	running                // the broker copies, and the step ends by itself
	ending                 // a reason of end_reasons.go applies, and it waits for the moment to end early
	asking                 // its in-sync replicas are being asked, after which its early end is written
)

func (p phase) String() string {
	return [...]string{"waiting", "preparing", "starting", "running", "ending", "asking"}[p]
}

// transitions has the phases that can follow each one. A step can return to waiting at any time, as when its topic is deleted.
var transitions = [...][]phase{
	waiting:   {preparing, running}, // running: another controller has started it
	preparing: {starting, running},  // running: a broker has begun a move whose request seemed to have failed
	starting:  {running, preparing}, // preparing: the request has failed
	running:   {ending, preparing},  // preparing: a broker has accepted a move, and has not begun it
	ending:    {asking, running},    // running: the reason has ceased
	asking:    {ending},             // the request has its result, whether it has ended the step or not
}

// activeStep is what the active steps of each kind have in common.
type activeStep struct {
	*job.Step     // what is being done, which may be one change of the job's step
	index     int // in jobSteps.all
	phase     phase
	size      int64 // of the log to copy, as it was measured last; until then Step.Size, which is the approved one
	traffic   int64

	retryAt api.Millis // when the next request may follow
	failure string     // why the last one has failed
	// advancedAt is when it started, came nearer to its end, or last had a wait of its own. Only reports and the progress use it.
	advancedAt api.Millis
	// grownAt is when it started, its copy changed its size or its place in the ISR, or it last had no leader. For a move, the progress of
	// any move on its broker counts. endIfIdle takes a change back by it, and automatic repair replaces the step.
	grownAt api.Millis
}

// activeSteps keeps the steps that have been chosen to start or that run, and their phases.
type activeSteps struct {
	env   *Env
	waits *jobWaits
	steps *jobSteps

	byStep  map[int]*activeStep            // of all kinds, by the index of the step
	changes []*activeChange                // in the order of their start
	byID    map[partition.ID]*activeChange // the same, also before their start
	moves   []*activeMove                  // in the order of their start
	// wrongTransition describes a change of a phase that the table does not allow, for Verify.
	wrongTransition string
}

// newActive returns a step as it would be active. It registers nothing, so it also serves for steps that are only tried. The timers begin
// again when the copy starts.
func (as *activeSteps) newActive(i int, s *job.Step) activeStep {
	return activeStep{Step: s, index: i, size: s.Size, advancedAt: as.env.Now, grownAt: as.env.Now}
}

// enter is the only function that changes a phase, and it keeps byStep. The lists of each kind have to follow, so a step leaves or
// enters waiting only through the activate and release functions of its kind. A wrong transition is made all the same; only tests see it.
func (as *activeSteps) enter(a *activeStep, next phase) {
	if next != a.phase && next != waiting && !slices.Contains(transitions[a.phase], next) {
		as.wrongTransition = fmt.Sprintf("the step of %v has gone from %v to %v", a.ID(), a.phase, next)
	}
	if next == waiting {
		delete(as.byStep, a.index)
	} else {
		as.byStep[a.index] = a
	}
	if a.phase == starting && next == running {
		a.advancedAt, a.grownAt = as.env.Now, as.env.Now
	}
	a.phase = next
}

// hasStarted reports whether a broker is known to copy. Only such a step is supervised, can be stuck, and is inherited by a repair.
func (a *activeStep) hasStarted() bool { return a.phase >= running }

// runs reports whether a broker may have begun a step, which has not ended. Unlike hasStarted, it includes a request without a result. Such
// a step counts as running in the progress, and skipIfUnwanted leaves it alone.
func (as *activeSteps) runs(a *activeStep) bool {
	return a.phase >= starting && !as.steps.final(a.index)
}

// newChange returns a change of a step as it would be active. It registers nothing, because most are only tried. measureSender fills in the
// sender and the present size.
func (as *activeSteps) newChange(i int, change *job.Step, copies []int32) *activeChange {
	a := &activeChange{activeStep: as.newActive(i, change)}
	for _, b := range copies {
		a.copies = append(a.copies, &activeCopy{broker: b, lacked: math.MaxInt64})
	}
	return a
}

// activateChange makes a change active in its first phase. It does not count it against the limits: countCopies does so in each round, and
// tryCopies for the changes that it starts.
func (as *activeSteps) activateChange(a *activeChange, first phase) {
	as.changes, as.byID[a.ID()] = append(as.changes, a), a
	as.enter(&a.activeStep, first)
}

// releaseChange forgets a change. It cancels no reassignment, and leaves the step's state alone, so a waiting step is tried again. A change
// that may have started is released through changeEnds.release. It must not clear whyEnd or the copies, which changeEnded reads afterwards.
func (as *activeSteps) releaseChange(a *activeChange) {
	as.changes = slices.DeleteFunc(as.changes, func(other *activeChange) bool { return other == a })
	delete(as.byID, a.ID())
	if a.copiedAt != 0 { // its end may wait for the removal of its throttle
		as.env.Scheduler.Recheck(a.ID())
	}
	as.enter(&a.activeStep, waiting)
}

// mayRequest reports whether the pause after a refused request is over, and reports the refusal as a wait. It applies to the start of a
// change and to its early end.
func (as *activeSteps) mayRequest(a *activeChange) bool {
	if a.failure != "" {
		as.waits.reportWait(job.WaitWrite, false, nil, "the reassignment of %v is refused, and is tried again each second: %s", a.ID(), a.failure)
	}
	return as.env.Now >= a.retryAt
}

// afterRequest returns the function that gets the result of a start or an early end, after the round. It leads to one of two phases. An
// early end is also accepted if it has changed nothing, so only advance decides that a change is over. It cannot report a wait outside of a
// round, so mayRequest does.
func (as *activeSteps) afterRequest(a *activeChange, accepted, refused phase) func(*kernel.Rejection) {
	return func(err *kernel.Rejection) {
		switch {
		case a.phase == waiting: // it was released meanwhile
		case err == nil:
			a.failure = ""
			as.enter(&a.activeStep, accepted)
		default:
			a.retryAt, a.failure = as.env.Now+jobRetryAfter, err.Text
			as.enter(&a.activeStep, refused)
		}
	}
}

func (as *activeSteps) newMove(i int) *activeMove {
	return &activeMove{activeStep: as.newActive(i, &as.steps.all[i])}
}

func (as *activeSteps) activateMove(a *activeMove, first phase) {
	as.moves = append(as.moves, a)
	as.enter(&a.activeStep, first)
}

// releaseMove forgets a move. It sends nothing, and leaves the step's state alone, so a waiting step is tried again.
func (as *activeSteps) releaseMove(a *activeMove) {
	as.moves = slices.DeleteFunc(as.moves, func(other *activeMove) bool { return other == a })
	as.enter(&a.activeStep, waiting)
}

// waiting reports whether a step waits and is not active. An active step keeps the state waiting until its start shows, and stays in its
// lanes.
func (as *activeSteps) waiting(i int) bool {
	return as.steps.states[i] == job.StepWaiting && as.byStep[i] == nil
}

// mayFreeSpace reports whether a step is active whose end does not depend on a broker that may never return.
func (as *activeSteps) mayFreeSpace() bool {
	return len(as.moves) > 0 || slices.ContainsFunc(as.changes, func(a *activeChange) bool { return !a.keepsOld && !a.left })
}
