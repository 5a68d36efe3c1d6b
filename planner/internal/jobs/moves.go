package jobs

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/internal/base/units"
	"baton/internal/model/job"
	"baton/planner/internal/api"
)

// This file has what is special about a step that moves a replica between the disks of its broker. ZooKeeper does not show such a move, so
// its state follows from the broker's answers to DescribeLogDirs. It is never cancelled (see job.DiskMove): when a job has to end it, the
// job only removes the throttle. So each broker has one large move at a time.

// movesEvery is how often a broker is asked for its logs while a move is about to start or to end.
const movesEvery api.Millis = 2_000

// jobMoves is what a run knows about its moves between disks.
type jobMoves struct {
	of map[int32][]int // by broker: the steps that were not final at its last answer
	// doubted has the steps that the last answer of their broker would skip. An answer during the swap of the two logs may show anything.
	doubted map[int]bool
}

// activeMove is the part of an active step that only a move has.
type activeMove struct {
	bytes      int64      // of the future log
	answeredAt api.Millis // when the broker last answered AlterReplicaLogDirs
	onlineAt   api.Millis
}

// addMove registers a step. The last controller may have started it, so the job does not end before it has asked the broker.
func (js *Jobs) addMove(i int, broker int32) {
	r := js.run
	r.moves.of[broker] = append(r.moves.of[broker], i)
	if _, listed := r.leftovers.unchecked[broker]; js.inherited && !listed {
		r.leftovers.unchecked[broker] = nil
	}
}

// observeMoves takes the states of a broker's moves from its answer.
func (js *Jobs) observeMoves(broker int32, l *job.Load) {
	r := js.run
	if !js.carriesOut() || len(r.moves.of[broker]) == 0 {
		return
	}
	js.refreshSteps()
	r.moves.of[broker] = slices.DeleteFunc(r.moves.of[broker], r.final)
	for _, i := range r.moves.of[broker] {
		s, doubted := &js.job.Steps[i], r.moves.doubted[i]
		delete(r.moves.doubted, i)
		switch state, why := s.Move.State(l.Logs[s.ID()]), js.whyMoveFails(i, l); {
		case state == job.StepDone:
			js.setState(i, state)
		case why != "" && doubted:
			js.skip(i, why)
		case why != "":
			r.moves.doubted[i] = true
		case state == job.StepRunning && !js.endsAllSteps():
			js.setState(i, state)
			if r.byIndex[i] == nil {
				js.adopt(i)
			}
			r.byIndex[i].started = true
		}
	}
}

// whyMoveFails returns why a move that is not done has to be skipped, or "".
func (js *Jobs) whyMoveFails(i int, l *job.Load) (why string) {
	s, ran := &js.job.Steps[i], js.run.states[i] == job.StepRunning
	switch m, state := s.Move, s.Move.State(l.Logs[s.ID()]); {
	case !l.HasDir(m.From):
		return fmt.Sprintf("the log directory %s of broker %d has failed", m.From, m.Broker)
	case !l.HasDir(m.To):
		why = fmt.Sprintf("the log directory %s of broker %d has failed", m.To, m.Broker)
	case state == job.StepSkipped || state == job.StepWaiting && ran:
		why = fmt.Sprintf("another tool has changed the directory of its log on broker %d, or a disk was replaced", m.Broker)
	}
	if why != "" && ran {
		why += "; restart that broker, because it may have stopped retention and compaction of this log"
	}
	return why
}

// tryMove activates a move, unless something blocks it.
func (js *Jobs) tryMove(i int, s *job.Step, p *cluster.Partition) blocker {
	a := js.newActive(i, s)
	block := js.moveBlockedBy(a, p, sizesEvery)
	if block.kind != "" {
		return block
	}
	switch m := s.Move; {
	case !js.run.copies.allowMove(m.Broker, a.size >= job.SmallReplica):
		return blockedForNow
	case !js.disks[m.Broker].load.Fits(m.To, a.size, js.reserved(m.Broker)):
		block = js.noSpace(a, m.Broker, false)
		if block.why != "" {
			block.why = fmt.Sprintf("would pass %d %% in %s with %s more", job.StartBelow, m.To, units.Size(a.size))
		}
		return block
	}
	js.run.activate(a)
	js.countStep(a)
	return block
}

func (n *copyCounts) allowMove(broker int32, large bool) bool {
	return n.moves[broker] < maxSmallSteps && (!large || !n.movesLarge[broker])
}

