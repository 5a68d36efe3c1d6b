package jobs

import (
	"fmt"
	"math"
	"slices"

	"baton/cluster"
	"baton/internal/base/units"
	"baton/internal/model/job"
	"baton/planner/internal/api"
)

const (
	// maxCopies limits the large copies to each receiver, and those from each leader. Repairs count only each other, for this limit
	// and the next, because the other copies may crawl at the lowest rate.
	maxCopies = 4
	// maxSmallSteps limits the steps that copy small replicas, and maxEmptySteps those that only remove or reorder replicas.
	maxSmallSteps = 20
	maxEmptySteps = 100
	// Small copies have no throttle, so their starts keep to the rate. A receiver may be smallAhead ahead of it. Beside large copies, which
	// use the whole rate, they get one part in smallShare.
	smallAhead api.Millis = 3_000
	smallShare int64      = 10
)

// blocker is why a step does not start now. Without a kind, nothing blocks it.
type blocker struct {
	kind   job.WaitKind
	broker int32  // -1 if it is about none
	why    string // the rest of a sentence about the broker, or else about the partition
	lasts  bool   // only an operator can end it
	advice advice
}

// notYet is the kind of a blocker that ends by itself as the job goes on, such as a limit. It is not reported.
const notYet job.WaitKind = "not yet"

var blockedForNow = blocker{kind: notYet}

func (b blocker) blocks() bool { return b.kind != "" }

// copyCounts is what the active steps use of the limits.
type copyCounts struct {
	to, from     map[int32]int   // large copies
	traffic      map[int32]int64 // of these, by receiver
	small, empty int             // steps

	// The moves between the disks of each broker: their number, their traffic, and whether one is large.
	moves       map[int32]int
	moveTraffic map[int32]int64
	movesLarge  map[int32]bool
}

func (n *copyCounts) reset() {
	*n = copyCounts{to: map[int32]int{}, from: map[int32]int{}, traffic: map[int32]int64{},
		moves: map[int32]int{}, moveTraffic: map[int32]int64{}, movesLarge: map[int32]bool{}}
}

func (js *Jobs) countCopies() {
	r := js.run
	r.copies.reset()
	r.repairs.reset()
	for _, k := range js.kinds() {
		k.count()
	}
	js.payForSmallCopies(&r.copies)
}

func (k reassignments) count() {
	for _, a := range k.run.changes {
		k.countChange(a)
	}
}

func (js *Jobs) countChange(a *activeChange) {
	if a.halted {
		return
	}
	js.run.copies.add(a)
	if a.repair {
		js.run.repairs.add(a)
		for _, c := range a.copies {
			js.needsFullRate(c.broker)
		}
	}
}

// countsFor returns the counts that limit a repair, or another step.
func (r *jobRun) countsFor(repair bool) *copyCounts {
	if repair {
		return &r.repairs
	}
	return &r.copies
}

func (n *copyCounts) add(a *activeChange) {
	switch {
	case len(a.copies) == 0:
		n.empty++
	case !a.large:
		n.small++
		if a.briefBelow > 0 {
			n.from[a.sender] += len(a.copies)
		}
	default:
		for _, c := range a.copies {
			n.to[c.broker]++
			n.from[a.sender]++
			n.traffic[c.broker] += a.traffic
		}
	}
}

// allow reports whether the limits leave room for a step.
func (n *copyCounts) allow(a *activeChange) bool {
	switch {
	case len(a.copies) == 0:
		return n.empty < maxEmptySteps
	case !a.large:
		return n.small < maxSmallSteps
	}
	full := func(c *activeCopy) bool { return n.to[c.broker] >= maxCopies }
	return n.from[a.sender] < maxCopies && !slices.ContainsFunc(a.copies, full)
}

// mayStart reports whether a repair, or another step, may start. Trouble does not stop repairs.
func (js *Jobs) mayStart(repair bool) bool {
	return js.job.State == job.Running && js.unreadable.Reason == "" && (repair || !js.run.pace.Waits)
}

// hasRoom reports whether a step of a lane may start beside the active ones.
func (js *Jobs) hasRoom(l laneKey) bool {
	switch n := js.run.countsFor(l.isRepair()); {
	case l == internalLane || !js.mayStart(l.isRepair()):
		return false
	case l.moves:
		return n.allowMove(l.receiver, l.large)
	case l.receiver < 0:
		return n.empty < maxEmptySteps
	case l.large:
		return n.to[l.receiver] < maxCopies
	default:
		return n.small < maxSmallSteps
	}
}

