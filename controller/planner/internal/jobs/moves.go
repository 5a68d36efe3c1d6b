package jobs

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/internal/units"
)

// This file has what is special about a step that moves a replica between the disks of its broker. ZooKeeper does not show such a move, so
// its state follows from the broker's answers to DescribeLogDirs. It is never cancelled (see job.DiskMove): when a job has to end it, the
// job only removes the throttle. So each broker has one large move at a time.
//
// A round calls refresh for the steps of changed topics, then advance, count and try, and at last wantMoveRates. The answers of brokers
// arrive between rounds, in observeMoves and moveAnswered. The step's state stays waiting until an answer shows the future log, whatever
// its phase.

// movesEvery is how often a broker is asked for its logs while a move is about to start or to end.
const movesEvery api.Millis = 2_000

// diskMoves is the kind of the steps that move a replica between the disks of its broker.
type diskMoves struct{ *Jobs }

// jobMoves is what a run knows about its moves between disks.
type jobMoves struct {
	active []*activeMove   // in the order of their start
	of     map[int32][]int // by broker: the steps that were not final at its last answer
	// doubted has the steps that the last answer of their broker would skip. An answer during the swap of the two logs may show anything.
	doubted map[int]bool
}

// activeMove is a move that has been chosen to start, or that runs.
type activeMove struct {
	activeStep
	bytes      int64      // of the future log
	answeredAt api.Millis // when the broker last answered AlterReplicaLogDirs
}

func (js *Jobs) newMove(i int) *activeMove {
	return &activeMove{activeStep: js.newActive(i, &js.run.steps[i])}
}

func (js *Jobs) activateMove(a *activeMove, first phase) {
	js.run.moves.active = append(js.run.moves.active, a)
	js.enter(&a.activeStep, first)
}

// releaseMove forgets a move. It sends nothing, and leaves the step's state alone, so a waiting step is tried again.
func (js *Jobs) releaseMove(a *activeMove) {
	js.run.moves.active = slices.DeleteFunc(js.run.moves.active, func(other *activeMove) bool { return other == a })
	js.enter(&a.activeStep, waiting)
}

func (k diskMoves) releaseAll() {
	for _, a := range slices.Clone(k.run.moves.active) {
		k.releaseMove(a)
	}
}

// load registers a step, once, when the steps are read. In an inherited job it may have begun, so the job does not end before
// deleteLeftovers has asked the broker. loadSteps itself skips a step whose replica is gone by then.
func (k diskMoves) load(i int, _ *cluster.Partition) {
	r, broker := k.run, k.run.steps[i].Move.Broker
	r.moves.of[broker] = append(r.moves.of[broker], i)
	if _, listed := r.leftovers.unchecked[broker]; k.inherits() && !listed {
		r.leftovers.unchecked[broker] = nil
	}
}

// restartAdvice ends the text about a move that was interrupted. The broker pauses cleaning by the partition's name, so that outlasts even
// the deletion of the topic.
const restartAdvice = "; restart broker %d, because it may have stopped retention and compaction of %s"

// refresh only skips a move whose replica is gone, because the topic's znode shows nothing else of it. It is called after the topic of a
// step has changed, unless the step is final. It is never called at load: loadSteps skips such a step itself, with whySkipped and no
// advice.
func (k diskMoves) refresh(i int, state job.StepState, _ *cluster.Partition) {
	if state != job.StepSkipped {
		return
	}
	s := &k.run.steps[i]
	why := k.whySkipped(s)
	if a := k.run.active[i]; a != nil && k.run.runs(a) {
		why += fmt.Sprintf(restartAdvice, s.Move.Broker, "any later log of this name")
	}
	k.skip(i, why)
}

// lanes returns the one lane of a move, by its approved size; try decides by the measured one. A move is never urgent.
func (k diskMoves) lanes(i int) (keys []laneKey, hasSettings bool) {
	s := &k.run.steps[i]
	return []laneKey{{urgency: job.Ordinary, receiver: s.Move.Broker, large: s.Size >= job.SmallReplica, moves: true}}, true
}

// count adds the active moves to the counts of the limits. It includes those of an offline broker, which continues them when it returns.
func (k diskMoves) count() {
	for _, a := range k.run.moves.active {
		k.run.copies.addMove(a)
	}
}

