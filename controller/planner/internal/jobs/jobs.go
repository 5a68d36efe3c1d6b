package jobs

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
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
//  7. ends the job when nothing of this is left, apart from changes that cannot be taken back yet (cancellations.go).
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

// Jobs carries out the job in ZooKeeper. Its own methods decide about steps. The parts at its end have their own state.
type Jobs struct {
	base
	job        *job.Job // nil if there is none; it is replaced, and never changed
	unreadable api.Bad  // while it is set, no step starts and the head is not written; setPace and Progress report it
	watched    bool     // the head has been read under this claim
	origin     origin
	run        *jobRun    // nil until the steps are read
	advancedAt api.Millis // when the last round began

	// expected: a job may have running changes, and its steps are not read yet. delayedEnds has the reassignments that wait for the steps.
	expected    bool
	expectedAt  api.Millis
	delayedEnds []partition.ID
	unsteady    cluster.Slots // the partitions that KeepsOldReplicas has delayed
	hold        jobHold
	strict      map[int32]bool // ChannelUp.StrictMinISR of the brokers that have answered

	head      headWriter
	throttles jobThrottles // they outlive a job whose znode is deleted by hand
	disks     diskReports
	copyMarks // they outlive their job, too
}

// origin says how a run came by its job.
type origin int

const (
	newJob       origin = iota // it was approved under this claim, and follows no open job
	replacingJob               // it was approved under this claim, and takes over what another job has begun
	continuedJob               // it is older than the claim, or has had a run under it before
)

// inherits reports whether the job may have throttles and leftover logs from before this run.
func (js *Jobs) inherits() bool { return js.origin != newJob }

// Reset is called before a claim, and when the role is lost.
func (js *Jobs) Reset(env *Env) {
	*js = Jobs{base: base{env: env}, strict: map[int32]bool{}, head: headWriter{env: env}, throttles: jobThrottles{env: env},
		disks: newDiskReports(env), copyMarks: copyMarks{ctx: env.Context}}
}

// ChannelUp keeps how a broker counts min.insync.replicas, which the steps need of a leader. Any entry, also false, is proof for
// knowsRelease.
func (js *Jobs) ChannelUp(e api.ChannelUp) { js.strict[e.Broker] = e.StrictMinISR }

// carriesOut reports whether there is a job to follow, whose steps are known. It may be paused, being cancelled, or have ended with stored
// cancellations. js.run alone does not say that, because any ended job has one for its progress.
func (js *Jobs) carriesOut() bool { return js.run != nil && js.job.NeedsController() }

// JobChanged follows /baton/job, also the job's own writes. A new job may arrive twice: without its steps, and with them. An unreadable
// head is reported with Baton's other znodes, so only unreadable steps are reported here.
func (js *Jobs) JobChanged(e api.JobChanged) {
	var bad []api.Bad
	js.unreadable = e.Bad
	if e.BadSteps {
		bad = []api.Bad{e.Bad}
	}
	js.env.SetUnreadable(kernel.ScopeJob, bad)
	if e.Job != nil || e.Bad.Reason == "" { // otherwise the last valid job stays, so that its copies keep their throttles
		js.replace(e.Job)
		js.head.read(e.Version)
		js.watched = true // only now, because replace tells by it whether the job is older than the claim
	}
	if js.run != nil || e.Job == nil || e.BadSteps {
		js.Expect(false)
	}
	js.runRound()
}

// replace follows the job in ZooKeeper, which may be the same one with another head, or nil. Another job, or one that was opened again or
// has ended with stored cancellations, gets a new run as soon as its steps are there. The brokers that it empties are marked in the image,
// so that they get no new partitions. js.job is set only after headChanged and dropRun, which still need the previous job, and before
// begin.
func (js *Jobs) replace(next *job.Job) {
	last := js.job
	same := last != nil && next != nil && last.ID == next.ID
	if same {
		js.headChanged(&last.Head, &next.Head)
	} else if last != nil {
		js.jobLeft(last, next)
	}
	var remarks []job.Remark
	if same && js.run != nil {
		remarks = js.run.counts.Remarks
	}
	if !same || (last.State == job.Ended) != (next.State == job.Ended) && next.NeedsController() {
		js.dropRun(next, same)
	}
	if js.run != nil && len(next.Steps) != len(last.Steps) { // the number was changed by hand; the steps of a job never change
		next = &job.Job{Head: next.Head, Steps: last.Steps}
		next.Head.Steps = len(last.Steps)
	}
	js.job = next
	if next == nil || next.State == job.Cancelling {
		js.env.Image.SetBeingEmptied(nil)
	} else {
		js.env.Image.SetBeingEmptied(next.Leaving)
	}
	if next != nil && js.run == nil && len(next.Steps) == next.Head.Steps {
		js.begin()
		if next.State == job.Ended {
			js.run.counts.Remarks = remarks
		}
	}
}

