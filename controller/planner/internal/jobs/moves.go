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
// A round calls refresh for the steps of changed topics, then advance, countMove and try, and at last wantMoveRates. The answers of brokers
// arrive between rounds, in observeMoves and moveAnswered. The step's state stays waiting until an answer shows the future log, whatever
// its phase.

// movesEvery is how often a broker is asked for its logs while a move is about to start or to end.
const movesEvery api.Millis = 2_000

// diskMoves is the kind, and the starter, of the steps that move a replica between the disks of its broker.
type diskMoves struct {
	env        *Env
	job        *storedJob
	hold       *jobHold
	disks      *diskReports
	throttles  *jobThrottles
	waits      *jobWaits
	heldUp     *heldUpSteps
	steps      *jobSteps
	active     *activeSteps
	pace       *jobPace
	limits     *jobLimits
	space      *diskSpace
	leftovers  *jobLeftovers
	throttling *throttleRules

	of map[int32][]int // by broker: the steps that were not final at its last answer
	// doubted has the steps that the last answer of their broker would skip. An answer during the swap of the two logs may show anything.
	doubted map[int]bool
}

// activeMove is a move that has been chosen to start, or that runs.
type activeMove struct {
	activeStep
	bytes      int64      // of the future log
	answeredAt api.Millis // when the broker last answered AlterReplicaLogDirs
}

func (dm *diskMoves) releaseAll() {
	for _, a := range slices.Clone(dm.active.moves) {
		dm.active.releaseMove(a)
	}
}

// load registers a step, once, when the steps are read. In an inherited job it may have begun, so the job does not end before
// deleteLeftovers has asked the broker. loadSteps itself skips a step whose replica is gone by then.
func (dm *diskMoves) load(i int, _ *cluster.Partition) {
	broker := dm.steps.all[i].Move.Broker
	dm.of[broker] = append(dm.of[broker], i)
	if dm.job.inherits() {
		dm.leftovers.askBroker(broker)
	}
}

// restartAdvice ends the text about a move that was interrupted. The broker pauses cleaning by the partition's name, so that outlasts even
// the deletion of the topic.
const restartAdvice = "; restart broker %d, because it may have stopped retention and compaction of %s"

// refresh only skips a move whose replica is gone, because the topic's znode shows nothing else of it. It is called after the topic of a
// step has changed, unless the step is final. It is never called at load: loadSteps skips such a step itself, with whySkipped and no
// advice.
func (dm *diskMoves) refresh(i int, state job.StepState, _ *cluster.Partition) {
	if state != job.StepSkipped {
		return
	}
	s := &dm.steps.all[i]
	why := dm.steps.whySkipped(s)
	if a := dm.active.byStep[i]; a != nil && dm.active.runs(a) {
		why += fmt.Sprintf(restartAdvice, s.Move.Broker, "any later log of this name")
	}
	dm.steps.skip(i, why)
}

// laneKeys returns the one lane of a move, by its approved size; try decides by the measured one. A move is never urgent.
func (dm *diskMoves) laneKeys(i int) (keys []laneKey, hasSettings bool) {
	s := &dm.steps.all[i]
	return []laneKey{{urgency: job.Ordinary, receiver: s.Move.Broker, large: s.Size >= job.SmallReplica, moves: true}}, true
}

// observeMoves takes the states of a broker's moves from its answer. LogDirsRead calls it unless the request has failed. Only here does a
// step become running or done, also one that another controller has begun. A repair that replaces the job keeps only the moves in the state
// running (job.Job.KeepMoves).
func (dm *diskMoves) observeMoves(broker int32, l *job.Load) {
	dm.of[broker] = slices.DeleteFunc(dm.of[broker], dm.steps.final)
	for _, i := range dm.of[broker] {
		s, doubted := &dm.job.Steps[i], dm.doubted[i]
		delete(dm.doubted, i)
		switch state, why := s.Move.State(l.Logs[s.ID()]), dm.whyMoveFails(i, l); {
		case state == job.StepDone:
			dm.steps.setState(i, state)
		case why != "" && doubted:
			dm.steps.skip(i, why)
		case why != "":
			dm.doubted[i] = true
		case state == job.StepRunning && !dm.job.endsAllSteps():
			dm.steps.setState(i, state)
			if a := dm.active.byStep[i]; a != nil {
				dm.active.enter(a, running)
			} else {
				dm.active.activateMove(dm.active.newMove(i), running)
			}
		}
	}
}

