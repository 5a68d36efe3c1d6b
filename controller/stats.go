package controller

import (
	"time"

	"baton/controller/api"
)

const (
	// statsWait is how long the statistics wait for an operation that is being timed. They take as long as several of its steps.
	statsWait = 5 * time.Second
	// The statistics take at most these parts of the event loop's time: after an event, and while only time passes.
	statsShare, idleStatsShare = 20, 2000
)

// statsRun says when the statistics are updated next.
type statsRun struct {
	due     time.Time
	idleDue time.Time // it applies too, unless something has happened since the last update
}

// statsAfter follows an update. It is repeated at most every second. The role may depend on stuck replicas, so they are never idle.
func statsAfter(start time.Time, took time.Duration, st *api.Stats) statsRun {
	next := statsRun{due: start.Add(max(time.Second, statsShare*took))}
	if len(st.Stuck) == 0 {
		next.idleDue = start.Add(min(idleStatsShare*took, statsWait))
	}
	return next
}

// stepped follows a step of the machine. What a tick changes either has a note, or leads to other events.
func (r *statsRun) stepped(now time.Time, ev api.Event, plan *api.Plan) {
	if _, tick := ev.(api.Tick); tick && len(plan.Notes) == 0 {
		return
	}
	if now.After(r.due) && !r.idleDue.IsZero() {
		r.due = now // the wait for a timed operation counts from here
	}
	r.idleDue = time.Time{}
}

func (r *statsRun) isDue(now time.Time) bool { return !now.Before(r.due) && !now.Before(r.idleDue) }

// publish updates the statistics when they are due. It waits for operations that are being timed.
func (t *Term) publish() {
	start := time.Now()
	if !t.stats.isDue(start) || !t.machine.Active() || t.phases.underWay(start.Add(-statsWait)) && start.Before(t.stats.due.Add(statsWait)) {
		return
	}
	st := t.machine.Stats()
	t.observer.Stats(st)
	t.stats = statsAfter(start, time.Since(start), &st)
}