// startSteps activates the next steps that can start.
func (js *Jobs) startSteps() {
	r := js.run
	if r.counts.Waiting == 0 || r.leaders.pending() >= maxLeadersBehind || js.isHeld() {
		return
	}
	r.passed = passedSteps{bytes: map[int32]int64{}}
	soon := false
	try := func(c laneStep) {
		r.passed.reach(c.lane.urgency)
		block := js.kindOf(c.index).try(c.index)
		js.noteBlocker(c.index, block)
		switch block.kind {
		case "":
			c.lane.stalled = c.lane.stalled && !c.first
		case notYet:
			soon = true
		default:
			js.stepWaits(c.index, block)
		}
	}
	for _, c := range r.lanes.next(r, js.hasRoom) {
		try(c)
	}
	idle := func() bool {
		busy := func(a *activeChange) bool { return !a.halted || a.Internal() }
		moves := func(a *activeMove) bool { return js.env.Image.Broker(a.Move.Broker) != nil || a.Internal() }
		return !slices.ContainsFunc(r.changes, busy) && !slices.ContainsFunc(r.moves.active, moves)
	}
	if !soon && idle() && js.mayStart(false) {
		for _, c := range r.lanes.next(r, func(l laneKey) bool { return l == internalLane }) {
			if idle() {
				try(c)
			}
		}
	}
	r.lanes.endRound(js.env.Now, len(r.active) > 0, r.waitsFor(job.WaitSpace))
}

// try activates the first change of a step that can start. A less urgent one starts only if the more urgent ones wait for more than their
// turn. If none starts, the blocker is that of the change which is nearest to its start.
func (k reassignments) try(i int) blocker {
	rest, p := k.restOf(i)
	cond, block := k.blockedByPartition(rest, p)
	if block.blocks() {
		return block
	}
	turnOf := math.MinInt // the gain of a change that only waits for its turn
	for _, change := range k.run.steps[i].Changes(rest.Before, cond) {
		if change.Gain(cond) < turnOf {
			break
		}
		a := k.newChange(i, change)
		a.repair = rest.Repairs(cond)
		next := k.blockedByReceiver(a, p)
		if !next.blocks() {
			next = k.tryCopies(a, p)
		}
		switch {
		case !next.blocks():
			return next
		case next.kind == notYet:
			block, turnOf = next, change.Gain(cond)
		case !block.blocks() || k.needsForgottenBroker(block): // that would have the whole step skipped
			block = next
		}
	}
	return block
}

func (js *Jobs) needsForgottenBroker(block blocker) bool {
	return block.kind != notYet && block.broker >= 0 && js.neverReturns(block.broker)
}

// tryCopies activates a change if the limits, the rates and the disks have room for its copy.
func (js *Jobs) tryCopies(a *activeChange, p *cluster.Partition) blocker {
	js.measureSender(a, p, idleSizesEvery)
	block := blockedForNow
	if js.mayStart(a.repair) && js.run.countsFor(a.repair).allow(a) && js.leavesRoom(a) {
		block = js.blockedByThrottles(a)
	}
	if !block.blocks() {
		block = js.blockedByLogs(a)
	}
	if !block.blocks() {
		block = js.blockedByBudget(a)
		if block.blocks() && a.repair {
			js.needsFullRate(a.copies[0].broker)
		}
	}
	for _, c := range a.copies {
		if !block.blocks() {
			block = js.blockedByRate(a, c.broker)
			if block.kind == notYet && a.repair {
				js.needsFullRate(c.broker) // it waits for the copies before it
			}
		}
		if !block.blocks() {
			block = js.chooseDir(a, c, js.run.passed.bytes[c.broker])
		}
	}
	for _, c := range a.copies {
		switch {
		case !block.blocks():
			js.startCopy(a, c)
		case (block.kind == notYet || block.kind == job.WaitSpace) && js.run.gives[c.broker] && !js.run.lanes.overtake:
			// The order of the steps may be the only one that fits, so later steps leave room for this one.
			js.run.passed.bytes[c.broker] += a.size
		}
	}
	switch block.kind {
	case "":
		js.activateChange(a, preparing)
		js.countChange(a)
		js.prepare(a, p)
	case notYet:
		js.run.passed.add(a)
	}
	return block
}

