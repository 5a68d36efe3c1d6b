package jobs

import (
	"cmp"
	"math"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/isr"
	"baton/partition"
)

// A step that reassigns a partition runs as single changes (job.Step.Changes). One of them is active at a time, and between two the step
// waits like any other. starts.go says when a change starts, and ends.go when it ends before its target is in sync.
// Otherwise the planner's rules end it like any reassignment, and this file only sees that in the topic's znode.
//
// A round calls refresh for the steps of changed topics, and then advance. Later in the round, wantThrottles gives each active change its
// throttle, and removes that of a released one.

// reassignments is the kind of the steps that reassign a partition.
type reassignments struct{ *Jobs }

// activeChange is a change that has been chosen to start, or that runs.
type activeChange struct {
	activeStep
	// copies has at most one entry, unless an earlier release or another tool has started the reassignment. A receiver that is a
	// spare has none before the start.
	copies []*activeCopy
	sender int32 // the leader, or isr.NoLeader; unset before measureSender
	large  bool  // it is no small replica, and so needs a throttle; an active change never becomes small
	repair bool  // its step restores redundancy; each round finds that again
	halted bool  // it waits for a broker, so it does not count against the limits, and a hand-back may take its throttle
	// briefBelow is set if it counts as small to save notifications: the size from which it is large after all.
	briefBelow int64
	inherited  bool // the job that this one has replaced has started it, and it is no change of this job's step
	keepsOld   bool // its copy is complete, and it waits for a replica that stays (awaitedReplica)
	left       bool // neither the job's end nor a hand-back waits for it (mayLeave)

	copiedAt api.Millis // since when its copies are in the ISR; 0 if they are not, or if it is small
	keptAt   api.Millis // when keepsOld was first set
	whyEnd   string     // in the phases ending and asking, and after its release; empty without a reason to end
}

// activeCopy is a new replica of an active change.
type activeCopy struct {
	broker     int32
	dir        string // empty: the broker chooses, and has not reported the log yet
	choosing   bool   // the broker has not answered AlterReplicaLogDirs yet
	bytes      int64  // that have arrived
	lacked     int64  // the distance to its leader that it has to beat, in bytes
	lackedAt   api.Millis
	inSync     bool
	unlisted   bool // it is in sync, and the topic's list has no entry of the job for it
	unlistedAt api.Millis
	offlineAt  api.Millis // when it was last seen offline; endIfIdle gives it time after that
}

func (a *activeChange) entry(c *activeCopy) job.Replica {
	return job.Replica{Partition: a.Partition, Broker: c.broker}
}

// newChange returns a change of a step as it would be active. It registers nothing, because most are only tried. measureSender fills in the
// sender and the present size.
func (js *Jobs) newChange(i int, change *job.Step, copies []int32) *activeChange {
	a := &activeChange{activeStep: js.newActive(i, change)}
	for _, b := range copies {
		a.copies = append(a.copies, &activeCopy{broker: b, lacked: math.MaxInt64})
	}
	return a
}

// copiesOf returns the receivers of a change that has not started, without those that are spares of its partition.
func copiesOf(change *job.Step, p *cluster.Partition) []int32 {
	return slices.DeleteFunc(change.Receivers(), isr.Set(p.Assignment.Replicas).Has)
}

// activateChange makes a change active in its first phase. It does not count it against the limits: countCopies does so in each round, and
// tryCopies for the changes that it starts.
func (js *Jobs) activateChange(a *activeChange, first phase) {
	r := js.run
	r.changes, r.byID[a.ID()] = append(r.changes, a), a
	js.enter(&a.activeStep, first)
}

// adoptChange follows a reassignment that this run has not started: at load, or when the topic's znode shows one. No blocker or limit
// applies to it. supervise finds its sender and whether it repairs. measureSender can only make it large, never small, and a large change
// gets a throttle although it runs already.
func (js *Jobs) adoptChange(i int, p *cluster.Partition) {
	s := &js.run.steps[i]
	a := js.newChange(i, js.job.ChangeOf(s, p.Assignment), p.Assignment.Adding)
	js.AdoptCopies(p, a.Receivers())
	js.suspectUnknownLogs(a)
	a.large = len(a.copies) > 0 && a.size >= job.SmallReplica
	a.inherited = s.State(s.Created, p.Assignment) != job.StepRunning
	js.activateChange(a, running)
}

