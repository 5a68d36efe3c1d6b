package planner

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/internal/job"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
)

const (
	// throttleFirst is how long a throttle is in ZooKeeper before its copy starts. Brokers read it within 0.6 s, and confirm nothing.
	throttleFirst Millis = 1_000
	// receiverAbsence is how long a receiver may be offline before its running steps are taken back.
	receiverAbsence Millis = 15 * 60_000
	// stuckAfter is how long a running step may go without progress before it is reported.
	stuckAfter Millis = 10 * 60_000
)

// activeStep is a step that has been chosen to start, or that runs. It counts against the limits until it is final or taken back.
type activeStep struct {
	*job.Step
	index   int
	copies  []*activeCopy
	sender  int32 // the leader
	size    int64 // of the leader's log, as it was measured last
	traffic int64
	large   bool // it is no small replica; it never becomes one

	started    bool   // the reassignment is in ZooKeeper
	requested  bool   // a request to start it or to take it back has no result yet
	retryAt    Millis // when the next request may follow
	failure    string // why the last one has failed
	takenBack  string // why it is taken back; empty if it is not
	finishing  bool   // it should be taken back, and may not
	advancedAt Millis // when it started, or a copy last changed its size

	held      bool // its end waits; see holdsEnd
	heldSince Millis
}

// activeCopy is a new replica of an active step.
type activeCopy struct {
	broker     int32
	dir        string // empty: the broker chooses, and has not reported the log yet
	choosing   bool   // the broker has not answered AlterReplicaLogDirs yet
	bytes      int64  // that have arrived
	inSync     bool
	onlineAt   Millis // when its broker was last seen online
	unlisted   bool   // it is in sync, and its entry has left the topic's list
	unlistedAt Millis
}

func (a *activeStep) entry(c *activeCopy) job.Replica {
	return job.Replica{Partition: a.Partition, Broker: c.broker}
}

// newActive returns a step as it would be active.
func (js *jobs) newActive(i int) *activeStep {
	s := &js.job.Steps[i]
	a := &activeStep{Step: s, index: i, size: s.Size, advancedAt: js.m.now}
	for _, b := range s.Receivers() {
		a.copies = append(a.copies, &activeCopy{broker: b, onlineAt: js.m.now})
	}
	return a
}

func (r *jobRun) activate(a *activeStep) {
	r.active, r.byID[a.ID()], r.byIndex[a.index] = append(r.active, a), a, a
}

// adopt follows a step that another controller has started.
func (js *jobs) adopt(i int) {
	a := js.newActive(i)
	a.started, a.large = true, len(a.copies) > 0 && a.size >= job.SmallReplica
	js.run.activate(a)
}

// release ends the activity of a step.
func (js *jobs) release(a *activeStep) {
	r := js.run
	r.active = slices.DeleteFunc(r.active, func(other *activeStep) bool { return other == a })
	delete(r.byIndex, a.index)
	if delete(r.byID, a.ID()); a.held {
		js.m.scheduler.recheck(a.ID())
	}
	if a.started {
		js.keepSpace(a)
	}
}

// throttled reports whether the copies of a step need a throttle. After a hand-back, no Baton would remove that of a step that finishes.
func (js *jobs) throttled(a *activeStep) bool {
	return a.large && !js.job.KeepThrottles && !(js.job.TakeBack && a.finishing)
}

func (js *jobs) takesAllBack() bool { return js.job.State == job.Cancelling || js.job.TakeBack }

func (js *jobs) advanceActive() {
	r := js.run
	for _, a := range slices.Clone(r.active) {
		if a.requested {
			continue
		}
		state, p := r.states[a.index], js.m.image.Partition(a.ID())
		switch a.started = a.started || state == job.StepRunning || state == job.StepDone; {
		case r.final(a.index) || p == nil:
			js.release(a)
		case state == job.StepRunning:
			js.supervise(a, p)
		case !a.started:
			js.prepare(a, p)
		case a.takenBack == "": // starting it again would overrule an operator
			js.setState(a.index, job.StepSkipped)
			js.remark(a.Step, "is skipped, because another tool has cancelled it")
			js.release(a)
		default:
			if !js.takesAllBack() {
				js.remark(a.Step, "was taken back, because %s; it starts again when it can", a.takenBack)
			}
			js.release(a)
		}
	}
}

