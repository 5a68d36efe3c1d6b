package jobs

import (
	"fmt"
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
	for _, a := range r.active {
		js.countStep(a)
	}
	js.payForSmallCopies(&r.copies)
}

func (js *Jobs) countStep(a *activeStep) {
	if a.halted && a.Move == nil { // a broker continues its moves when it returns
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

func (n *copyCounts) add(a *activeStep) {
	switch {
	case a.Move != nil:
		b := a.Move.Broker
		n.moves[b]++
		n.moveTraffic[b], n.movesLarge[b] = n.moveTraffic[b]+a.traffic, n.movesLarge[b] || a.size >= job.SmallReplica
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

// allow reports whether the limits leave room for a step. A step with more receivers than the limit runs alone on its leader.
func (n *copyCounts) allow(a *activeStep) bool {
	switch {
	case len(a.copies) == 0:
		return n.empty < maxEmptySteps
	case !a.large:
		return n.small < maxSmallSteps
	}
	full := func(c *activeCopy) bool { return n.to[c.broker] >= maxCopies }
	return (n.from[a.sender] == 0 || n.from[a.sender]+len(a.copies) <= maxCopies) && !slices.ContainsFunc(a.copies, full)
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
	if r.counts.Waiting == 0 || r.leaders.pending() >= maxLeadersBehind {
		return
	}
	r.passed = passedSteps{bytes: map[int32]int64{}}
	soon := false
	try := func(c laneStep) {
		r.passed.reach(c.lane.urgency)
		s, p := js.restOf(c.index)
		block := js.tryStart(c.index, s, p)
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
		return !slices.ContainsFunc(r.active, func(a *activeStep) bool { return !a.halted || a.Internal() })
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

// tryStart activates what is left of a step, unless something blocks it. A repair starts without a receiver that cannot take its copy.
func (js *Jobs) tryStart(i int, s *job.Step, p *cluster.Partition) blocker {
	if s.Move != nil {
		return js.tryMove(i, s, p)
	}
	c, block := js.blockedBy(s, p)
	if block.kind == "" {
		block = js.blockedByRestart(i, s, c)
	}
	if block.kind == "" {
		a := js.newActive(i, s)
		a.repair = s.Repairs(c)
		block = js.tryCopies(a, p)
	}
	if block.kind == job.WaitReceiver || block.kind == job.WaitSpace || block.kind == job.WaitThrottle {
		if part := s.Without(block.broker, c); part != nil {
			// A forgotten receiver has the step skipped, so the step waits for the other one first.
			if next := js.tryStart(i, part, p); next.kind != job.WaitReceiver || !js.neverReturns(next.broker) {
				return next
			}
		}
	}
	return block
}

// tryCopies activates a step if the limits, the rates and the disks have room for its copies.
func (js *Jobs) tryCopies(a *activeStep, p *cluster.Partition) blocker {
	js.measureSender(a, p, idleSizesEvery)
	block := blockedForNow
	if js.mayStart(a.repair) && js.run.countsFor(a.repair).allow(a) && js.leavesRoom(a) {
		block = js.blockedByThrottles(a)
	}
	if block.kind == "" {
		block = js.blockedByLogs(a)
	}
	if block.kind == "" {
		block = js.blockedByBudget(a)
		if block.kind != "" && a.repair {
			js.needsFullRate(a.copies[0].broker)
		}
	}
	for _, c := range a.copies {
		if block.kind == "" {
			block = js.blockedByRate(a, c.broker)
			if block.kind == notYet && a.repair {
				js.needsFullRate(c.broker) // it waits for the copies before it
			}
		}
		if block.kind == "" {
			block = js.chooseDir(a, c, js.run.passed.bytes[c.broker])
		}
	}
	for _, c := range a.copies {
		switch {
		case block.kind == "":
			js.startCopy(a, c)
		case (block.kind == notYet || block.kind == job.WaitSpace) && js.run.gives[c.broker] && !js.run.lanes.overtake:
			// The order of the steps may be the only one that fits, so later steps leave room for this one.
			js.run.passed.bytes[c.broker] += a.size
		}
	}
	switch block.kind {
	case "":
		js.run.activate(a)
		js.countStep(a)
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

// blockedBy returns the condition of a step's partition, and what keeps the step from starting in the image.
func (js *Jobs) blockedBy(s *job.Step, p *cluster.Partition) (job.Condition, blocker) {
	if block := js.blockedByZnodes(s, p); block.kind != "" {
		return job.Condition{}, block
	}
	if block := js.unwanted(s); block.kind != "" {
		return job.Condition{}, block
	}
	im := js.env.Image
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
	for _, b := range s.After {
		if slices.Contains(s.Before, b) {
			continue
		}
		if ok, why := im.MayReceive(b, cluster.Proposed); !ok {
			return c, blocker{job.WaitReceiver, b, why, im.Drained(b) || im.IsBaton(b), ""}
		}
		if slices.Contains(p.FailedDirBrokers(), b) { // until its restart, it creates no other log for this partition
			return c, blocker{job.WaitReceiver, b, "has a log of it in a failed log directory", true,
				advise("repair the disk, and restart the broker")}
		}
		if slices.Contains(js.env.Reassignments.Removing(s.ID()), b) {
			return c, blockedByLeftover(b)
		}
	}
	return c, blocker{}
}

// blockedByRestart keeps the rest of a step from removing a replica whose broker may only be restarting. The step has kept that replica
// because another one is offline.
func (js *Jobs) blockedByRestart(i int, rest *job.Step, c job.Condition) blocker {
	lost := slices.IndexFunc(rest.After, c.Offline.Has)
	if lost < 0 || len(rest.Receivers()) > 0 || slices.Equal(rest.Before, js.job.Steps[i].Before) {
		return blocker{}
	}
	for _, b := range rest.Removed() {
		since := max(js.env.OfflineBrokers[b].At, js.env.ClaimedAt)
		recent := js.env.Image.Suspected(b) || js.env.Image.Broker(b) == nil && js.env.Now-since < receiverAbsence
		if recent && !js.neverReturns(b) && !slices.Contains(js.job.Offline, b) {
			return blockedByOfflineReplica(rest.After[lost])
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
func (js *Jobs) blockedByLogs(a *activeStep) (block blocker) {
	for _, b := range slices.Concat(a.Before, a.Receivers()) {
		receives := !slices.Contains(a.Before, b)
		if receives && js.deleteLeftover(a.index, b) {
			return blockedByLeftover(b)
		}
		switch l := js.loadOf(b, idleSizesEvery); {
		case l != nil && l.Logs[a.ID()].Future && (!l.MovesLogs || !slices.Contains(a.After, b)): // see job.DiskMove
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
func (js *Jobs) blockedByRate(a *activeStep, broker int32) blocker {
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
func (js *Jobs) startCopy(a *activeStep, c *activeCopy) {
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
	case js.skipsInstead(i, block):
	case block.broker >= 0 && js.neverReturns(block.broker):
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