// blockedByZnodes returns why the assignment of a step's partition must not change. p is nil if the topic's znode is unreadable.
func (js *Jobs) blockedByZnodes(s *job.Step, p *cluster.Partition) blocker {
	if p == nil || p.StateError() != "" || js.env.BadTopics[s.Topic] != "" {
		return blocker{job.WaitPartition, -1, "has an unreadable znode", true, ""}
	}
	if why := js.env.Image.Topic(s.Topic).Held; why != "" {
		return blocker{job.WaitPartition, -1, "belongs to a topic that gets no elections: " + why, false, ""}
	}
	return blocker{}
}

// blockedByPartition returns the condition of a step's partition, and what keeps the rest of the step from starting there.
func (js *Jobs) blockedByPartition(s *job.Step, p *cluster.Partition) (job.Condition, blocker) {
	if block := js.blockedByZnodes(s, p); block.blocks() {
		return job.Condition{}, block
	}
	c, known := js.conditionOf(s, p)
	switch obstacle, b := s.Obstacle(c); {
	case obstacle == job.NoLeader:
		return c, blocker{job.WaitPartition, -1, "has no leader", false, ""}
	case obstacle == job.BelowMinISR:
		return c, blocker{job.WaitPartition, -1, "would be left with fewer replicas than min.insync.replicas", true,
			advise("lower that setting, or run `controller job cancel`")}
	case obstacle == job.LastComplete:
		return c, blocker{job.WaitPartition, b, "keeps its replica, which lacks the oldest records", true,
			advise("refill it as `controller status` says, or run `controller job cancel`")}
	case obstacle == job.WriteStop && c.MinISRUnreadable:
		return c, blocker{job.WaitPartition, -1, "has a min.insync.replicas that cannot be read, so a copy may stop its writes", true,
			advise("correct the znode that `controller status` names")}
	case obstacle == job.WriteStop:
		return c, blocker{job.WaitPartition, -1, "has fewer replicas than min.insync.replicas, so a copy would stop its writes", true,
			advise("lower that setting of topic %s to %d, or run `controller job cancel`", s.Topic, len(s.Before))}
	case !known:
		return c, blockedForNow
	case obstacle == job.Lagging && c.Offline.Has(b):
		return c, blockedByOfflineReplica(b)
	case obstacle == job.Lagging:
		return c, blocker{job.WaitPartition, b, "keeps its replica, which is not in sync", false, ""}
	}
	return c, blocker{}
}

// blockedByReceiver returns why the receiver of a change cannot take its copy, as far as the image shows that.
func (js *Jobs) blockedByReceiver(a *activeChange, p *cluster.Partition) blocker {
	im := js.env.Image
	for _, b := range a.Receivers() {
		switch ok, why := im.MayReceive(b, cluster.Proposed); {
		case !ok:
			return blocker{job.WaitReceiver, b, why, im.Drained(b) || im.IsBaton(b), ""}
		case slices.Contains(p.FailedDirBrokers(), b): // until its restart, it creates no other log for this partition
			return blocker{job.WaitReceiver, b, "has a log of it in a failed log directory", true, advise("repair the disk, and restart the broker")}
		case js.isGivenUp(a.index, b):
			return blocker{job.WaitReceiver, b, "has stopped copying it", true,
				advise("the copy starts again after a restart of that broker, or after %d minutes", giveUpAfter/60_000)}
		case slices.Contains(js.env.Reassignments.Removing(a.ID()), b):
			return blockedByLeftover(b)
		}
	}
	return blocker{}
}

func blockedByOfflineReplica(broker int32) blocker {
	return blocker{job.WaitPartition, broker, "keeps its replica, which is offline", true,
		advise("if it will not return, run `controller repair`, which replaces this job")}
}

func blockedByLeftover(broker int32) blocker {
	return blocker{job.WaitPartition, broker, "has an old log of this partition, which Baton deletes first", false, ""}
}