// reserved returns the space that active moves will take on a broker. It leaves out those whose future logs an answer has shown, because
// catchingUp counts them. It has to include a move that is being prepared, because prepareMove adds no size of its own.
func (k diskMoves) reserved(broker int32) (out []job.Reserved) {
	for _, a := range k.run.moves.active {
		if a.Move.Broker == broker && k.run.states[a.index] == job.StepWaiting {
			out = append(out, job.Reserved{Dir: a.Move.To, Bytes: a.size})
		}
	}
	return out
}

// copies returns a copy for each active move, even if it has not started. runningCopies filters them, and fills in the other fields.
func (k diskMoves) copies() (out []runningCopy) {
	for _, a := range k.run.moves.active {
		m := a.Move
		out = append(out, runningCopy{Copy: job.Copy{From: m.Broker, To: m.Broker, LogDir: m.To, CopiedBytes: a.bytes}, step: &a.activeStep})
	}
	return out
}

// observeMoves takes the states of a broker's moves from its answer. LogDirsRead calls it unless the request has failed. Only here does a
// step become running or done, also one that another controller has begun. A repair that replaces the job keeps only the moves in the state
// running (job.Job.KeepMoves).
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
			if a := r.active[i]; a != nil {
				js.enter(a, running)
			} else {
				js.activateMove(js.newMove(i), running)
			}
		}
	}
}

// whyMoveFails returns why a move that is not done has to be skipped, or "". observeMoves skips it only if two answers in a row give a
// reason.
// DiskMove.State skips a move if the log is missing, is in neither From nor To, or is moving to a directory other than To.
func (js *Jobs) whyMoveFails(i int, l *job.Load) (why string) {
	s, ran := &js.job.Steps[i], js.run.states[i] == job.StepRunning
	switch m, state := s.Move, s.Move.State(l.Logs[s.ID()]); {
	case !l.HasDir(m.From):
		return fmt.Sprintf("the log directory %s of broker %d has failed", m.From, m.Broker)
	case !l.HasDir(m.To):
		why = fmt.Sprintf("the log directory %s of broker %d has failed", m.To, m.Broker)
	case state == job.StepSkipped || state == job.StepWaiting && ran:
		why = fmt.Sprintf("another tool has changed the directory of its log on broker %d, or a disk was replaced", m.Broker)
	case state == job.StepWaiting && l.HasFailedDir:
		why = fmt.Sprintf("broker %d has a failed log directory, and begins no move between its other disks before its restart", m.Broker)
	}
	if why != "" && ran {
		why += fmt.Sprintf(restartAdvice, s.Move.Broker, "this log")
	}
	return why
}

// try only reserves the place and the space of a move. prepareMove sends the request in a later round, and checks everything again.
// startSteps reports the blocker.
func (k diskMoves) try(i int) blocker {
	js, a := k.Jobs, k.newMove(i)
	block := js.moveBlockedBy(a, sizesEvery)
	if block.blocks() {
		return block
	}
	switch m := a.Move; {
	case !js.run.copies.allowMove(m.Broker, a.size >= job.SmallReplica):
		return blockedForNow
	case !js.disks.byBroker[m.Broker].load.Fits(m.To, a.size, js.reservedOn(m.Broker)):
		block = js.noSpace(&a.activeStep, m.Broker, false)
		if block.why != "" {
			block.why = fmt.Sprintf("would pass %d %% in %s with %s more", job.StartBelow, m.To, units.Size(a.size))
		}
		return block
	}
	js.activateMove(a, preparing)
	js.run.copies.addMove(a)
	return block
}

// moveBlockedBy measures the log of a move, and returns what keeps it from starting, apart from the limits and the space. try asks it, and
// prepareMove again, which releases the move without a report. It is never asked of a running move. If nothing blocks, js.disks has a
// recent answer of the broker. blockedForNow is not reported, and holds back internalLane, so it is only for causes that pass.
func (js *Jobs) moveBlockedBy(a *activeMove, every api.Millis) blocker {
	b, p := a.Move.Broker, js.env.Image.Partition(a.ID())
	if block := js.blockedByZnodes(a.Step, p); block.blocks() {
		return block
	}
	if ok, why := js.env.Image.MayReceive(b, cluster.Automatic); !ok {
		return blocker{kind: job.WaitReceiver, broker: b, why: why}
	}
	l := js.disks.pollLoad(b, every)
	if l == nil || js.throttles.found.reading || !js.mayStart(noRepair) || js.isHeld() || js.run.moves.doubted[a.index] {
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
	case js.job.KeepThrottles && js.throttles.configs().MoveQuota(b) == 0:
		return blocker{kind: job.WaitThrottle, broker: b, why: "has no " + job.MoveRateKey, lasts: true}
	case js.setsMoveRate(b) && a.traffic > js.job.Rate/2:
		return a.blockedByTraffic()
	}
	return blocker{}
}