// jobLeft reports what has become of a job that /baton/job no longer has. next may be nil. If the job leaves running changes to the next
// one, the ends of reassignments wait until its steps are read.
func (js *Jobs) jobLeft(last, next *job.Job) {
	switch {
	case last.State == job.Ended:
		if last.StoresCancellations() {
			js.Expect(true)
		}
	case next != nil && next.Inherited != nil:
		js.note("job %s is replaced by job %s", last.Command, next.Command)
		js.Expect(true)
	case js.head.last.ID == last.ID && js.head.last.State == job.Ended: // the next job has followed so soon that no read has seen the end
		js.headChanged(&last.Head, &js.head.last)
	default:
		js.note("job %s is no longer in /baton/job: its running steps finish without a throttle", last.Command)
	}
}

// dropRun gives up the run, and notes the origin of the job that will get the next one. same says that it is the same job. next may be nil.
func (js *Jobs) dropRun(next *job.Job, same bool) {
	js.stop()
	js.run, js.throttles.sent, js.throttles.budget.showUntil, js.hold.until = nil, nil, 0, 0
	switch {
	case same || !js.watched:
		js.origin = continuedJob
	case next != nil && next.Inherited != nil:
		js.origin = replacingJob
	default:
		js.origin = newJob
	}
	if !js.watched && next != nil && next.NeedsController() {
		js.env.BrokerHistory.DoubtJob() // the claim has read the job only if a step was running
	}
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
		js.run.cancelledAt = js.env.Now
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
	js.loadSteps()
	if js.inherits() {
		js.inheritThrottles(false)
	}
	if js.job.State == job.Ended {
		return
	}
	c, verb, about := &js.run.counts, "starts", &news.About{What: news.JobStarted, Cause: js.asked().Cause}
	if js.origin == continuedJob {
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
		for _, k := range js.kinds() {
			k.releaseAll()
		}
		js.run.waits, js.run.lanes = nil, nil
	}
	js.disks = newDiskReports(js.env)
}