// blockedByLogs asks the online brokers of a step for their logs, and returns what keeps it from starting in their answers.
func (js *Jobs) blockedByLogs(a *activeChange) (block blocker) {
	for _, b := range slices.Concat(a.Before, a.Receivers()) {
		receives := !slices.Contains(a.Before, b)
		if receives && js.deleteLeftover(a.index, b) {
			return js.blockedByFoundLog(b)
		}
		switch l := js.loadOf(b, idleSizesEvery); {
		// A new leader epoch harms a move (see job.DiskMove). Before a repair, the failure has caused one already.
		case l != nil && l.Logs[a.ID()].Future && (!l.MovesLogs || !slices.Contains(a.After, b)) && !a.repair:
			return blocker{job.WaitPartition, b, "is moving its replica to another log directory", false, ""}
		case l == nil && receives && a.repair && js.disks[b].failure != "" && js.env.Now-js.disks[b].failingSince >= loadMissingFor:
			return blocker{job.WaitReceiver, b, "does not report the sizes of its logs", false, ""}
		case l == nil && (receives || js.isAsked(b) || js.awaitsLoad(b) && !a.repair):
			block = blockedForNow
		}
	}
	return block
}

// blockedByRate returns why a receiver's rate has no room for a copy.
func (js *Jobs) blockedByRate(a *activeChange, broker int32) blocker {
	n, rate := &js.run.copies, js.paceFor(a.repair).RateFor(0)
	switch {
	case js.job.KeepThrottles && (a.large || js.configs().CopyRate(a.ID(), a.sender, broker) > 0):
	case !a.large:
		if js.run.pace.smallBytes[broker] > smallRate(rate, n.to[broker])*int64(smallAhead/1000) {
			return blockedForNow
		}
	case a.traffic > js.job.Rate/2 && (!a.repair || a.traffic >= js.job.Rate): // a repair starts if it can catch up at all
		return a.blockedByTraffic()
	case js.run.repairs.to[broker] > 0 && js.withdrawsRate(broker): // without a rate, it copies one replica at a time
		return blockedForNow
	case n.to[broker] > 0 && n.traffic[broker]+a.traffic > rate/2:
		return blockedForNow
	}
	return blocker{}
}

func (a *activeStep) blockedByTraffic() blocker {
	return blocker{kind: job.WaitTraffic, broker: -1, lasts: true, why: fmt.Sprintf("gets %s, which is more than half of the rate",
		units.Rate(a.traffic)), advice: advise("`controller job resume --rate` raises it")}
}

func smallRate(rate int64, largeCopies int) int64 {
	if largeCopies > 0 {
		return rate / smallShare
	}
	return rate
}

// payForSmallCopies subtracts from the small copies of each receiver what its rate has allowed since the last call.
func (js *Jobs) payForSmallCopies(n *copyCounts) {
	pace := &js.run.pace
	for b := range pace.smallBytes {
		rate := smallRate(js.paceOf(b).RateFor(0), n.to[b])
		pace.smallBytes[b] -= max(rate/1000, 1) * int64(js.env.Now-pace.paidAt)
		if pace.smallBytes[b] <= 0 {
			delete(pace.smallBytes, b)
		}
	}
	pace.paidAt = js.env.Now
}

// startCopy takes what a copy needs before its step starts.
func (js *Jobs) startCopy(a *activeChange, c *activeCopy) {
	if pace := &js.run.pace; !a.large {
		if pace.smallBytes == nil {
			pace.smallBytes = map[int32]int64{}
		}
		pace.smallBytes[c.broker] += a.size
	}
	if js.throttled(a) {
		js.budget.planned++
	}
	if c.choosing {
		js.sendDir(a, c)
	}
}

// stepWaits reports a blocker. Of each kind, the first step gives the text. No step waits for a forgotten broker.
func (js *Jobs) stepWaits(i int, block blocker) {
	s := &js.job.Steps[i]
	var brokers []int32
	if block.broker >= 0 {
		brokers = []int32{block.broker}
	}
	switch {
	case js.needsForgottenBroker(block):
		js.skip(i, fmt.Sprintf("it needs broker %d, which is forgotten", block.broker))
	case js.run.waitsFor(block.kind):
		js.waitFor(block.kind, block.lasts, brokers, "")
	case block.broker >= 0:
		js.waitFor(block.kind, block.lasts, brokers, "the step of %v does not start while broker %d %s%s", s.ID(), block.broker, block.why,
			block.advice)
	default:
		js.waitFor(block.kind, block.lasts, nil, "the step of %v does not start while the partition %s%s", s.ID(), block.why, block.advice)
	}
}
