package jobs

import (
	"maps"
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/ordered"
)

// This file writes the throttles that the active steps need, and removes them. throttle_rules.go says which steps get one. Near the end of
// each round, writeThrottles finds what is needed now, and writes the differences; events only mark throttles for that. A throttle is first
// recorded in the job's head (own_rates.go), and then written. Its copy starts when awaitsThrottle finds it in force, and the job ends only
// when all throttles are removed.

const (
	// collectThrottles is the least time between two changes of one configuration, because all brokers read each of them.
	collectThrottles api.Millis = 1_000
	// maxThrottlesCompared limits the configurations that a round begins to compare although no active step needs them.
	maxThrottlesCompared = 100
	// rateLingers is how long a receiver keeps its rate between two copies while notifications are scarce.
	rateLingers api.Millis = 60_000
	// A throttle is contested when another tool has removed it contestedAfter times, each within contestedFor of the last. It is then
	// written only once in contestedRetry.
	contestedAfter            = 3
	contestedFor   api.Millis = 5 * 60_000
	contestedRetry api.Millis = 10_000
)

// jobThrottles is the configurations that have a throttle of the job, or may have one. Brokers and tools overwrite them without checking
// versions, so memory is never trusted: each notification leads to another comparison. A throttle that is removed is forgotten, because
// the same setting may be another tool's from then on.
type jobThrottles struct {
	env *Env
	job *storedJob

	found  foundThrottles
	budget notificationBudget

	all   map[string]*throttle // by ID
	open  map[string]*throttle // those that have or need a throttle, or are being compared
	queue []*throttle          // those that wait for a comparison, and are not open
}

// throttle is the part of one configuration that belongs to a job.
type throttle struct {
	job.Throttle // what it should have

	verified  bool                       // listed and rate are what ZooKeeper had at some time under this claim
	listed    map[job.Replica]api.Millis // since when the list has each entry, plus the brokers' delay
	rate      int64                      // of the last write that has succeeded
	rateSince api.Millis                 // since when the broker has any rate, plus that delay; a new value delays no start
	needed    bool                       // by an active step
	neededAt  api.Millis

	outdated bool // it has to be compared with ZooKeeper, even if the last write had the right values
	queued   bool // it is in jobThrottles.queue
	notify   bool // the next write notifies the brokers, even if it changes nothing

	writing bool
	listing []job.Replica // the entries of the write in flight, or of a failed one that may have been applied
	setting int64         // its rate
	writeAt api.Millis    // when the next write may follow
	failure string

	missing     bool // a read has not found all of it
	rewrites    int  // how often it had to be written again
	rewrittenAt api.Millis
}

// of returns the throttle of an entity, and adds it if it is new. Such a one was not set by an inherited job, because inheritThrottles has
// added all of those. The caller has to open or queue it, or it is never forgotten, and the job does not end.
func (ts *jobThrottles) of(entity job.Throttle) *throttle {
	t := ts.all[entity.ID()]
	if t == nil {
		if ts.all == nil {
			ts.all, ts.open = map[string]*throttle{}, map[string]*throttle{}
		}
		t = &throttle{Throttle: job.Throttle{Topic: entity.Topic, Broker: entity.Broker, Moves: entity.Moves, OwnRates: []int64{}},
			verified: true}
		ts.all[t.ID()] = t
	}
	return t
}

// inheritThrottles has everything compared that the job may have set before the claim. That is done again when all settings are read,
// because only these show what an older release has set. It is called only for an inherited job: by begin, and with again by ThrottlesRead.
// What no active step needs is then removed.
// That includes the throttles of a job that it has replaced, which it removes even with KeepThrottles.
func (ts *jobThrottles) inheritThrottles(again bool) {
	for _, own := range ts.job.WithOlderRates(ts.configs()).Throttles() {
		if value := ts.configs().Of(own.Entity())[own.Key()]; !again || own.Apply(value) != value {
			t := ts.of(own)
			t.Own, t.OwnRates, t.verified = slices.Concat(t.Own, own.Own), withRates(t.OwnRates, own.OwnRates...), false
			if t.Topic == "" { // it stays open, and so in the record, until all topics are compared
				ts.open[t.ID()] = t
			}
			ts.compare(t)
			ts.found.listChanged(own.Topic)
		}
	}
}

// withRates adds rates to a list, without 0 and duplicates. It returns a new list, because writes in flight share the old one. It is never
// nil, which would make any rate count as the job's.
func withRates(rates []int64, more ...int64) []int64 {
	out := append([]int64{}, rates...)
	for _, rate := range more {
		if rate > 0 && !slices.Contains(out, rate) {
			out = append(out, rate)
		}
	}
	return out
}

