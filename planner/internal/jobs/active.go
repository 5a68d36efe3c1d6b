package jobs

import (
	"math"
	"slices"

	"baton/cluster"
	"baton/internal/model/job"
	"baton/partition"
	"baton/planner/internal/api"
	"baton/planner/internal/kernel"
)

// activeStep is a step that has been chosen to start, or that runs.
type activeStep struct {
	*job.Step // the part of the job's step that this reassignment does; usually all of it
	index     int
	copies    []*activeCopy
	sender    int32 // the leader
	size      int64 // of the leader's log, as it was measured last
	traffic   int64
	large     bool // it is no small replica; it never becomes one
	repair    bool // it restores redundancy
	halted    bool // none of its copies can advance, so it does not count against the limits
	// briefBelow is set if it counts as small to save notifications: the size from which it is large after all.
	briefBelow int64

	started    bool       // the reassignment is in ZooKeeper
	requested  bool       // a request to start it or to end it has no result yet
	retryAt    api.Millis // when the next request may follow
	failure    string     // why the last one has failed
	advancedAt api.Millis // when it started, or a copy last came nearer to its leader
	grownAt    api.Millis // when a copy last changed its size

	ending       string // why it ends with the replicas that it has; empty if it does not
	endingSince  api.Millis
	endDelayed   bool // its end waits; see EndAwaitsUnthrottling
	endDelayedAt api.Millis

	move activeMove

	lostSpace bool // a log directory of a receiver has failed since the space was checked
}

// activeCopy is a new replica of an active step.
type activeCopy struct {
	broker     int32
	dir        string // empty: the broker chooses, and has not reported the log yet
	choosing   bool   // the broker has not answered AlterReplicaLogDirs yet
	bytes      int64  // that have arrived
	lacked     int64  // the distance to its leader that it has to beat, in bytes
	lackedAt   api.Millis
	inSync     bool
	onlineAt   api.Millis // when its broker was last seen online
	unlisted   bool       // it is in sync, and its entry has left the topic's list
	unlistedAt api.Millis
}

func (a *activeStep) entry(c *activeCopy) job.Replica {
	return job.Replica{Partition: a.Partition, Broker: c.broker}
}

// newActive returns a step as it would be active.
func (js *Jobs) newActive(i int, s *job.Step) *activeStep {
	a := &activeStep{Step: s, index: i, size: s.Size, advancedAt: js.env.Now, move: activeMove{onlineAt: js.env.Now}}
	for _, b := range s.Receivers() {
		a.copies = append(a.copies, &activeCopy{broker: b, lacked: math.MaxInt64, onlineAt: js.env.Now})
	}
	return a
}

func (r *jobRun) activate(a *activeStep) {
	r.active, r.byIndex[a.index] = append(r.active, a), a
	if a.Move == nil {
		r.byID[a.ID()] = a
	}
}

// adopt follows a step that another controller has started.
func (js *Jobs) adopt(i int) {
	s, p := js.restOf(i)
	a := js.newActive(i, s)
	js.AdoptCopies(p, a.Receivers())
	a.started, a.large = true, len(a.copies) > 0 && a.size >= job.SmallReplica
	js.run.activate(a)
}

// release ends the activity of a step.
func (js *Jobs) release(a *activeStep) {
	r := js.run
	r.active = slices.DeleteFunc(r.active, func(other *activeStep) bool { return other == a })
	delete(r.byIndex, a.index)
	if a.Move != nil {
		return
	}
	delete(r.byID, a.ID())
	if a.endDelayed {
		js.env.Scheduler.Recheck(a.ID())
	}
	if a.started {
		js.keepSpace(a)
	}
	if a.ending != "" {
		r.leftovers.deleting[a.index] = js.env.Now
	}
}

// throttled reports whether the copies of a step need a throttle. After a hand-back, no Baton removes that of a step without a leader.
func (js *Jobs) throttled(a *activeStep) bool {
	return a.large && !js.job.KeepThrottles && !(js.job.TakeBack && a.halted && a.ending == "")
}

func (js *Jobs) advanceActive() {
	r := js.run
	for _, a := range slices.Clone(r.active) {
		if a.Move != nil {
			js.advanceMove(a)
			continue
		}
		if a.requested {
			continue
		}
		state, p := r.states[a.index], js.env.Image.Partition(a.ID())
		a.started = a.started || state == job.StepRunning || state == job.StepDone
		switch {
		case r.final(a.index) || p == nil:
			js.release(a)
		case state == job.StepRunning && a.Rest(p.Assignment) != a.Step: // another tool has started another part of it
			js.release(a)
			js.adopt(a.index)
		case state == job.StepRunning:
			js.supervise(a, p)
		case !a.started:
			js.prepare(a, p)
		default:
			js.stepEnded(a, p)
			js.release(a)
		}
	}
}

// prepare starts the reassignment of a step when its directories are chosen and the brokers have had time to read its throttles.
func (js *Jobs) prepare(a *activeStep, p *cluster.Partition) {
	cond, block := js.blockedBy(a.Step, p)
	a.repair = a.Repairs(cond)
	if block.kind != "" || !js.mayStart(a.repair) || !slices.Equal(p.Assignment.Replicas, a.Before) || js.blockedByLogs(a).kind != "" ||
		js.blockedByThrottles(a).kind != "" || a.lostSpace {
		js.release(a)
		return
	}
	for _, c := range a.copies {
		c.onlineAt = js.env.Now
		if c.choosing || js.awaitsThrottle(a, c) {
			return
		}
	}
	if _, recent := js.env.TopicConfigs.KeptSettings(a.Topic); !recent && minISRMayForbid(a.Step, cond) {
		return // min.insync.replicas is being read
	}
	js.MarkNewCopies(p, a.Receivers())
	js.request(a, &partition.Assignment{Replicas: a.Before}, a.After, nil)
}

// request changes the assignment of a step's partition, unless another tool does so first. For ends, see reassign/call.go.
func (js *Jobs) request(a *activeStep, from *partition.Assignment, to []int32, ends func(*cluster.Partition) bool) {
	if a.failure != "" {
		js.waitFor(job.WaitWrite, false, nil, "the reassignment of %v is refused, and is tried again each second: %s", a.ID(), a.failure)
	}
	if js.env.Now < a.retryAt {
		return
	}
	a.requested = true
	js.env.Reassignments.Reassign(a.ID(), from, to, ends, func(err *kernel.Rejection) {
		a.requested, a.failure = false, ""
		if err != nil {
			a.retryAt, a.failure = js.env.Now+jobRetryAfter, err.Text
		} else if !a.started {
			a.started, a.advancedAt = true, js.env.Now
		}
	})
}
