package planner

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/internal/job"
	"baton/internal/units"
)

const (
	// maxCopies limits the large copies to each receiver, and those from each leader.
	maxCopies = 4
	// maxSmallSteps limits the steps that copy small replicas, and maxEmptySteps those that only remove or reorder replicas.
	maxSmallSteps = 20
	maxEmptySteps = 100
	// Small copies have no throttle, so their starts keep to the rate. A receiver may be smallAhead ahead of it. Beside large copies, which
	// use the whole rate, they get one part in smallShare.
	smallAhead Millis = 3_000
	smallShare int64  = 10
)

// hindrance is why a step does not start now. Without a kind, nothing hinders it.
type hindrance struct {
	kind   job.WaitKind
	broker int32  // -1 if it is about none
	why    string // the rest of a sentence about the broker, or else about the partition
	lasts  bool   // only an operator can end it
}

// notYet is the kind of a hindrance that ends by itself as the job goes on, such as a limit. It is not reported.
const notYet job.WaitKind = "not yet"

var hinderedForNow = hindrance{kind: notYet}

// copyCounts is what the active steps use of the limits.
type copyCounts struct {
	to, from     map[int32]int   // large copies
	traffic      map[int32]int64 // of these, by receiver
	small, empty int             // steps
}

func (r *jobRun) countCopies() {
	r.copies = copyCounts{to: map[int32]int{}, from: map[int32]int{}, traffic: map[int32]int64{}}
	for _, a := range r.active {
		r.copies.add(a)
	}
}