// compare only marks a throttle. writeThrottles has it compared with ZooKeeper, which writes nothing if they agree.
func (ts *jobThrottles) compare(t *throttle) {
	t.outdated = true
	if !t.queued && ts.open[t.ID()] == nil {
		t.queued, ts.queue = true, append(ts.queue, t)
	}
}

// in returns the job's throttles in one configuration. A broker may have two: one rate for copies, and one for moves between disks.
func (ts *jobThrottles) in(entity string) []*throttle {
	return slices.DeleteFunc([]*throttle{ts.all[entity], ts.all[job.MovesID(entity)]}, func(t *throttle) bool { return t == nil })
}

// ConfigsChanged is called for each new notification in /config/changes, also for the job's own.
func (js *Jobs) ConfigsChanged(e api.ConfigsChanged) {
	for _, entity := range e.Entities {
		for _, t := range js.throttles.in(entity) {
			js.throttles.compare(t)
		}
	}
}

// topicDeleted has the brokers notified even if nothing is left to write. They keep the list of a deleted topic, and apply it to the next
// of that name.
func (ts *jobThrottles) topicDeleted(name string) {
	if t := ts.all[job.TopicEntity(name)]; t != nil {
		t.notify = t.notify || len(t.listed) > 0 || t.writing || !t.verified
		ts.compare(t)
	}
	ts.found.set(job.TopicEntity(name), nil, 0)
}

// checkAgainst notices that another tool has removed a throttle. A read that is older than the last write only costs a comparison.
// jobThrottles.read calls it. No copy that needs a missing throttle starts, and the next round writes it again. A rate with another value
// is not missing: it is the other tool's, and mayWrite would refuse to replace it.
func (t *throttle) checkAgainst(c *job.Configs) {
	t.missing = t.missing || t.rate > 0 && c.Of(t.Entity())[t.Key()] == ""
	for r := range t.listed {
		t.missing = t.missing || !c.List(job.Follower, t.Topic).Has(r)
	}
}

// lacks reports whether a replica is certainly not listed. The end of a change waits for that, so that producers do not wait for a
// throttled replica (unthrottled.go).
func (ts *jobThrottles) lacks(topic string, r job.Replica) bool {
	t := ts.all[job.TopicEntity(topic)]
	if t == nil {
		return true
	}
	_, listed := t.listed[r]
	return t.verified && !listed && !slices.Contains(t.listing, r)
}

// removed reports whether ZooKeeper is known to have none of the throttles.
func (ts *jobThrottles) removed() bool { return len(ts.all) == 0 }

// areAllNeeded reports whether ZooKeeper is known to have only the throttles of active steps. The job does not end before that.
func (ts *jobThrottles) areAllNeeded() bool {
	for _, t := range ts.all {
		if !t.needed || t.Topic != "" && (!t.verified || t.writing || t.differs()) {
			return false
		}
	}
	return true
}

// countThrottles returns the number of configurations that have a throttle, or may have one. It is Progress.Throttles, and a hand-back
// waits until it is 0. It needs a job.
func (ts *jobThrottles) countThrottles() int {
	n := len(ts.queue)
	for _, t := range ts.open {
		if !t.verified || !t.Removes() || len(t.listed)+len(t.listing) > 0 || t.rate > 0 || t.failure != "" {
			n++
		}
	}
	if ts.job.TakeBack { // the next Baton would take the same settings for the job's
		return max(n, len(ts.job.OwnRates), len(ts.job.OwnMoveRates))
	}
	return n
}

// differs reports whether the last write had other values than the throttle should have. It has to be exact, because no copy starts while
// the written rate is above the job's (isInForce). steadyRate leaves out small changes.
func (t *throttle) differs() bool {
	return t.Rate != t.rate || len(t.Listed) != len(t.listed) ||
		slices.ContainsFunc(t.Listed, func(r job.Replica) bool { _, ok := t.listed[r]; return !ok })
}

func (t *throttle) isContested(now api.Millis) bool {
	return t.rewrites >= contestedAfter && now-t.rewrittenAt < contestedFor
}

// wantNothing begins a round's search for the throttles that are needed.
func (ts *jobThrottles) wantNothing() {
	ts.budget.planned = 0
	for _, t := range ts.open {
		t.Listed, t.Rate, t.needed = nil, 0, false
	}
}