// prepare starts the reassignment of a step when its directories are chosen and the brokers have had time to read its throttles.
func (js *jobs) prepare(a *activeStep, p *cluster.Partition) {
	if !js.mayStart() || js.hinderedBy(a.Step, p).kind != "" {
		js.release(a)
		return
	}
	for _, c := range a.copies {
		if c.onlineAt = js.m.now; c.choosing || js.throttled(a) && !js.throttles.inForce(a.Topic, a.entry(c), js.m.now-throttleFirst) {
			return
		}
	}
	js.request(a, &partition.Assignment{Replicas: a.Before}, a.After, 0)
}

// request changes the assignment of a step's partition, unless another tool does so first.
func (js *jobs) request(a *activeStep, from *partition.Assignment, to []int32, inSync int) {
	if a.failure != "" {
		js.waitFor(job.WaitWrite, false, nil, "the reassignment of %v is refused, and is tried again each second: %s", a.ID(), a.failure)
	}
	if js.m.now < a.retryAt {
		return
	}
	a.requested = true
	js.m.reassignments.reassign(a.ID(), from, to, inSync, func(err *refusal) {
		if a.requested, a.failure = false, ""; err != nil {
			a.retryAt, a.failure = js.m.now+jobRetryAfter, err.text
		} else if !a.started {
			a.started, a.advancedAt = true, js.m.now
		}
	})
}

// supervise follows a running step, and takes it back if it must not go on.
func (js *jobs) supervise(a *activeStep, p *cluster.Partition) {
	js.measure(a, p)
	if a.takenBack, a.finishing = "", false; a.Arrived(p.State.ISR) && js.m.image.HasLeader(p) {
		return // it ends within seconds
	}
	a.held = false
	if why, canFinish := js.whyTakeBack(a, p); why != "" {
		js.takeBack(a, p, why, canFinish)
	}
	if !js.m.image.HasLeader(p) && a.takenBack == "" {
		js.waitFor(job.WaitPartition, false, nil, "the step of %v does not advance while the partition has no leader; "+
			"`controller explain %v` says why", a.ID(), a.ID())
	}
	if js.stuck(a) {
		js.waitFor(job.WaitStuck, true, a.Receivers(), "the step of %v has not advanced for %d minutes; `controller explain %v` shows its "+
			"replicas, and `controller job cancel` takes it back", a.ID(), (js.m.now-a.advancedAt)/60_000, a.ID())
	}
}

func (js *jobs) stuck(a *activeStep) bool { return a.started && js.m.now-a.advancedAt >= stuckAfter }

// measure updates a running step from the image and from the last answers of its brokers.
func (js *jobs) measure(a *activeStep, p *cluster.Partition) {
	js.measureSender(a, p, sizesEvery)
	for _, c := range a.copies {
		if l, ok := js.logOn(c.broker, a.ID(), sizesEvery); ok {
			if l.Size != c.bytes && !c.inSync { // retention may shrink it
				a.advancedAt = js.m.now
			}
			c.dir, c.bytes = l.Dir, l.Size
		}
		if js.m.image.Standing(p, c.broker) != partition.Offline {
			c.onlineAt = js.m.now
		}
		if inSync := p.State.ISR.Has(c.broker); inSync != c.inSync {
			c.inSync, c.unlisted, a.advancedAt = inSync, false, js.m.now
		}
		if c.inSync && !c.unlisted && js.throttles.lacks(a.Topic, a.entry(c)) {
			c.unlisted, c.unlistedAt = true, js.m.now
		}
	}
}

func (js *jobs) measureSender(a *activeStep, p *cluster.Partition, every Millis) {
	a.sender = p.State.Leader
	if l, ok := js.logOn(a.sender, a.ID(), every); ok {
		a.size, a.traffic = l.Size, l.Traffic
	}
	// The last answer of the leader may be from a time when it was catching up itself.
	a.large = a.large || len(a.copies) > 0 && max(a.size, a.Size) >= job.SmallReplica
}

