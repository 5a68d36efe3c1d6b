package entry

import (
	"time"

	"baton/cluster/news"
)

// jobEvents keeps a job from filling the history. Its start, its waits and its end are events. Its ordinary steps are none, unless the
// entries lack its start, as those about one topic do.
type jobEvents struct {
	cause string // of the decisions of the job that has begun last
	// steps has the partitions whose step runs, by the hash of their names, and whether the new replica has joined the ISR.
	steps map[uint64]bool
	// The command and the planner both record the start, in either order. These are the halves that wait for the other one.
	note      *event
	commanded string // the cause
	at        time.Time
}

// begun takes the event of the planner's note that a job starts, or continues after a claim.
func (j *jobEvents) begun(ev *event, a news.About) {
	if a.What == news.Job && j.cause == a.Cause {
		return
	}
	j.cause, j.steps, j.note = a.Cause, map[uint64]bool{}, nil
	if a.What == news.JobStarted {
		j.note = ev
		j.pair()
	}
}

func (j *jobEvents) command(e *Entry) {
	if a := e.about(); a.What == news.Started && a.Cause != "" && e.Error == "" {
		j.commanded, j.at = a.Cause, e.At
		j.pair()
	}
}

// pair hides the note of a start if its command is known.
func (j *jobEvents) pair() {
	if j.note != nil && j.commanded == j.cause && j.at.Sub(j.note.Time).Abs() <= eventGap {
		j.note.hidden, j.note, j.commanded = true, nil, ""
	}
}

// covers reports whether decisions are ordinary ones of the job. Those that end a step early have a longer cause.
func (j *jobEvents) covers(e *Entry) bool { return j.cause != "" && e.Cause == j.cause }

// decided follows the steps. One begins with a new leader epoch, and ends with another one, or with a smaller ISR.
func (j *jobEvents) decided(e *Entry, d *Decision, partition uint64) {
	switch {
	case d.Strategy != reassign:
	case j.steps != nil && j.covers(e) && changeOf(d) == otherChange && !j.steps[partition]:
		j.steps[partition] = false
	default:
		delete(j.steps, partition)
	}
}

// joins reports whether a replica that joins an ISR is the one that a step has waited for.
func (j *jobEvents) joins(partition uint64) bool {
	if joined, runs := j.steps[partition]; joined || !runs {
		return false
	}
	j.steps[partition] = true
	return true
}

// noteOfJob adds a note about the job. Each start is an event of its own.
func (g *grouper) noteOfJob(e *Entry, n *Note, a news.About) {
	if a.What == news.JobStarted || a.What == news.Job {
		g.job.begun(g.repeated(e, n.Kind+e.id(), n.Kind, n.Text, subjectsOf(n)...), a)
		return
	}
	if a.What == news.JobEnded {
		g.job.steps = nil
	}
	g.repeated(e, n.Kind+noteShape(n), n.Kind, n.Text, subjectsOf(n)...).concerns(a)
}