// releaseChange forgets a change, whether it has started or not. It cancels no reassignment, and leaves the step's state alone, so a
// waiting step is tried again. If the change had a reason to end early, the job's end waits for the deletion of its logs. It must not clear
// whyEnd or the copies, which changeEnded reads afterwards.
func (js *Jobs) releaseChange(a *activeChange) {
	r := js.run
	r.changes = slices.DeleteFunc(r.changes, func(other *activeChange) bool { return other == a })
	delete(r.byID, a.ID())
	if a.copiedAt != 0 { // its end may wait for the removal of its throttle
		js.env.Scheduler.Recheck(a.ID())
	}
	if a.hasStarted() {
		js.keepSpace(a)
	}
	if a.whyEnd != "" {
		r.leftovers.deleting[a.index] = js.env.Now
	}
	js.enter(&a.activeStep, waiting)
}

// releaseAll is called when the job has ended, or was replaced or deleted.
func (k reassignments) releaseAll() {
	for _, a := range slices.Clone(k.run.changes) {
		k.releaseChange(a)
	}
}

// load begins to follow a step, and adopts its change if one runs. It recovers what the last controller may have left undone: logs that it
// has not deleted, space that is not free yet, and the election after a step. loadSteps calls it once for each step of an open job, and
// reports the skipped ones itself.
func (k reassignments) load(i int, p *cluster.Partition) {
	r := k.run
	s := &r.steps[i]
	for _, b := range s.Removed() {
		r.gives[b] = true
		if p != nil && r.states[i] != job.StepSkipped && !slices.Contains(p.Assignment.Replicas, b) {
			k.deletedUnseen(b, s.Size)
		}
	}
	if k.inherits() && p != nil {
		r.leftovers.suspect(i, s, p)
	}
	k.setPlaced(i, p)
	switch r.states[i] {
	case job.StepRunning:
		k.adoptChange(i, p)
	case job.StepDone:
		if r.isApproved(i) && k.whyNotElected(s, p) == "" {
			r.leaders.add(s, p) // the last controller may have stopped before the election
		}
	case job.StepWaiting, job.StepSkipped:
	}
}

// refresh is called after the topic of a step has changed, unless the step is final. It is never called at load, so load has the same
// cases. It leaves an active change alone, which advance compares with the new state.
func (k reassignments) refresh(i int, state job.StepState, p *cluster.Partition) {
	r := k.run
	s, was := &r.steps[i], r.states[i]
	k.setState(i, state)
	k.setPlaced(i, p)
	switch {
	case state == was:
	case state == job.StepRunning && r.active[i] == nil:
		k.adoptChange(i, p)
	case state == job.StepDone && r.isApproved(i):
		r.leaders.add(s, p)
	case state == job.StepSkipped:
		k.skip(i, k.whySkipped(s))
	}
}

// setPlaced notes the receivers whose changes are done. The step then waits for the limits of the others. Their bytes count as copied.
func (js *Jobs) setPlaced(i int, p *cluster.Partition) {
	r := js.run
	receivers := r.steps[i].Receivers()
	if p == nil || r.final(i) || len(receivers) < 2 {
		return
	}
	origin := r.steps[i].Rest(p.Assignment).Before
	placed := slices.DeleteFunc(receivers, func(b int32) bool { return !slices.Contains(origin, b) })
	if slices.Equal(placed, r.placed[i]) {
		return
	}
	r.count(i, -1)
	r.placed[i] = placed
	r.count(i, 1)
	if r.lanes != nil {
		js.rank(i)
	}
}