// whyMoveFails returns why a move that is not done has to be skipped, or "". observeMoves skips it only if two answers in a row give a
// reason.
// DiskMove.State skips a move if the log is missing, is in neither From nor To, or is moving to a directory other than To.
func (dm *diskMoves) whyMoveFails(i int, l *job.Load) (why string) {
	s, ran := &dm.job.Steps[i], dm.steps.states[i] == job.StepRunning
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
func (dm *diskMoves) try(i int) blocker {
	a := dm.active.newMove(i)
	block := dm.moveBlockedBy(a, sizesEvery)
	if block.blocks() {
		return block
	}
	switch m := a.Move; {
	case !dm.limits.copies.allowMove(m.Broker, a.size >= job.SmallReplica):
		return blockedForNow
	case !dm.disks.byBroker[m.Broker].load.Fits(m.To, a.size, dm.space.reservedOn(m.Broker)):
		block = dm.space.noSpace(&a.activeStep, m.Broker, false)
		if block.why != "" {
			block.why = fmt.Sprintf("would pass %d %% in %s with %s more", job.StartBelow, m.To, units.Size(a.size))
		}
		return block
	}
	dm.active.activateMove(a, preparing)
	dm.limits.countMove(a)
	return block
}

// moveBlockedBy measures the log of a move, and returns what keeps it from starting, apart from the limits and the space. try asks it, and
// prepareMove again, which releases the move without a report. It is never asked of a running move. If nothing blocks, dm.disks has a
// recent answer of the broker. blockedForNow is not reported, and holds back internalLane, so it is only for causes that pass.
func (dm *diskMoves) moveBlockedBy(a *activeMove, every api.Millis) blocker {
	b, p := a.Move.Broker, dm.env.Image.Partition(a.ID())
	if block := dm.env.blockedByZnodes(a.Step, p); block.blocks() {
		return block
	}
	if ok, why := dm.env.Image.MayReceive(b, cluster.Automatic); !ok {
		return blocker{kind: job.WaitReceiver, broker: b, why: why}
	}
	l := dm.disks.pollLoad(b, every)
	if l == nil || dm.throttles.found.reading || !dm.pace.mayStart(noRepair) || dm.hold.isHeld() || dm.doubted[a.index] {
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
	case dm.job.KeepThrottles && dm.throttles.configs().MoveQuota(b) == 0:
		return blocker{kind: job.WaitThrottle, broker: b, why: "has no " + job.MoveRateKey, lasts: true}
	case dm.throttling.setsMoveRate(b) && a.traffic > maxTraffic(dm.job.Rate):
		return a.blockedByTraffic()
	}
	return blocker{}
}

func (dm *diskMoves) advance() {
	for _, b := range ordered.Keys(dm.of) {
		dm.skipIfLost(b)
	}
	for _, a := range slices.Clone(dm.active.moves) {
		dm.advanceMove(a)
	}
}

// skipIfLost skips all moves of a broker that stays offline, whether they have begun or not, so that the job can end without it.
func (dm *diskMoves) skipIfLost(broker int32) {
	offlineFor := dm.env.Now - max(dm.env.OfflineBrokers[broker].At, dm.steps.begun)
	if dm.env.Image.Broker(broker) != nil || dm.job.endsAllSteps() || offlineFor < giveUpAfter && !dm.env.neverReturns(broker) {
		return
	}
	for _, i := range dm.of[broker] {
		if !dm.steps.final(i) {
			dm.steps.skip(i, fmt.Sprintf("broker %d stays offline; if it returns, it finishes by itself any move that it has begun", broker))
		}
	}
	delete(dm.of, broker)
}

// advanceMove starts, follows or ends an active move. A cancellation or hand-back makes the step wait again, because neither waits for the
// broker to finish.
func (dm *diskMoves) advanceMove(a *activeMove) {
	b, now := a.Move.Broker, dm.env.Now
	switch {
	case dm.steps.final(a.index):
		dm.active.releaseMove(a)
	case dm.job.endsAllSteps():
		if dm.active.runs(&a.activeStep) {
			dm.steps.remark(a.Step, "is finished by broker %d without the job's throttle, because cancelling it would stop retention", b)
		}
		dm.steps.setState(a.index, job.StepWaiting)
		dm.active.releaseMove(a)
	case a.phase == starting:
	case a.phase == preparing:
		dm.prepareMove(a)
	case dm.env.Image.Broker(b) == nil:
		a.advancedAt = now
		dm.waits.reportWait(job.WaitReceiver, false, []int32{b}, "the move of %v between disks does not advance while broker %d is offline%s",
			a.ID(), b, advise("the step waits %d minutes for a broker, unless it is forgotten", giveUpAfter/60_000))
	default:
		dm.measureMove(a)
	}
}

// prepareMove sends AlterReplicaLogDirs when the throttle is in force. It needs a recent answer, because the request would cancel a move
// that another tool has begun since.
func (dm *diskMoves) prepareMove(a *activeMove) {
	b, now := a.Move.Broker, dm.env.Now
	if a.failure != "" {
		dm.steps.reportOrSkip(a.index, blocker{kind: job.WaitReceiver, broker: b, why: "refuses the move to " + a.Move.To + ": " + a.failure})
	}
	switch {
	case now < a.retryAt:
	case dm.moveBlockedBy(a, movesEvery).blocks():
		dm.active.releaseMove(a)
	case !dm.disks.byBroker[b].load.Fits(a.Move.To, 0, dm.space.reservedOn(b)): // the disk has filled since this move has reserved its space
		dm.active.releaseMove(a)
	case now-dm.disks.byBroker[b].answeredAt <= movesEvery && !dm.throttling.awaitsMoveRate(b):
		dm.active.enter(&a.activeStep, starting)
		dm.env.Plan.LogDirs = append(dm.env.Plan.LogDirs, api.LogDirsRequest{Broker: *dm.env.Image.Broker(b), ID: a.ID(), Dir: a.Move.To})
	}
}

// moveAnswered follows an answer to AlterReplicaLogDirs. After an error the move may have begun all the same, so it keeps its throttle.
// DirChosen also passes the answers for new replicas, which match no move.
func (dm *diskMoves) moveAnswered(e api.DirChosen) {
	for _, a := range dm.active.moves {
		if a.phase != starting || a.Move.Broker != e.Broker || a.ID() != e.ID {
			continue
		}
		a.failure, a.answeredAt, a.retryAt = e.Err, dm.env.Now, dm.env.Now+sizesEvery
		if e.Err == "" {
			dm.active.enter(&a.activeStep, running)
		} else {
			dm.active.enter(&a.activeStep, preparing)
		}
	}
}

// measureMove updates a move that its broker has accepted. The broker is online. It only reports a full disk or a move that is stuck,
// because the job never cancels one. stuck goes by the later of advancedAt and grownAt.
func (dm *diskMoves) measureMove(a *activeMove) {
	b, every, seen := a.Move.Broker, sizesEvery, dm.steps.states[a.index] == job.StepRunning
	if !seen || (a.size-a.bytes)/int64(sizesEvery/1000) < dm.throttling.moveRate(b) && dm.env.Now-a.advancedAt < sizesValid {
		every = movesEvery
	}
	switch l, ok := dm.disks.pollLog(b, a.ID(), every); {
	case ok && l.Future:
		if l.Size-l.FutureSize < a.size-a.bytes {
			a.advancedAt = dm.env.Now
		}
		a.size, a.traffic, a.bytes = l.Size, l.Traffic, l.FutureSize
	case !seen && dm.disks.byBroker[b].loadAt > a.answeredAt: // a broker that has just started does not know the replica yet
		a.failure = "it has created no future log"
		dm.active.enter(&a.activeStep, preparing)
	}
	// A broker's thread finishes one log before it begins the next, so a move may wait for another one.
	a.grownAt = max(a.grownAt, dm.disks.byBroker[b].movedAt)
	if dm.disks.movesToFullDisk(a) {
		dm.waits.reportWait(job.WaitSpace, false, []int32{b}, "the move of %v cannot be stopped, and %s of broker %d is more than %d %% "+
			"full%s", a.ID(), a.Move.To, b, job.TakeBackAbove, advise("make room there; cancelling the job would speed the move up"))
	}
	if a.stuck(dm.env.Now) {
		dm.waits.reportWait(job.WaitStuck, true, []int32{b}, "the move of %v between the disks of broker %d has not advanced for %d "+
			"minutes%s", a.ID(), b, (dm.env.Now-a.advancedAt)/60_000,
			advise("raise the rate with `baton job resume --rate`, or restart the broker"))
	}
}

// movesToFullDisk reports whether the target of a running move has passed the limit at which a copy would be taken back. measureMove
// reports it, and moveRate gives the broker the lowest rate.
func (dr *diskReports) movesToFullDisk(a *activeMove) bool {
	x := dr.byBroker[a.Move.Broker]
	return a.hasStarted() && x != nil && x.load != nil && x.load.TooFull(a.Move.To, nil)
}

// wantMoveRates gives a rate to the brokers with active moves. A broker keeps it while another move can follow, which saves notifications,
// and after a failover until it has said whether a move runs. wantThrottles calls it in each round, and a rate that it does not ask for is
// removed. The job's end and a hand-back wait for that.
func (dm *diskMoves) wantMoveRates() {
	if !dm.job.NeedsController() || dm.job.endsAllSteps() {
		return
	}
	for b, steps := range dm.of {
		_, unchecked := dm.leftovers.unchecked[b]
		keeps := dm.job.OwnMoveRates.Cover(b) && (unchecked || dm.pace.mayStart(noRepair)) &&
			slices.ContainsFunc(steps, func(i int) bool { _, blocked := dm.heldUp.blocked[i]; return !dm.steps.final(i) && !blocked })
		if (keeps || dm.limits.copies.of(b).moves > 0) && dm.throttling.setsMoveRate(b) {
			dm.throttles.wantMoveRate(b, dm.throttling.moveRate(b))
		}
	}
}