// whyTakeBack returns why a running step should return to its old replicas, or "". canFinish: its copies could go on instead.
func (js *jobs) whyTakeBack(a *activeStep, p *cluster.Partition) (why string, canFinish bool) {
	_, lags := a.Lagging(p.State.ISR)
	canFinish = js.m.image.HasLeader(p)
	for _, c := range a.copies {
		switch {
		case c.inSync:
		case js.m.now-c.onlineAt >= receiverAbsence:
			return fmt.Sprintf("broker %d or its log directory has been offline for %d minutes", c.broker, receiverAbsence/60_000), false
		case c.onlineAt < js.m.now:
			canFinish = false
		case js.tooFull(c):
			return fmt.Sprintf("a disk of broker %d is more than %d %% full", c.broker, job.TakeBackAbove), false
		}
	}
	canFinish = canFinish && (len(a.copies) > 0 || !lags)
	switch {
	case js.job.State == job.Cancelling:
		return "the job is cancelled", canFinish
	case js.job.TakeBack:
		return "the controller role is handed back", canFinish
	}
	return "", canFinish
}

// takeBack reassigns a step to its old replicas. Kafka's own cancellation would lose their order, and with it the preferred leader.
func (js *jobs) takeBack(a *activeStep, p *cluster.Partition, why string, canFinish bool) {
	needed, ok := a.MayTakeBack(p.State.ISR, len(a.Before), canFinish)
	if !ok { // not all old replicas are in sync, so min.insync.replicas decides
		minISR, known := js.m.topicConfigs.keptMinISR(a.Topic, p)
		if !known {
			return
		}
		needed, ok = a.MayTakeBack(p.State.ISR, minISR, canFinish)
	}
	if a.finishing = !ok; a.finishing {
		js.waitFor(job.WaitFinishing, !canFinish, nil, "the step of %v is not taken back although %s, because fewer than %d of its old "+
			"replicas %v are in sync; it finishes, unless they return first", a.ID(), why, needed, a.Before)
		return
	}
	a.takenBack = why
	js.request(a, p.Assignment, a.Before, needed)
}

// holdsEnd reports whether the end of a step's reassignment has to wait. The end raises the leader epoch. A follower then does not know
// that it is in sync until it has fetched again. If it were still throttled, the other copies would delay that, and producers would wait
// for it.
func (js *jobs) holdsEnd(id partition.ID, p *cluster.Partition) bool {
	if js.expected && len(p.Assignment.Adding) > 0 && isr.Set(p.Assignment.TargetReplicas()).SubsetOf(p.State.ISR) {
		js.unknown = append(js.unknown, id)
		return true
	}
	if js.run == nil {
		return false
	}
	a := js.run.byID[id]
	if a == nil || !a.large || js.job.KeepThrottles || !a.Arrived(p.State.ISR) {
		return false
	}
	if !a.held {
		a.held, a.heldSince = true, js.m.now
		if slices.Contains(js.unknown, id) {
			a.heldSince = js.m.claimedAt
		}
	}
	return js.stillHeld(a)
}

// expect begins or ends the time after a claim in which a job's steps are not known.
func (js *jobs) expect(steps bool) {
	if js.expected && !steps {
		for _, id := range js.unknown {
			js.m.scheduler.recheck(id)
		}
	}
	js.expected = steps
}

func (js *jobs) stillHeld(a *activeStep) bool {
	listed := func(c *activeCopy) bool { return !c.unlisted || js.m.now-c.unlistedAt < waits.UnthrottledMS }
	return js.m.now-a.heldSince < waits.StepEndMS && slices.ContainsFunc(a.copies, listed)
}

// endHolds has the partitions decided again whose ends have waited long enough.
func (js *jobs) endHolds() {
	for _, a := range js.run.active {
		if a.held && !js.stillHeld(a) {
			js.m.scheduler.recheck(a.ID())
		}
	}
}