// Tick is called four times a second, also without a job. A large change delays only the round, because elections and the ends of
// reassignments depend on the calls before it.
func (js *Jobs) Tick() {
	if js.expected && js.env.Now-js.expectedAt >= waits.StepEndMS {
		js.Expect(false)
	}
	js.dropFinishedCopies()
	js.protectLeftovers()
	js.recheckUnsteady()
	if js.carriesOut() {
		js.recheckDelayedEnds()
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
	if js.run == nil && js.job != nil && js.job.Inherited != nil && js.job.NeedsController() && js.unreadable.Reason == "" {
		return // the copies of the replaced job keep their throttles until the steps are read
	}
	if !js.carriesOut() {
		js.writeThrottles()
		js.dropStoppedBrokers()
		return
	}
	js.run.round++
	js.refreshSteps()
	if js.job.State == job.Ended {
		js.followCancellations()
		js.dropStoppedBrokers()
		return
	}
	js.skipReturned()
	isOrdered := js.orderSteps()
	js.setPace()
	js.findListed()
	for _, k := range js.kinds() {
		k.advance()
	}
	js.followOverruling()
	js.countCopies()
	if isOrdered {
		js.startSteps()
	}
	js.reportThrottles()
	js.observeSpeed()
	js.electLeaders()
	js.writeThrottles()
	if pending := js.deleteLeftovers(); !pending && !js.throttles.found.reading {
		js.endIfFinished()
	}
	js.noteWaits()
}

// endIfFinished ends the job only when its throttles are known to be removed, because no Baton looks for them afterwards. A cancellation
// leaves steps waiting, and stores those that it cannot end. So a job without waiting steps need not be complete. It only writes the head,
// in each round until headChanged sees the end. Without an active Baton, zkstore/job_end.go ends a cancelled job.
func (js *Jobs) endIfFinished() {
	r, h := js.run, js.job.Head
	cancelled := h.State == job.Cancelling
	if r.counts.Waiting > 0 && !cancelled || r.leaders.pending() > 0 {
		return
	}
	stored, mayEnd := js.cancellationsToStore()
	if !mayEnd {
		return
	}
	if r.automatic.overruled {
		h.Decline()
	}
	h.Result = &job.Result{Cancelled: cancelled, Done: r.counts.Done, Skipped: r.counts.Skipped, OtherFactor: js.otherFactor()}
	for i := range r.approved {
		if s := &r.steps[i]; r.states[i] != job.StepDone {
			if p := js.env.Image.Partition(s.ID()); p != nil {
				h.Result.HalfDone = h.Result.HalfDone.With(s, h.StateOf(s, js.env.Image.Topic(s.Topic).Created, p.Assignment), p.Assignment)
			}
		}
	}
	h.State, h.TakeBack, h.Inherited = job.Ended, h.TakeBack && stored != nil, stored
	if cancelled {
		h.Leaving = nil
	}
	for _, b := range h.Leaving { // brokers create some topics themselves, and may have placed them there
		for slot := range js.env.Image.HostedBy(b).All() {
			if t, p := js.env.Image.At(slot); !t.Deleting && slices.Contains(p.Assignment.Replicas, b) {
				h.Result.Remaining++
			}
		}
	}
	js.saveHead(h)
	if js.head.failure != "" {
		js.reportWait(job.WaitWrite, true, nil, "the end of the job cannot be written: %s", js.head.failure)
	}
}

// dropStoppedBrokers lets a broker that a finished job has emptied get partitions again after its next start. It is called in each round
// without an open job, and replace removes the mark when the new head arrives.
func (js *Jobs) dropStoppedBrokers() {
	if js.job == nil || js.job.State != job.Ended {
		return
	}
	if stopped := func(b int32) bool { return js.env.Image.Broker(b) == nil }; slices.ContainsFunc(js.job.Leaving, stopped) {
		h := js.job.Head
		h.Leaving = slices.DeleteFunc(slices.Clone(h.Leaving), stopped)
		js.saveHead(h)
	}
}

// saveHead writes the head if it may, and reports whether it has sent the write. An unreadable job is never overwritten. js.job changes
// only when the watch delivers the head, like the changes of operators. So callers repeat the call in each round until js.job shows their
// change.
func (js *Jobs) saveHead(h job.Head) (sent bool) {
	return js.unreadable.Reason == "" && js.head.write(h)
}

func (js *Jobs) note(format string, args ...any) {
	js.env.Note(api.Note{Kind: api.NoteJob, Broker: -1, Text: fmt.Sprintf(format, args...)})
}

// asked describes who has ordered the job, for the journal's entries of its reassignments and elections. The journal groups them by Cause.
func (js *Jobs) asked() api.Asked {
	return api.Asked{Cause: "job " + js.job.Command, Who: js.job.Who, Why: js.job.Why, ByJob: true}
}

// ForgetTopic is called when a topic was deleted or recreated, also without a job. The next round skips its steps and removes its throttle.
func (js *Jobs) ForgetTopic(name string) {
	js.TopicChanged(name)
	js.throttles.topicDeleted(name)
	js.throttles.found.set(job.TopicEntity(name), nil, 0)
}

// ForgetPartition is called for each partition of a deleted or recreated topic, because another partition will get its slot.
func (js *Jobs) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	js.withCopies.Remove(p.Slot())
	js.unsteady.Remove(p.Slot())
	if js.run != nil {
		js.run.pace.shrunk.Remove(p.Slot())
	}
}

// DropBroker is called for a broker that is offline and has no replicas, and not for each one that goes offline.
func (js *Jobs) DropBroker(id int32) { delete(js.strict, id) }
