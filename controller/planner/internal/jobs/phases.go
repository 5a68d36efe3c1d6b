package jobs

import (
	"fmt"
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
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
	index     int // in run.steps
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

// newActive returns a step as it would be active. It registers nothing, so it also serves for steps that are only tried. The timers begin
// again when the copy starts.
func (js *Jobs) newActive(i int, s *job.Step) activeStep {
	return activeStep{Step: s, index: i, size: s.Size, advancedAt: js.env.Now, grownAt: js.env.Now}
}

// enter is the only function that changes a phase, and it keeps jobRun.active. The lists of each kind have to follow, so a step leaves or
// enters waiting only through the activate and release functions of its kind. A wrong transition is made all the same; only tests see it.
func (js *Jobs) enter(a *activeStep, next phase) {
	r := js.run
	if next != a.phase && next != waiting && !slices.Contains(transitions[a.phase], next) {
		r.wrongTransition = fmt.Sprintf("the step of %v has gone from %v to %v", a.ID(), a.phase, next)
	}
	if next == waiting {
		delete(r.active, a.index)
	} else {
		r.active[a.index] = a
	}
	if a.phase == starting && next == running {
		a.advancedAt, a.grownAt = js.env.Now, js.env.Now
	}
	a.phase = next
}

// hasStarted reports whether a broker is known to copy. Only such a step is supervised, can be stuck, and is inherited by a repair.
func (a *activeStep) hasStarted() bool { return a.phase >= running }

// runs reports whether a broker may have begun a step, which has not ended. Unlike hasStarted, it includes a request without a result. Such
// a step counts as running in the progress, and skipIfUnwanted leaves it alone.
func (r *jobRun) runs(a *activeStep) bool { return a.phase >= starting && !r.final(a.index) }
