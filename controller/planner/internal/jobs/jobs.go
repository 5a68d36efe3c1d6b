package jobs

import (
	"fmt"

	"baton/cluster"
	"baton/cluster/job"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/internal/phrase"
	"baton/internal/units"
	"baton/internal/waits"
	"baton/partition"
)

// A job is a list of reassignments that an operator has approved. ZooKeeper has only that decision, so the area finds out from the topics
// how far the job is, and any Baton continues it. In each round, which follows a tick or a JobChanged, it
//
//  1. compares the steps of the topics that have changed with the image (steps.go),
//  2. puts repairs first (order.go), and looks for trouble in the cluster, which sets the pace of the other steps (pace.go),
//  3. takes the active steps through their phases (phases.go), or ends them early (end_reasons.go, ends.go, leftovers.go),
//  4. starts further steps (starts.go), if their receivers have space (disks.go),
//  5. elects the preferred leaders of finished steps (leaders.go),
//  6. compares the throttles with those that the active steps need (throttle_rules.go, throttles.go, own_rates.go, configs.go), and
//  7. ends the job when nothing of this is left, apart from changes that cannot be taken back yet (result.go, cancellations.go).
//
// A step has one of two kinds (kinds.go): it reassigns a partition (changes.go), or moves a log between the disks of a broker (moves.go).
//
// A round looks at the active steps and at a few waiting ones, never at all.

const (
	// jobYieldsFor is how long a job leaves the event loop to a large change, such as the failure of a broker. giveFullRate takes it for
	// the longest time between two rounds.
	jobYieldsFor api.Millis = 2_000
	// jobRetryAfter is the pause before a write or a request of a job is repeated. The text of mayRequest has it in words.
	jobRetryAfter api.Millis = 1_000
)

// Jobs follows the job in ZooKeeper, gives it a run, and passes the planner's events and questions to the parts that they concern. Its own
// state is which ends of reassignments it has delayed (unthrottled.go, unsteady.go), because these wait before there is a run, too.
type Jobs struct {
	base
	run        *jobRun    // nil until the steps are read
	advancedAt api.Millis // when the last round began

	// expected: a job may have running changes, and its steps are not read yet. delayedEnds has the reassignments that wait for the steps.
	expected    bool
	expectedAt  api.Millis
	delayedEnds []partition.ID
	unsteady    cluster.Slots // the partitions that KeepsOldReplicas has delayed

	// These parts work without a run.
	job       storedJob
	hold      jobHold
	throttles jobThrottles // they outlive a job whose znode is deleted by hand
	disks     diskReports
	conditions
	copyMarks // they outlive their job, too
}

// Reset is called before a claim, and when the role is lost.
func (js *Jobs) Reset(env *Env) {
	*js = Jobs{base: base{env: env}, job: storedJob{env: env, head: headWriter{env: env}}, hold: jobHold{env: env},
		throttles: jobThrottles{env: env, job: &js.job}, disks: newDiskReports(env), conditions: newConditions(env.Context, &js.job),
		copyMarks: copyMarks{ctx: env.Context}}
}

// carriesOut reports whether there is a job to follow, whose steps are known. It may be paused, being cancelled, or have ended with stored
// cancellations. js.run alone does not say that, because any ended job has one for its progress.
func (js *Jobs) carriesOut() bool { return js.run != nil && js.job.NeedsController() }

// activeChangeOf returns the active change of a partition, or nil.
func (js *Jobs) activeChangeOf(id partition.ID) *activeChange {
	if js.run == nil {
		return nil
	}
	return js.run.active.byID[id]
}

// JobChanged follows /baton/job, also the job's own writes. A new job may arrive twice: without its steps, and with them.
func (js *Jobs) JobChanged(e api.JobChanged) {
	js.job.noteUnreadable(e)
	if e.Job != nil || e.Bad.Reason == "" { // otherwise the last valid job stays, so that its copies keep their throttles
		js.replace(e.Job)
		js.job.noteRead(e.Version)
	}
	if js.run != nil || e.Job == nil || e.BadSteps {
		js.Expect(false)
	}
	js.runRound()
}