func (n *copyCounts) add(a *activeStep) {
	switch {
	case len(a.copies) == 0:
		n.empty++
	case !a.large:
		n.small++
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

func (js *jobs) mayStart() bool { return js.job.State == job.Running && !js.run.pace.Waits }

// startSteps activates the next steps that can start.
func (js *jobs) startSteps() {
	r := js.run
	r.countCopies()
	n := &r.copies
	js.payForSmallCopies(n)
	if !js.mayStart() || r.counts.Waiting == 0 || r.leaders.pending() >= maxLeadersBehind || !js.orderSteps() {
		return
	}
	passed, soon := map[int32]int64{}, false
	try := func(c laneStep) {
		h := js.tryStart(c.index, n, passed)
		switch h.kind {
		case "":
			c.lane.stalled = c.lane.stalled && !c.first
		case notYet:
			soon = true
		default:
			js.stepWaits(&js.job.Steps[c.index], h)
		}
	}
	for _, c := range r.lanes.next(r, n) {
		try(c)
	}
	if !soon && len(r.active) == 0 {
		for _, c := range r.lanes.internal.next(r, nil) {
			if len(r.active) == 0 {
				try(c)
			}
		}
	}
	r.lanes.endRound(js.m.now, len(r.active) > 0, r.waitsFor(job.WaitSpace))
}

// tryStart activates a step unless something hinders it. passed has the bytes of the earlier steps that wait for each receiver.
func (js *jobs) tryStart(i int, n *copyCounts, passed map[int32]int64) hindrance {
	s := &js.job.Steps[i]
	p := js.m.image.Partition(s.ID())
	if h := js.hinderedBy(s, p); h.kind != "" {
		return h
	}
	a := js.newActive(i)
	js.measureSender(a, p, idleSizesEvery)
	h := hinderedForNow
	if n.allow(a) {
		h = js.hinderedByLogs(a)
	}
	for _, c := range a.copies {
		if h.kind == "" {
			h = js.hinderedByRate(a, c.broker, n)
		}
		if h.kind == "" {
			h = js.chooseDir(a, c, passed[c.broker])
		}
	}
	for _, c := range a.copies {
		switch {
		case h.kind == "":
			js.startCopy(a, c)
		case (h.kind == notYet || h.kind == job.WaitSpace) && js.run.gives[c.broker] && !js.run.lanes.overtake:
			// The order of the steps may be the only one that fits, so later steps leave room for this one.
			passed[c.broker] += a.size
		}
	}
	if h.kind == "" {
		js.run.activate(a)
		n.add(a)
		js.prepare(a, p)
	}
	return h
}

// hinderedBy returns what keeps a step from starting in the image. p is nil if the topic's znode is unreadable.
func (js *jobs) hinderedBy(s *job.Step, p *cluster.Partition) hindrance {
	im := js.m.image
	switch {
	case p == nil || p.StateError() != "" || js.m.badTopics[s.Topic] != "":
		return hindrance{job.WaitPartition, -1, "has an unreadable znode", true}
	case im.Topic(s.Topic).Held != "":
		return hindrance{job.WaitPartition, -1, "belongs to a topic that gets no elections: " + im.Topic(s.Topic).Held, false}
	case !im.HasLeader(p):
		return hindrance{job.WaitPartition, -1, "has no leader", false}
	}
	if b, lags := s.Lagging(p.State.ISR); lags {
		return hindrance{job.WaitPartition, b, "keeps its replica, which is not in sync", js.excused(b) && im.Broker(b) == nil}
	}
	for _, b := range s.After {
		if slices.Contains(s.Before, b) {
			continue
		}
		if ok, why := im.MayReceive(b, cluster.Proposed); !ok {
			return hindrance{job.WaitReceiver, b, why, im.Drained(b) || im.IsBaton(b)}
		}
		if slices.Contains(js.m.reassignments.removing(s.ID()), b) { // it has yet to delete the log of an earlier attempt
			return hindrance{job.WaitPartition, b, "has not deleted its former replica yet", false}
		}
	}
	return hindrance{}
}

// hinderedByLogs asks the online brokers of a step for their logs, and returns what keeps it from starting in their answers.
func (js *jobs) hinderedByLogs(a *activeStep) (h hindrance) {
	for _, b := range slices.Concat(a.Before, a.Receivers()) {
		every := idleSizesEvery
		if !slices.Contains(a.Before, b) {
			every = sizesEvery
		}
		switch l := js.loadOf(b, every); {
		case l != nil && l.Logs[a.ID()].Future: // in Kafka 2.4, a new leader epoch stops that move, and retention with it
			return hindrance{job.WaitPartition, b, "is moving its replica to another log directory", false}
		case l == nil && js.awaitsLoad(b):
			h = hinderedForNow
		}
	}
	return h
}

// hinderedByRate returns why a receiver's rate has no room for a copy.
func (js *jobs) hinderedByRate(a *activeStep, broker int32, n *copyCounts) hindrance {
	rate := js.run.pace.RateFor(0)
	switch {
	case js.job.KeepThrottles:
	case !a.large:
		if js.run.pace.smallBytes[broker] > smallRate(rate, n.to[broker])*int64(smallAhead/1000) {
			return hinderedForNow
		}
	case a.traffic > js.job.Rate/2:
		return hindrance{kind: job.WaitTraffic, broker: -1, lasts: true, why: fmt.Sprintf("gets %s, which is more than half of the rate; "+
			"`controller job resume --rate` raises it", units.Rate(a.traffic))}
	case n.to[broker] > 0 && n.traffic[broker]+a.traffic > rate/2:
		return hinderedForNow
	}
	return hindrance{}
}

func smallRate(rate int64, largeCopies int) int64 {
	if largeCopies > 0 {
		return rate / smallShare
	}
	return rate
}

// payForSmallCopies subtracts from the small copies of each receiver what its rate has allowed since the last call.
func (js *jobs) payForSmallCopies(n *copyCounts) {
	pace := &js.run.pace
	for b := range pace.smallBytes {
		if pace.smallBytes[b] -= max(smallRate(pace.RateFor(0), n.to[b])/1000, 1) * int64(js.m.now-pace.paidAt); pace.smallBytes[b] <= 0 {
			delete(pace.smallBytes, b)
		}
	}
	pace.paidAt = js.m.now
}

// startCopy takes what a copy needs before its step starts.
func (js *jobs) startCopy(a *activeStep, c *activeCopy) {
	if pace := &js.run.pace; !a.large {
		if pace.smallBytes == nil {
			pace.smallBytes = map[int32]int64{}
		}
		pace.smallBytes[c.broker] += a.size
	}
	if c.choosing {
		js.sendDir(a, c)
	}
}

// stepWaits reports a hindrance. Of each kind, the first step gives the text.
func (js *jobs) stepWaits(s *job.Step, h hindrance) {
	var brokers []int32
	if h.broker >= 0 {
		brokers = []int32{h.broker}
	}
	switch {
	case js.run.waitsFor(h.kind):
		js.waitFor(h.kind, h.lasts, brokers, "")
	case h.broker >= 0:
		js.waitFor(h.kind, h.lasts, brokers, "the step of %v does not start while broker %d %s", s.ID(), h.broker, h.why)
	default:
		js.waitFor(h.kind, h.lasts, nil, "the step of %v does not start while the partition %s", s.ID(), h.why)
	}
}