// moveBlockedBy measures the log of a move, and returns what keeps it from starting, apart from the limits and the space.
func (js *Jobs) moveBlockedBy(a *activeStep, p *cluster.Partition, every api.Millis) blocker {
	b := a.Move.Broker
	if block := js.blockedByZnodes(a.Step, p); block.kind != "" {
		return block
	}
	if ok, why := js.env.Image.MayReceive(b, cluster.Automatic); !ok {
		return blocker{kind: job.WaitReceiver, broker: b, why: why}
	}
	l := js.loadOf(b, every)
	if l == nil || js.found.reading || !js.mayStart(false) || js.run.moves.doubted[a.index] {
		return blockedForNow
	}
	log := l.Logs[a.ID()]
	a.size, a.traffic = log.Size, log.Traffic
	switch {
	case a.Move.State(log) != job.StepWaiting:
		return blockedForNow
	case !l.MovesLogs:
		return blocker{kind: job.WaitReceiver, broker: b, why: job.OldBroker, lasts: true}
	case slices.Contains(p.Assignment.Removing, b):
		return blocker{kind: job.WaitPartition, broker: b, why: "is losing its replica to a reassignment"}
	case js.job.KeepThrottles && js.configs().MoveQuota(b) == 0:
		return blocker{kind: job.WaitThrottle, broker: b, why: "has no " + job.MoveRateKey, lasts: true}
	case js.setsMoveRate(b) && a.traffic > js.job.Rate/2:
		return a.blockedByTraffic()
	}
	return blocker{}
}

// advanceMove starts, follows or ends an active move.
func (js *Jobs) advanceMove(a *activeStep) {
	r, b, now := js.run, a.Move.Broker, js.env.Now
	a.halted = js.env.Image.Broker(b) == nil
	if !a.halted {
		a.move.onlineAt = now
	}
	switch {
	case r.final(a.index):
		js.release(a)
	case js.endsAllSteps():
		if r.runs(a) {
			js.remark(a.Step, "is finished by broker %d without the job's throttle, because cancelling it would stop retention", b)
		}
		js.setState(a.index, job.StepWaiting)
		js.release(a)
	case a.requested:
	case !a.started:
		js.prepareMove(a)
	case js.neverReturns(b) || now-a.move.onlineAt >= receiverAbsence:
		js.skip(a.index, fmt.Sprintf("broker %d stays offline; if it returns, it finishes the move between its disks by itself", b))
		js.release(a)
	case a.halted:
		a.advancedAt = now
		js.waitFor(job.WaitReceiver, false, []int32{b}, "the move of %v between disks does not advance while broker %d is offline%s", a.ID(),
			b, advise("the step waits %d minutes for a broker, unless it is forgotten", receiverAbsence/60_000))
	default:
		js.measureMove(a)
	}
}

// prepareMove sends AlterReplicaLogDirs when the throttle is in force. It needs a recent answer, because the request would cancel a move
// that another tool has begun since.
func (js *Jobs) prepareMove(a *activeStep) {
	b, now := a.Move.Broker, js.env.Now
	if a.failure != "" {
		js.stepWaits(a.index, blocker{kind: job.WaitReceiver, broker: b, why: "refuses the move to " + a.Move.To + ": " + a.failure})
	}
	switch {
	case now < a.retryAt:
	case js.moveBlockedBy(a, js.env.Image.Partition(a.ID()), movesEvery).kind != "":
		js.release(a)
	case !js.disks[b].load.Fits(a.Move.To, 0, js.reserved(b)): // the disk has filled since this move has reserved its space
		js.release(a)
	case now-js.disks[b].answeredAt <= movesEvery && !js.awaitsMoveRate(b):
		a.requested = true
		js.env.Plan.LogDirs = append(js.env.Plan.LogDirs, api.LogDirsRequest{Broker: *js.env.Image.Broker(b), ID: a.ID(), Dir: a.Move.To})
	}
}

// moveAnswered follows an answer to AlterReplicaLogDirs. After an error the move may have begun all the same, so it keeps its throttle.
func (js *Jobs) moveAnswered(e api.DirChosen) {
	for _, a := range js.run.active {
		if a.Move != nil && a.requested && a.Move.Broker == e.Broker && a.ID() == e.ID {
			a.requested, a.started, a.failure = false, a.started || e.Err == "", e.Err
			a.move.answeredAt, a.advancedAt, a.retryAt = js.env.Now, js.env.Now, js.env.Now+sizesEvery
		}
	}
}