func (ts *jobThrottles) need(entity job.Throttle) *throttle {
	t := ts.of(entity)
	t.needed, t.neededAt, ts.open[t.ID()] = true, ts.env.Now, t
	return t
}

// keepRates lets the receivers that have bytes left to copy keep their rates, for rateLingers after their last copy.
func (ts *jobThrottles) keepRates(toCopy map[int32]int64) {
	for _, t := range ts.open {
		if !t.Moves && t.rate > 0 && ts.env.Now-t.neededAt < rateLingers && toCopy[t.Broker] > 0 && ts.slowedOn(t.Broker) == "" {
			t.Rate = min(t.rate, ts.job.Rate)
		}
	}
}

// wantCopy sets what a copy needs. It leaves the list as soon as it is in sync, because the end of its change waits for that. Its broker
// keeps its rate until its last step has ended.
func (ts *jobThrottles) wantCopy(a *activeChange, c *activeCopy, rate int64) {
	broker, list, r := ts.need(job.Throttle{Broker: c.broker}), ts.need(job.Throttle{Topic: a.Topic}), a.entry(c)
	broker.Rate = ts.nextRate(broker, rate)
	if !slices.Contains(list.Own, r) {
		if !ts.job.isRecorded(c.broker) {
			ts.planNotification()
			return
		}
		list.Own = append(list.Own, r)
		ts.found.listChanged(a.Topic)
	}
	if !c.inSync {
		list.Listed = append(list.Listed, r)
	}
}

// wantMoveRate sets what the moves between the disks of a broker need.
func (ts *jobThrottles) wantMoveRate(broker int32, rate int64) {
	t := ts.need(job.Throttle{Broker: broker, Moves: true})
	t.Rate = ts.steadyRate(t, rate)
}

// planNotification counts a copy that is active and not listed yet.
func (ts *jobThrottles) planNotification() { ts.budget.planned++ }

// nextRate returns the rate that a receiver with running copies gets. 0 removes it. awaitsThrottle expects that only with withdrawsRate,
// and waits without a limit otherwise.
func (ts *jobThrottles) nextRate(t *throttle, rate int64) int64 {
	if ts.withdrawsRate(t.Broker) {
		return 0
	}
	return ts.steadyRate(t, rate)
}

// steadyRate leaves out small changes while notifications are scarce, because the lowest rate follows each measurement of the traffic. It
// must not keep a rate of 0, or one above the job's, because no copy or move starts under these (isInForce).
func (ts *jobThrottles) steadyRate(t *throttle, rate int64) int64 {
	if low, high := min(rate, t.rate), max(rate, t.rate); high < ts.job.Rate && high-low < low/3 && !ts.mayNotify(job.Optional) {
		return t.rate
	}
	return rate
}

// writeThrottles finds the throttles that are needed, and has the differences written. Without a run, none is needed.
func (js *Jobs) writeThrottles() {
	if js.throttles.removed() && !js.carriesOut() {
		return
	}
	js.throttles.wantNothing()
	if js.run != nil {
		js.run.wantThrottles()
	}
	if js.carriesOut() {
		js.throttles.writeDue(&js.run.waits)
	} else {
		js.throttles.writeDue(nil)
	}
}

// writeDue writes the configurations that differ from what the active steps need, or that may have been overwritten. A broker has to stay
// in ts.open until the queued topics are compared, or recordRates drops it, and the next Baton does not find its entries. ws is nil unless
// a job is being carried out: nothing is reported or recorded then.
func (ts *jobThrottles) writeDue(ws *jobWaits) {
	comparing := 0
	for _, t := range ts.open {
		if t.writing {
			comparing++
		}
	}
	for ; comparing < maxThrottlesCompared && len(ts.queue) > 0; comparing++ {
		t := ts.queue[0]
		t.queued, ts.open[t.ID()], ts.queue = false, t, ts.queue[1:]
	}
	for _, entity := range ordered.Keys(ts.open) {
		t := ts.open[entity]
		switch due := t.outdated || t.missing || t.differs(); {
		case t.writing || ts.env.Now < t.writeAt:
		case due && ts.mayWrite(t):
			ts.write(t)
		case !due && t.Removes() && !t.needed && !t.queued && (t.Topic != "" || len(ts.queue) == 0):
			delete(ts.open, entity)
			delete(ts.all, entity)
			ts.found.listChanged(t.Topic)
		}
		if ws != nil {
			ts.reportWrites(t, ws)
		}
	}
	if ws != nil && !ts.job.KeepThrottles && !ts.found.reading {
		ts.recordRates(ws)
	}
}