func (k diskMoves) advance() {
	for _, b := range ordered.Keys(k.run.moves.of) {
		k.skipIfLost(b)
	}
	for _, a := range slices.Clone(k.run.moves.active) {
		k.advanceMove(a)
	}
}

// skipIfLost skips all moves of a broker that stays offline, whether they have begun or not, so that the job can end without it.
func (js *Jobs) skipIfLost(broker int32) {
	r := js.run
	offlineFor := js.env.Now - max(js.env.OfflineBrokers[broker].At, r.begun)
	if js.env.Image.Broker(broker) != nil || js.endsAllSteps() || offlineFor < giveUpAfter && !js.neverReturns(broker) {
		return
	}
	for _, i := range r.moves.of[broker] {
		if !r.final(i) {
			js.skip(i, fmt.Sprintf("broker %d stays offline; if it returns, it finishes by itself any move that it has begun", broker))
		}
	}
	delete(r.moves.of, broker)
}

// advanceMove starts, follows or ends an active move. A cancellation or hand-back makes the step wait again, because neither waits for the
// broker to finish.
func (js *Jobs) advanceMove(a *activeMove) {
	r, b, now := js.run, a.Move.Broker, js.env.Now
	switch {
	case r.final(a.index):
		js.releaseMove(a)
	case js.endsAllSteps():
		if r.runs(&a.activeStep) {
			js.remark(a.Step, "is finished by broker %d without the job's throttle, because cancelling it would stop retention", b)
		}
		js.setState(a.index, job.StepWaiting)
		js.releaseMove(a)
	case a.phase == starting:
	case a.phase == preparing:
		js.prepareMove(a)
	case js.env.Image.Broker(b) == nil:
		a.advancedAt = now
		js.reportWait(job.WaitReceiver, false, []int32{b}, "the move of %v between disks does not advance while broker %d is offline%s", a.ID(),
			b, advise("the step waits %d minutes for a broker, unless it is forgotten", giveUpAfter/60_000))
	default:
		js.measureMove(a)
	}
}

// prepareMove sends AlterReplicaLogDirs when the throttle is in force. It needs a recent answer, because the request would cancel a move
// that another tool has begun since.
func (js *Jobs) prepareMove(a *activeMove) {
	b, now := a.Move.Broker, js.env.Now
	if a.failure != "" {
		js.reportOrSkip(a.index, blocker{kind: job.WaitReceiver, broker: b, why: "refuses the move to " + a.Move.To + ": " + a.failure})
	}
	switch {
	case now < a.retryAt:
	case js.moveBlockedBy(a, movesEvery).blocks():
		js.releaseMove(a)
	case !js.disks.byBroker[b].load.Fits(a.Move.To, 0, js.reservedOn(b)): // the disk has filled since this move has reserved its space
		js.releaseMove(a)
	case now-js.disks.byBroker[b].answeredAt <= movesEvery && !js.awaitsMoveRate(b):
		js.enter(&a.activeStep, starting)
		js.env.Plan.LogDirs = append(js.env.Plan.LogDirs, api.LogDirsRequest{Broker: *js.env.Image.Broker(b), ID: a.ID(), Dir: a.Move.To})
	}
}

// moveAnswered follows an answer to AlterReplicaLogDirs. After an error the move may have begun all the same, so it keeps its throttle.
// DirChosen also passes the answers for new replicas, which match no move.
func (js *Jobs) moveAnswered(e api.DirChosen) {
	for _, a := range js.run.moves.active {
		if a.phase != starting || a.Move.Broker != e.Broker || a.ID() != e.ID {
			continue
		}
		a.failure, a.answeredAt, a.retryAt = e.Err, js.env.Now, js.env.Now+sizesEvery
		if e.Err == "" {
			js.enter(&a.activeStep, running)
		} else {
			js.enter(&a.activeStep, preparing)
		}
	}
}