// measureMove updates a move that its broker has accepted.
func (js *Jobs) measureMove(a *activeStep) {
	b, every, seen := a.Move.Broker, sizesEvery, js.run.states[a.index] == job.StepRunning
	if !seen || (a.size-a.move.bytes)/int64(sizesEvery/1000) < js.moveRate(b) && js.env.Now-a.advancedAt < sizesValid {
		every = movesEvery
	}
	switch l, ok := js.logOn(b, a.ID(), every); {
	case ok && l.Future:
		if l.Size-l.FutureSize < a.size-a.move.bytes {
			a.advancedAt = js.env.Now
		}
		a.size, a.traffic, a.move.bytes = l.Size, l.Traffic, l.FutureSize
	case !seen && js.disks[b].loadAt > a.move.answeredAt: // a broker that has just started does not know the replica yet
		a.started, a.failure = false, "it has created no future log"
	}
	if js.movesToFullDisk(a) {
		js.waitFor(job.WaitSpace, false, []int32{b}, "the move of %v cannot be stopped, and %s of broker %d is more than %d %% full%s", a.ID(),
			a.Move.To, b, job.TakeBackAbove, advise("make room there; cancelling the job would speed the move up"))
	}
	if js.stuck(a) {
		js.waitFor(job.WaitStuck, true, []int32{b}, "the move of %v between the disks of broker %d has not advanced for %d minutes%s", a.ID(),
			b, (js.env.Now-a.advancedAt)/60_000, advise("raise the rate with `controller job resume --rate`, or restart the broker"))
	}
}

// movesToFullDisk reports whether the target of a running move has passed the limit at which a copy would be taken back.
func (js *Jobs) movesToFullDisk(a *activeStep) bool {
	x := js.disks[a.Move.Broker]
	return a.started && x != nil && x.load != nil && x.load.TooFull(a.Move.To, nil)
}

// setsMoveRate reports whether the job throttles the moves of a broker. A rate of another tool applies instead, and stays.
func (js *Jobs) setsMoveRate(broker int32) bool {
	return !js.job.KeepThrottles && !js.isForeign(&job.Throttle{Broker: broker, Moves: true})
}

// moveRate returns the rate that the moves of a broker should have.
func (js *Jobs) moveRate(broker int32) int64 {
	if !js.setsMoveRate(broker) {
		return js.configs().MoveQuota(broker)
	}
	pace := js.paceFor(false)
	pace.Waits = pace.Waits || slices.ContainsFunc(js.run.active, func(a *activeStep) bool {
		return a.Move != nil && a.Move.Broker == broker && js.movesToFullDisk(a)
	})
	return pace.RateFor(js.run.copies.moveTraffic[broker])
}

func (js *Jobs) awaitsMoveRate(broker int32) bool {
	t := js.throttles.all[job.MovesID(job.BrokerEntity(broker))]
	return js.setsMoveRate(broker) && (t == nil || !js.isInForce(t))
}

// wantMoveRates gives a rate to the brokers with active moves. A broker keeps it between two moves, which saves notifications, and after
// a failover until it has said whether a move runs.
func (js *Jobs) wantMoveRates(need func(job.Throttle) *throttle) {
	r := js.run
	if !js.carriesOut() || js.endsAllSteps() {
		return
	}
	for b, steps := range r.moves.of {
		_, unchecked := r.leftovers.unchecked[b]
		keeps := js.job.OwnMoveRates.Cover(b) && (unchecked || js.mayStart(false)) &&
			slices.ContainsFunc(steps, func(i int) bool { return !r.final(i) })
		if (keeps || r.copies.moves[b] > 0) && js.setsMoveRate(b) {
			t := need(job.Throttle{Broker: b, Moves: true})
			t.Rate = js.steadyRate(t, js.moveRate(b))
		}
	}
}

// isMoveRecorded is isRecorded for the rates of moves.
func (js *Jobs) isMoveRecorded(broker int32, rates ...int64) bool {
	ts := &js.throttles
	return js.job.OwnMoveRates.Cover(broker, rates...) && (ts.sent == nil || ts.sentOver != js.version || ts.sentMoves.Cover(broker, rates...))
}

// movedBytes returns how much of the step's approved size a move has copied.
func (a *activeStep) movedBytes() int64 { return a.arrivedAt(&activeCopy{bytes: a.move.bytes}) }