// replace follows the job in ZooKeeper, which may be the same one with another head, or nil. Another job, or one that was opened again or
// has ended with stored cancellations, gets a new run as soon as its steps are there. js.job is set only after headChanged and dropRun,
// which still need the previous job, and before begin.
func (js *Jobs) replace(next *job.Job) {
	last := js.job.Job
	same := last != nil && next != nil && last.ID == next.ID
	if same {
		js.headChanged(&last.Head, &next.Head)
	} else if last != nil {
		js.jobLeft(last, next)
	}
	var remarks []job.Remark
	if same && js.run != nil {
		remarks = js.run.steps.counts.Remarks
	}
	if !same || (last.State == job.Ended) != (next.State == job.Ended) && next.NeedsController() {
		js.dropRun(next, same)
	}
	if js.run != nil && len(next.Steps) != len(last.Steps) { // the number was changed by hand; the steps of a job never change
		next = &job.Job{Head: next.Head, Steps: last.Steps}
		next.Head.Steps = len(last.Steps)
	}
	js.job.set(next)
	if next != nil && js.run == nil && len(next.Steps) == next.Head.Steps {
		js.begin()
		if next.State == job.Ended {
			js.run.steps.keepRemarks(remarks)
		}
	}
}

// jobLeft reports what has become of a job that /baton/job no longer has. next may be nil. If the job leaves running changes to the next
// one, the ends of reassignments wait until its steps are read.
func (js *Jobs) jobLeft(last, next *job.Job) {
	switch sent := &js.job.head.last; {
	case last.State == job.Ended:
		if last.StoresCancellations() {
			js.Expect(true)
		}
	case next != nil && next.Inherited != nil:
		js.env.note("job %s is replaced by job %s", last.Command, next.Command)
		js.Expect(true)
	case sent.ID == last.ID && sent.State == job.Ended: // the next job has followed so soon that no read has seen the end
		js.headChanged(&last.Head, sent)
	default:
		js.env.note("job %s is no longer in /baton/job: its running steps finish without a throttle", last.Command)
	}
}

// dropRun gives up the run, and notes the origin of the job that will get the next one. same says that it is the same job. next may be nil.
func (js *Jobs) dropRun(next *job.Job, same bool) {
	js.stop()
	if js.run != nil {
		js.run.leaders.drop()
	}
	js.run = nil
	js.hold.end()
	js.forgetSettings()
	js.job.noteOrigin(next, same)
}

// headChanged follows what an operator has done, or the end of the job. replace calls it before it sets js.job, also for the job's own
// writes, but not for the first head of a job or a claim. A pause or a hand-back needs nothing here: each round reads them from the head.
func (js *Jobs) headChanged(last, next *job.Head) {
	switch {
	case next.State == job.Ended && last.State != job.Ended:
		js.stop()
		js.env.Note(api.Note{Kind: api.NoteJob, Broker: -1, About: &news.About{What: news.JobEnded},
			Text: fmt.Sprintf("job %s has ended%s", next.Command, resultText(next.Result))})
	case last.NeedsController() && !next.NeedsController():
		js.stop()
	case next.State == job.Cancelling && last.State != job.Cancelling && js.run != nil:
		js.run.ends.noteCancelled()
	case next.State == job.Running && js.run != nil && next.Changed != nil && (last.Changed == nil || *last.Changed != *next.Changed):
		js.run.pace.resume()
	}
}

// resultText continues the journal's note about the end of a job. Commands and pages use job.Progress.Summary.
func resultText(r *job.Result) string {
	if r == nil {
		return ""
	}
	text := fmt.Sprintf(": %s done, %d skipped", phrase.Many(r.Done, "step"), r.Skipped)
	if r.Cancelled {
		text += ", the others cancelled"
	}
	if r.Remaining > 0 {
		text += fmt.Sprintf("; the brokers that it empties still have %s", phrase.Many(r.Remaining, "replica"))
	}
	return text + r.OtherFactor.Clause()
}