// measureMove updates a move that its broker has accepted. The broker is online. It only reports a full disk or a move that is stuck,
// because the job never cancels one. stuck goes by the later of advancedAt and grownAt.
func (js *Jobs) measureMove(a *activeMove) {
	b, every, seen := a.Move.Broker, sizesEvery, js.run.states[a.index] == job.StepRunning
	if !seen || (a.size-a.bytes)/int64(sizesEvery/1000) < js.moveRate(b) && js.env.Now-a.advancedAt < sizesValid {
		every = movesEvery
	}
	switch l, ok := js.disks.pollLog(b, a.ID(), every); {
	case ok && l.Future:
		if l.Size-l.FutureSize < a.size-a.bytes {
			a.advancedAt = js.env.Now
		}
		a.size, a.traffic, a.bytes = l.Size, l.Traffic, l.FutureSize
	case !seen && js.disks.byBroker[b].loadAt > a.answeredAt: // a broker that has just started does not know the replica yet
		a.failure = "it has created no future log"
		js.enter(&a.activeStep, preparing)
	}
	// A broker's thread finishes one log before it begins the next, so a move may wait for another one.
	a.grownAt = max(a.grownAt, js.disks.byBroker[b].movedAt)
	if js.movesToFullDisk(a) {
		js.reportWait(job.WaitSpace, false, []int32{b}, "the move of %v cannot be stopped, and %s of broker %d is more than %d %% full%s", a.ID(),
			a.Move.To, b, job.TakeBackAbove, advise("make room there; cancelling the job would speed the move up"))
	}
	if js.stuck(&a.activeStep) {
		js.reportWait(job.WaitStuck, true, []int32{b}, "the move of %v between the disks of broker %d has not advanced for %d minutes%s", a.ID(),
			b, (js.env.Now-a.advancedAt)/60_000, advise("raise the rate with `baton job resume --rate`, or restart the broker"))
	}
}

// movesToFullDisk reports whether the target of a running move has passed the limit at which a copy would be taken back. measureMove
// reports it, and moveRate gives the broker the lowest rate.
func (js *Jobs) movesToFullDisk(a *activeMove) bool {
	x := js.disks.byBroker[a.Move.Broker]
	return a.hasStarted() && x != nil && x.load != nil && x.load.TooFull(a.Move.To, nil)
}

// setsMoveRate reports whether the job throttles the moves of a broker. A rate of another tool applies instead, and stays.
func (js *Jobs) setsMoveRate(broker int32) bool {
	return !js.job.KeepThrottles && !js.throttles.isForeign(&job.Throttle{Broker: broker, Moves: true})
}

// moveRate returns the rate that the moves of a broker should have. wantMoveRates has it written, and the progress shows it. A rate of the
// job has to be above 0 and at most js.job.Rate, or no move starts (isInForce).
func (js *Jobs) moveRate(broker int32) int64 {
	if !js.setsMoveRate(broker) {
		return js.throttles.configs().MoveQuota(broker)
	}
	pace := js.paceFor(noRepair)
	pace.Waits = pace.Waits || slices.ContainsFunc(js.run.moves.active, func(a *activeMove) bool {
		return a.Move.Broker == broker && js.movesToFullDisk(a)
	})
	return pace.RateFor(js.run.copies.moveTraffic[broker])
}

// awaitsMoveRate reports whether the moves of a broker need a rate of the job that the broker may not have applied yet. wantMoveRates asks
// for the rate from the phase preparing on. Unlike awaitsThrottle, it does not wait for a rate that an operator has set.
func (js *Jobs) awaitsMoveRate(broker int32) bool {
	t := js.throttles.all[job.MovesID(job.BrokerEntity(broker))]
	return js.setsMoveRate(broker) && (t == nil || !js.isInForce(t))
}

// wantMoveRates gives a rate to the brokers with active moves. A broker keeps it while another move can follow, which saves notifications,
// and after a failover until it has said whether a move runs. wantThrottles calls it in each round, and a rate that it does not ask for is
// removed. The job's end and a hand-back wait for that.
func (js *Jobs) wantMoveRates(need func(job.Throttle) *throttle) {
	r := js.run
	if !js.carriesOut() || js.endsAllSteps() {
		return
	}
	for b, steps := range r.moves.of {
		_, unchecked := r.leftovers.unchecked[b]
		keeps := js.job.OwnMoveRates.Cover(b) && (unchecked || js.mayStart(noRepair)) &&
			slices.ContainsFunc(steps, func(i int) bool { _, blocked := r.blocked[i]; return !r.final(i) && !blocked })
		if (keeps || r.copies.moves[b] > 0) && js.setsMoveRate(b) {
			t := need(job.Throttle{Broker: b, Moves: true})
			t.Rate = js.steadyRate(t, js.moveRate(b))
		}
	}
}