// mayWrite reports whether a throttle may be written now. A removal never waits. A rate waits until the head has it, and never replaces
// another tool's. wantCopy holds back the entries of lists in the same way.
func (ts *jobThrottles) mayWrite(t *throttle) bool {
	if t.isContested(ts.env.Now) && ts.env.Now-t.rewrittenAt < contestedRetry && !t.differs() {
		return t.Removes()
	}
	recorded := ts.job.isRecorded
	if t.Moves {
		recorded = ts.job.isMoveRecorded
	}
	return t.Rate == 0 || !ts.found.reading && !ts.isForeign(&t.Throttle) && recorded(t.Broker, t.Rate)
}

// reportWrites is called in each round for each open throttle of an open job. A failed write is repeated after collectThrottles.
func (ts *jobThrottles) reportWrites(t *throttle, ws *jobWaits) {
	if t.failure != "" {
		ws.reportWait(job.WaitWrite, true, nil, "a throttle cannot be written, and is tried again each second: %s", t.failure)
	}
	if t.needed && t.isContested(ts.env.Now) {
		ws.reportWait(job.WaitThrottle, true, nil, "another tool has removed %s from /config/%s %d times%s", t.Key(), t.Entity(),
			t.rewrites, advise("without it, no copy starts, and running ones are not throttled; let that tool ignore the setting"))
	}
}

// write has ZooKeeper's configuration compared with the throttle, and written if they differ. The result arrives in a later step,
// perhaps after the job's end. A write that only puts back what another tool has removed counts towards contestedAfter.
func (ts *jobThrottles) write(t *throttle) {
	slices.SortFunc(t.Listed, job.CompareReplicas)
	ownRates, isRewrite := t.OwnRates, !t.Removes() && (t.missing || t.verified && !t.differs())
	t.OwnRates = withRates(t.OwnRates, t.Rate)
	w := api.SetThrottle{Throttle: t.Throttle, Notify: t.notify}
	if t.missing { // no copy starts before the result
		t.verified = false
	}
	t.writing, t.listing, t.setting, t.outdated, t.missing, t.notify = true, w.Listed, w.Rate, false, false, false
	ts.env.Write(w, func(r api.Result) {
		now := ts.env.Now
		t.writing = false
		if r.Written || r.Outcome != api.Applied {
			t.writeAt = now + collectThrottles
		}
		if r.Outcome != api.Applied {
			if r.Reason != t.failure && !r.Gone {
				ts.env.WriteFailed(t.Topic, "cannot write a throttle of the job", r)
			}
			t.verified, t.outdated, t.notify, t.failure = false, true, t.notify || w.Notify, r.Reason
			t.OwnRates = slices.DeleteFunc(withRates(t.OwnRates), func(x int64) bool { return x == w.Rate && !slices.Contains(ownRates, x) })
			return
		}
		if r.Written || w.Notify {
			ts.budget.Spend(int64(now), 1)
		}
		if r.Written && isRewrite {
			if now-t.rewrittenAt >= contestedFor {
				t.rewrites = 0
			}
			t.rewrites, t.rewrittenAt, t.listed, t.rate = t.rewrites+1, now, nil, 0
		}
		ts.noteWritten(t, &w.Throttle)
	})
}

// noteWritten follows a write or a comparison. What it has replaced stays the job's until the next one, because a broker may write back
// what it has read before. It is called only after a success. The times that it keeps are those from which starts wait. It relies on Own
// and OwnRates having only grown at their ends since the write.
func (ts *jobThrottles) noteWritten(t *throttle, w *job.Throttle) {
	since := ts.env.Now + ts.brokersDelay()
	listed := make(map[job.Replica]api.Millis, len(w.Listed))
	for _, r := range w.Listed {
		listed[r] = since
		if at, stays := t.listed[r]; stays {
			listed[r] = at
		}
	}
	if t.rate == 0 {
		t.rateSince = since
	}
	t.Own = slices.Concat(w.Listed, slices.SortedFunc(maps.Keys(t.listed), job.CompareReplicas), t.Own[len(w.Own):])
	t.OwnRates = withRates(t.OwnRates[len(w.OwnRates):], t.rate, w.Rate)
	t.verified, t.listed, t.rate, t.listing, t.failure = true, listed, w.Rate, nil, ""
	ts.found.Apply(w)
	ts.found.listChanged(t.Topic)
}