// begin finds out how far the job is, once for each job and claim, also if it has ended. The journal groups the job's events by the About
// of its note.
func (js *Jobs) begin() {
	js.run = js.newRun()
	js.run.loadSteps()
	if js.job.inherits() {
		js.throttles.inheritThrottles(false)
	}
	if js.job.State == job.Ended {
		return
	}
	c, verb, about := &js.run.steps.counts, "starts", &news.About{What: news.JobStarted, Cause: js.job.asked().Cause}
	if js.job.origin == continuedJob {
		verb, about.What = "continues under this Baton", news.Job
	}
	text := fmt.Sprintf("job %s%s %s: %s of %s left, %s to copy at up to %s", js.job.Command, orderedBy(js.job.Who, js.job.Why), verb,
		phrase.Thousands(c.Waiting+c.Running), phrase.Many(len(js.job.Steps), "step"), units.Size(c.Bytes-c.CopiedBytes),
		units.Rate(js.job.Rate))
	js.env.Note(api.Note{Kind: api.NoteJob, Broker: -1, Text: text, About: about})
}

// orderedBy returns the operator and the reason, for the note about a start and for the wait of a pause.
func orderedBy(who, why string) string {
	switch {
	case who == "" && why == "":
		return ""
	case who == "" || why == "":
		return " (" + who + why + ")"
	}
	return " (" + who + ": " + why + ")"
}

// stop gives up the active steps of a job that has ended, or was replaced or deleted. It cancels no reassignment. The next writeThrottles
// removes the throttles that no step needs any more. The run stays, because the progress of an ended job and the callbacks of its elections
// use it.
func (js *Jobs) stop() {
	if js.run != nil {
		js.run.stop()
	}
	js.disks = newDiskReports(js.env)
}

// Tick is called four times a second, also without a job. A large change delays only the round, because elections and the ends of
// reassignments depend on the calls before it.
func (js *Jobs) Tick() {
	if js.expected && js.env.Now-js.expectedAt >= waits.StepEndMS {
		js.Expect(false)
	}
	js.dropFinishedCopies(js.activeChangeOf)
	js.job.protectLeftovers()
	js.recheckUnsteady()
	if js.carriesOut() {
		js.run.ends.recheckDelayedEnds()
	}
	if !js.env.Scheduler.IsSliced() || js.env.Now-js.advancedAt >= jobYieldsFor {
		js.runRound()
	}
}

// runRound works in the order that the top of this file gives. Each part relies on those before it: the limits count what is left after the
// active steps have advanced, and the throttles follow the steps that have just been chosen. Waits count only for their round. It also runs
// while the job is paused, and without a job it removes the throttles that are left.
func (js *Jobs) runRound() {
	js.advancedAt = js.env.Now
	if js.run == nil && js.job.Job != nil && js.job.Inherited != nil && js.job.NeedsController() && js.job.unreadable.Reason == "" {
		return // the copies of the replaced job keep their throttles until the steps are read
	}
	if !js.carriesOut() {
		js.writeThrottles()
		js.job.dropStoppedBrokers()
		return
	}
	r := js.run
	r.waits.beginRound()
	r.refreshSteps()
	if js.job.State == job.Ended {
		js.followCancellations()
		js.job.dropStoppedBrokers()
		return
	}
	r.automatic.skipReturned()
	isOrdered := r.picker.orderSteps()
	r.pace.setPace()
	js.throttles.findListed()
	for _, k := range r.kinds {
		k.advance()
	}
	r.automatic.followOverruling()
	r.limits.countCopies()
	if isOrdered {
		r.picker.startSteps()
	}
	r.throttling.reportThrottles()
	r.report.observeSpeed()
	r.leaders.electLeaders()
	js.writeThrottles()
	if pending := r.leftovers.deleteLeftovers(); !pending && !js.throttles.found.reading {
		r.end.endIfFinished()
	}
	r.waits.noteWaits()
}

// ForgetTopic is called when a topic was deleted or recreated, also without a job. The next round skips its steps and removes its throttle.
func (js *Jobs) ForgetTopic(name string) {
	js.TopicChanged(name)
	js.throttles.topicDeleted(name)
}

// ForgetPartition is called for each partition of a deleted or recreated topic, because another partition will get its slot.
func (js *Jobs) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	js.forgetCopies(p)
	js.unsteady.Remove(p.Slot())
	if js.run != nil {
		js.run.pace.forgetPartition(p)
	}
}
