package jobs

import (
	"cmp"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// A step that reassigns a partition runs as single changes (job.Step.Changes). One of them is active at a time, and between two the step
// waits like any other. starts.go says when a change starts, and ends.go when it ends before its target is in sync.
// Otherwise the planner's rules end it like any reassignment, and this file only sees that in the topic's znode.
//
// A round calls refresh for the steps of changed topics, and then advance. Later in the round, wantThrottles gives each active change its
// throttle, and removes that of a released one.

// reassignments is the kind of the steps that reassign a partition. It compares their changes with the topics' znodes.
type reassignments struct {
	env       *Env
	job       *storedJob
	marks     *copyMarks
	lanes     *lanes
	steps     *jobSteps
	active    *activeSteps
	space     *diskSpace
	leftovers *jobLeftovers
	leaders   *jobLeaders
	starts    *changeStarts
	ends      *changeEnds
	picker    *stepPicker
}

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

// copiesOf returns the receivers of a change that has not started, without those that are spares of its partition.
func copiesOf(change *job.Step, p *cluster.Partition) []int32 {
	return slices.DeleteFunc(change.Receivers(), isr.Set(p.Assignment.Replicas).Has)
}

// adoptChange follows a reassignment that this run has not started: at load, or when the topic's znode shows one. No blocker or limit
// applies to it. supervise finds its sender and whether it repairs. measureSender can only make it large, never small, and a large change
// gets a throttle although it runs already.
func (ra *reassignments) adoptChange(i int, p *cluster.Partition) {
	s := &ra.steps.all[i]
	a := ra.active.newChange(i, ra.job.ChangeOf(s, p.Assignment), p.Assignment.Adding)
	ra.marks.AdoptCopies(p, a.Receivers())
	ra.leftovers.suspectUnknownLogs(a)
	a.large = len(a.copies) > 0 && a.size >= job.SmallReplica
	a.inherited = s.State(s.Created, p.Assignment) != job.StepRunning
	ra.active.activateChange(a, running)
}

// releaseAll is called when the job has ended, or was replaced or deleted.
func (ra *reassignments) releaseAll() {
	for _, a := range slices.Clone(ra.active.changes) {
		ra.ends.release(a)
	}
}

// load begins to follow a step, and adopts its change if one runs. It recovers what the last controller may have left undone: logs that it
// has not deleted, space that is not free yet, and the election after a step. loadSteps calls it once for each step of an open job, and
// reports the skipped ones itself.
func (ra *reassignments) load(i int, p *cluster.Partition) {
	s := &ra.steps.all[i]
	for _, b := range s.Removed() {
		if p != nil && ra.steps.states[i] != job.StepSkipped && !slices.Contains(p.Assignment.Replicas, b) {
			ra.space.deletedUnseen(b, s.Size)
		}
	}
	if ra.job.inherits() && p != nil {
		ra.leftovers.suspect(i, s, p)
	}
	ra.notePlaced(i, p)
	switch ra.steps.states[i] {
	case job.StepRunning:
		ra.adoptChange(i, p)
	case job.StepDone:
		if ra.steps.isApproved(i) && ra.leaders.whyNotElected(s, p) == "" {
			ra.leaders.add(s, p) // the last controller may have stopped before the election
		}
	case job.StepWaiting, job.StepSkipped:
	}
}

// refresh is called after the topic of a step has changed, unless the step is final. It is never called at load, so load has the same
// cases. It leaves an active change alone, which advance compares with the new state.
func (ra *reassignments) refresh(i int, state job.StepState, p *cluster.Partition) {
	s, was := &ra.steps.all[i], ra.steps.states[i]
	ra.steps.setState(i, state)
	ra.notePlaced(i, p)
	switch {
	case state == was:
	case state == job.StepRunning && ra.active.byStep[i] == nil:
		ra.adoptChange(i, p)
	case state == job.StepDone && ra.steps.isApproved(i):
		ra.leaders.add(s, p)
	case state == job.StepSkipped:
		ra.steps.skip(i, ra.steps.whySkipped(s))
	}
}

// notePlaced ranks a step again if one of its receivers is done.
func (ra *reassignments) notePlaced(i int, p *cluster.Partition) {
	if ra.steps.setPlaced(i, p) && ra.lanes.exist() {
		ra.picker.rank(i)
	}
}

// advance compares each active change with the state of its step, which refresh has just taken from the topic's znode. The step waits again
// after each change that is not its last, so a change that has started and does not run any more is over. It is released before
// changeEnded, because skipIfUnwanted spares a change that is still active.
func (ra *reassignments) advance() {
	for _, a := range slices.Clone(ra.active.changes) {
		p, runs := ra.env.Image.Partition(a.ID()), ra.steps.states[a.index] == job.StepRunning
		switch {
		case a.phase == starting:
		case p == nil:
			ra.ends.release(a)
		case runs && a.hasStarted() && slices.Equal(p.Assignment.TargetReplicas(), a.After) && len(p.Assignment.Adding) == len(a.copies):
			ra.ends.supervise(a, p)
		case runs: // another tool has started a change of the step, a write only seemed to have failed, or the spares have changed
			ra.ends.release(a)
			ra.adoptChange(a.index, p)
		case a.hasStarted():
			ra.ends.release(a)
			ra.ends.changeEnded(a, p)
		case ra.steps.final(a.index):
			ra.ends.release(a)
		default:
			ra.starts.prepare(a, p)
		}
	}
}

// Asker returns why a partition is reassigned, for the journal, or nil if no job does that. Decisions rely on nil, too: `forget` and
// Reassignments.RemoveReplicas leave it to a job how its changes end.
func (js *Jobs) Asker(id partition.ID) *api.Asked {
	a := js.activeChangeOf(id)
	if a == nil {
		return nil
	}
	asked := js.job.asked()
	if p := js.env.Image.Partition(id); a.whyEnd != "" && p != nil && len(p.Assignment.Adding) == 0 {
		asked.Cause += ", ended early because " + a.whyEnd
		if c := js.job.Changed; c != nil && js.job.endsAllSteps() {
			asked.Who, asked.Why = cmp.Or(c.Who, asked.Who), c.Why
		}
	}
	return &asked
}