// advance compares each active change with the state of its step, which refresh has just taken from the topic's znode. The step waits again
// after each change that is not its last, so a change that has started and does not run any more is over. It is released before
// changeEnded, because skipIfUnwanted spares a change that is still active.
func (k reassignments) advance() {
	r := k.run
	for _, a := range slices.Clone(r.changes) {
		p, runs := k.env.Image.Partition(a.ID()), r.states[a.index] == job.StepRunning
		switch {
		case a.phase == starting:
		case p == nil:
			k.releaseChange(a)
		case runs && a.hasStarted() && slices.Equal(p.Assignment.TargetReplicas(), a.After) && len(p.Assignment.Adding) == len(a.copies):
			k.supervise(a, p)
		case runs: // another tool has started a change of the step, a write only seemed to have failed, or the spares have changed
			k.releaseChange(a)
			k.adoptChange(a.index, p)
		case a.hasStarted():
			k.releaseChange(a)
			k.changeEnded(a, p)
		case r.final(a.index):
			k.releaseChange(a)
		default:
			k.prepare(a, p)
		}
	}
}

// prepare starts the reassignment when the directory is chosen and the brokers have had time to read the throttle. If the change could not
// be chosen any more, the step waits again. tryCopies calls it at once, and advance in each later round. It repeats the checks of
// tryCopies, except for the limits, the budget, the rate and the space, of which the change has its share already. The next try reports the
// blocker. So a check that the try lacks would have the change chosen and released in each round, without a report.
func (js *Jobs) prepare(a *activeChange, p *cluster.Partition) {
	rest, _ := js.restOf(a.index)
	cond, block := js.blockedByPartition(rest, p)
	a.repair = rest.Repairs(cond)
	copies := copiesOf(a.Step, p)
	if block.blocks() || !js.mayStart(a.repair) || js.isHeld() || !slices.Equal(rest.Before, a.Before) || len(copies) != len(a.copies) ||
		js.blockedByReceiver(a, p).blocks() || js.blockedByLogs(a, p).blocks() || js.blockedByThrottles(a).blocks() || js.disks.hasLostDir(a) {
		js.releaseChange(a)
		return
	}
	if slices.ContainsFunc(a.copies, func(c *activeCopy) bool { return c.choosing || js.awaitsThrottle(a, c) }) {
		return
	}
	if _, recent := js.env.TopicConfigs.KeptSettings(a.Topic); !recent && minISRMayForbid(rest, cond) {
		return // min.insync.replicas is being read
	}
	js.MarkNewCopies(p, copies)
	if js.mayRequest(a) {
		js.continueUnknownLogs(a)
		js.enter(&a.activeStep, starting)
		js.env.Reassignments.Reassign(a.ID(), p.Assignment, a.Start(p.Assignment), js.afterRequest(a, running, preparing))
	}
}

// mayRequest reports whether the pause after a refused request is over, and reports the refusal as a wait. It applies to the start of a
// change and to its early end.
func (js *Jobs) mayRequest(a *activeChange) bool {
	if a.failure != "" {
		js.reportWait(job.WaitWrite, false, nil, "the reassignment of %v is refused, and is tried again each second: %s", a.ID(), a.failure)
	}
	return js.env.Now >= a.retryAt
}

// afterRequest returns the function that gets the result of a start or an early end, after the round. It leads to one of two phases. An
// early end is also accepted if it has changed nothing, so only advance decides that a change is over. It cannot report a wait outside of a
// round, so mayRequest does.
func (js *Jobs) afterRequest(a *activeChange, accepted, refused phase) func(*kernel.Rejection) {
	return func(err *kernel.Rejection) {
		switch {
		case a.phase == waiting: // it was released meanwhile
		case err == nil:
			a.failure = ""
			js.enter(&a.activeStep, accepted)
		default:
			a.retryAt, a.failure = js.env.Now+jobRetryAfter, err.Text
			js.enter(&a.activeStep, refused)
		}
	}
}

// Asker returns why a partition is reassigned, for the journal, or nil if no job does that. Decisions rely on nil, too: `forget` and
// Reassignments.RemoveReplicas leave it to a job how its changes end.
func (js *Jobs) Asker(id partition.ID) *api.Asked {
	if js.run == nil || js.run.byID[id] == nil {
		return nil
	}
	asked := js.asked()
	if a, p := js.run.byID[id], js.env.Image.Partition(id); a.whyEnd != "" && p != nil && len(p.Assignment.Adding) == 0 {
		asked.Cause += ", ended early because " + a.whyEnd
		if c := js.job.Changed; c != nil && js.endsAllSteps() {
			asked.Who, asked.Why = cmp.Or(c.Who, asked.Who), c.Why
		}
	}
	return &asked
}
