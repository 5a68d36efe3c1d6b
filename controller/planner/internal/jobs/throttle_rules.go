package jobs

import (
	"cmp"
	"fmt"
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/waits"
)

// This file says which steps get a throttle, when it is in force, and what a job does beside the throttles of other tools.
//
// The blockedBy functions apply before a start, and the others also to running copies. wantThrottles (run.go) turns the answers into
// writes at the end of each round, and configs.go finds what other tools have set. With KeepThrottles the job writes none, and relies on
// the operator's. wantMoveRates (moves.go) says which brokers get a rate for moves between disks.

const (
	// throttleFirst is how long a throttle is in ZooKeeper before its copy starts, besides brokersDelay. Brokers read it within 0.6 s, and
	// confirm nothing.
	throttleFirst api.Millis = 1_000
	// listSettles is how long the job keeps a rate beside another tool's list. Kafka's tool sets its lists first, and then its own rates.
	listSettles api.Millis = 5_000
	// budgetShown is how long the job reports that a step has waited for a notification.
	budgetShown api.Millis = 60_000
)

// notificationBudget keeps /config/changes short. It outlives a job.
type notificationBudget struct {
	job.Notifications
	planned int // for the steps that are active and not listed yet
}

// throttleRules says which throttle a step needs, and whether its start or its end has to wait for that.
type throttleRules struct {
	env       *Env
	job       *storedJob
	disks     *diskReports
	throttles *jobThrottles
	waits     *jobWaits
	steps     *jobSteps
	active    *activeSteps
	pace      *jobPace
	limits    *jobLimits

	showUntil api.Millis // until when the wait for a notification is reported
}

// throttled reports whether the copy of a change needs a throttle. A hand-back does not wait long for a change to end, and no Baton would
// remove its throttle afterwards. So one that is complete or cannot end loses it at once. wantThrottles gives it one from the phase
// preparing on. A large copy that it exempts keeps to no rate of the job, because only small ones are paced by their starts.
func (tr *throttleRules) throttled(a *activeChange) bool {
	inherits := a.Cancelled && slices.ContainsFunc(a.copies, func(c *activeCopy) bool { return tr.job.isRecorded(c.broker) })
	return a.large && !a.keepsOld && (!tr.job.KeepThrottles || inherits) &&
		!(tr.job.TakeBack && (a.copiedAt != 0 || a.left || a.halted && a.whyEnd == ""))
}

// wantCopyThrottles asks for the throttles of the active changes. measure has found which copies are in sync.
func (tr *throttleRules) wantCopyThrottles() {
	for _, a := range tr.active.changes {
		if !tr.throttled(a) {
			continue
		}
		for _, c := range a.copies {
			tr.throttles.wantCopy(a, c, tr.limits.rateOf(c.broker))
		}
	}
}

// wantLingeringRates keeps the rates of receivers between two copies while notifications are scarce. It has to come before the others,
// which replace these rates and plan notifications.
func (tr *throttleRules) wantLingeringRates() {
	if tr.job.NeedsController() && tr.pace.mayStart(aRepair) && !tr.throttles.mayNotify(job.Optional) {
		tr.throttles.keepRates(tr.steps.toCopy)
	}
}

// NotificationsCounted follows the length of /config/changes, which includes the notifications of other tools. brokersDelay follows from
// it.
func (js *Jobs) NotificationsCounted(e api.NotificationsCounted) {
	js.throttles.budget.Count(int64(js.env.Now), e.Count)
}

// mayNotify reports whether /config/changes has room for a notification that is needed this much. It spends nothing: write does so without
// asking, because the budget only delays starts, and leaves out optional changes.
func (ts *jobThrottles) mayNotify(need job.Need) bool {
	return ts.budget.Allow(int64(ts.env.Now), ts.budget.planned, need)
}

// brokersDelay returns how much longer than usual the brokers may need to apply a change. It is added to the time of a write when that is
// noted, so starts wait for it.
func (ts *jobThrottles) brokersDelay() api.Millis { return api.Millis(ts.budget.Delay()) }

// endDelay returns how much longer the end of a step waits because brokers apply settings late (brokersDelay). A hand-back has no time for
// it. awaitsUnthrottling adds it to both of its times, and mayLeave to the limit of a cancellation.
func (tr *throttleRules) endDelay() api.Millis {
	if tr.job.TakeBack {
		return 0
	}
	return min(tr.throttles.brokersDelay(), waits.NotificationsMS)
}

// blockedByBudget decides whether a large step is worth its notifications now. It may turn a brief one into a step without a throttle. Only
// tryCopies asks, once before the start. Such a step then counts as small in the limits, until measureSender finds that it has reached
// briefBelow. A change without copies has to pass, because tryCopies takes the first copy of a repair that waits. Proposals count the
// throttled steps by job.BriefBelow, too.
func (tr *throttleRules) blockedByBudget(a *activeChange) blocker {
	if !tr.throttled(a) || tr.throttles.mayNotify(job.Optional) {
		return blocker{}
	}
	rate := tr.pace.paceFor(a.repair).RateFor(0)
	busy := func(n *copyCounts) bool {
		return slices.ContainsFunc(a.copies, func(c *activeCopy) bool { return n.of(c.broker).to > 0 })
	}
	ahead := func(c *activeCopy) bool { return tr.limits.smallBytes[c.broker]/int64(smallAhead/1000) > rate }
	switch brief := max(a.size, a.Size) < job.BriefBelow(rate); {
	case brief && !busy(&tr.limits.copies):
		a.large, a.briefBelow = false, job.BriefBelow(rate)
	case slices.ContainsFunc(a.copies, ahead):
		return blockedForNow
	case busy(tr.limits.countsFor(a.repair)):
		if brief || !tr.throttles.mayNotify(job.Useful) {
			return blockedForNow
		}
	case !tr.throttles.mayNotify(job.Essential):
		tr.showUntil = tr.env.Now + budgetShown
		return blockedForNow
	}
	return blocker{}
}

// mustNotSlow returns a topic that another tool has listed, and that the rate of a copy must not slow, or "". blockedByThrottles keeps such
// a copy from starting, and endIfOthersAreSlowed takes it back. A repair goes on, and loses its rate instead (nextRate).
func (tr *throttleRules) mustNotSlow(a *activeChange, c *activeCopy) (topic string) {
	if !a.large || a.repair {
		return ""
	}
	return tr.throttles.slowedOn(c.broker)
}

// blockedByThrottles returns why the copies of a step cannot have the throttle that the operator has approved. A repair accepts another
// tool's rate. Beside another tool's list, it starts without a rate. tryCopies asks, and prepare again until the start. For running copies,
// whyOtherRate reports such cases.
func (tr *throttleRules) blockedByThrottles(a *activeChange) blocker {
	if !a.large && (a.repair || tr.job.KeepThrottles) {
		return blocker{}
	}
	if tr.throttles.found.reading {
		return blockedForNow
	}
	for _, c := range a.copies {
		why := ""
		var remedy advice
		switch b, slowed := c.broker, tr.mustNotSlow(a, c); {
		case tr.job.KeepThrottles:
			if tr.throttles.copyRate(a, c) == 0 && tr.job.OwnRates != nil { // an older release accepted a job without any throttle
				why = "would not throttle it: " + tr.throttles.configs().WhyUnthrottled(a.ID(), b)
			}
		case a.large && tr.throttles.hasForeignRate(b):
			if !a.repair {
				why, remedy = foreignRateText(b)
			}
		case a.repair && tr.throttles.slowedOn(b) != "":
			if !tr.throttles.withdrawsRate(b) {
				return blockedForNow
			}
		case slowed != "":
			why, remedy = foreignListText(slowed)
		case tr.throttles.isForeignEntry(a.Topic, a.entry(c)): // also a small replica would be in the way of later copies
			why, remedy = foreignListText(a.Topic)
		}
		if why != "" {
			return blocker{job.WaitThrottle, c.broker, why, true, remedy}
		}
	}
	return blocker{}
}

func removal(command string) advice { return advise("`%s` removes it", command) }

func foreignRateText(broker int32) (string, advice) {
	return "has a rate that the job has not set", removal(job.RemoveCommand(job.BrokerEntity(broker), job.RateKey))
}

func foreignListText(topic string) (string, advice) {
	return fmt.Sprintf("is in another tool's list for topic %s, which the job's rate would slow", topic),
		removal(job.RemoveCommand(job.TopicEntity(topic), job.ReplicasKey))
}

// awaitsThrottle reports whether a copy needs a throttle that its broker may not have applied yet. prepare asks in each round, and starts
// the reassignment when it is false. This wait has no limit and no report of its own: reportWrites and recordRates report the writes that
// fail. So it must wait only for what wantThrottles asks for.
func (tr *throttleRules) awaitsThrottle(a *activeChange, c *activeCopy) bool {
	since, topic, receiver := tr.env.Now-throttleFirst, job.TopicEntity(a.Topic), job.BrokerEntity(c.broker)
	setAt := tr.throttles.found.setAt
	if !tr.throttled(a) {
		return a.large && max(setAt[topic], setAt[receiver], setAt[job.BrokerEntity(a.sender)], setAt[job.AllBrokers]) > since
	}
	if a.repair && tr.throttles.withdrawsRate(c.broker) && !tr.throttles.hasForeignRate(c.broker) {
		return false
	}
	list, broker := tr.throttles.all[topic], tr.throttles.all[receiver]
	if list == nil || broker == nil {
		return true
	}
	beingRemoved := list.writing && !slices.Contains(list.listing, a.entry(c))
	if at, listed := list.listed[a.entry(c)]; !listed || at > since || list.missing || !list.verified || beingRemoved {
		return true
	}
	if tr.throttles.hasForeignRate(c.broker) {
		return setAt[receiver] > since
	}
	return !tr.throttles.isInForce(broker)
}

// isInForce reports whether a broker has had the time to apply a rate of the job. Any rate up to the job's counts, not only the latest one.
// Copies and moves between disks wait for it. It must not ask for the rate of rateOf, because steadyRate may never write that.
func (ts *jobThrottles) isInForce(t *throttle) bool {
	beingRemoved := t.writing && t.setting == 0
	return t.rate > 0 && t.rate <= ts.job.Rate && t.rateSince <= ts.env.Now-throttleFirst && !t.missing && t.verified && !beingRemoved
}

// withdrawsRate reports whether a receiver must lose the job's rate although copies run, because it slows another topic. nextRate then
// removes the rate. endIfOthersAreSlowed takes back the copies that are no repairs, and blockedByRate starts repairs one at a time. It is
// already false while the broker has another tool's rate, because findListed restarts the time.
func (ts *jobThrottles) withdrawsRate(broker int32) bool {
	l := ts.found.listed[broker]
	return l != nil && ts.env.Now-l.since >= listSettles
}

// copyRate returns the rate at which the brokers throttle a copy, or 0. It follows from ZooKeeper's settings for both the leader and the
// receiver, whichever tool has set them.
func (ts *jobThrottles) copyRate(a *activeChange, c *activeCopy) int64 {
	return ts.configs().CopyRate(a.ID(), a.sender, c.broker)
}

// ratesInForce returns the rate of each receiver that has copies left. That of the operator's throttles may be unknown, and is 0 then. Only
// the progress uses it; rateOf has the rates that are written.
func (tr *throttleRules) ratesInForce() map[int32]int64 {
	rates, highest := map[int32]int64{}, int64(0)
	for _, a := range tr.active.changes {
		for _, c := range a.copies {
			if rate := tr.throttles.copyRate(a, c); !c.inSync && (tr.job.KeepThrottles || !tr.hasOwnRate(a, c)) {
				rates[c.broker], highest = max(rates[c.broker], rate), max(highest, rate)
			}
		}
	}
	for b, bytes := range tr.steps.toCopy {
		switch {
		case rates[b] > 0 || bytes <= 0:
		case tr.limits.copies.of(b).moves > 0 && tr.limits.copies.of(b).to == 0:
			rates[b] = tr.moveRate(b)
		case tr.job.KeepThrottles:
			rates[b] = cmp.Or(tr.throttles.configs().Quota(job.Follower, b), highest)
		default:
			rates[b] = tr.limits.rateOf(b)
		}
	}
	return rates
}

// hasOwnRate reports whether no rate of another tool limits a copy. Only reports and the progress use it.
func (tr *throttleRules) hasOwnRate(a *activeChange, c *activeCopy) bool {
	sent := tr.throttles.configs().Rate(job.Leader, a.ID(), a.sender)
	return !tr.throttles.hasForeignRate(c.broker) && (sent == 0 || sent >= tr.limits.rateOf(c.broker))
}

// reportThrottles reports the running copies that do not have the throttle that the operator has approved, and the budget. Each round calls
// it after the starts. blockedByBudget sets showUntil.
func (tr *throttleRules) reportThrottles() {
	if tr.env.Now < tr.showUntil && tr.pace.mayStart(aRepair) {
		tr.waits.reportWait(job.WaitSlowed, false, nil, "a throttled step starts only about every three seconds, because brokers apply all "+
			"settings late if /config/changes is long")
	}
	for _, a := range tr.active.changes {
		for _, c := range a.copies {
			if why, remedy := tr.whyOtherRate(a, c); why != "" {
				tr.waits.reportWait(job.WaitThrottle, true, []int32{c.broker}, "the copy of %v to broker %d %s%s", a.ID(), c.broker, why, remedy)
			}
		}
	}
}

// whyOtherRate returns the rest of a sentence about a running copy that lacks the approved throttle, and the remedy, or "". It only
// reports: blockedByThrottles keeps such copies from starting, and endIfOthersAreSlowed ends them.
func (tr *throttleRules) whyOtherRate(a *activeChange, c *activeCopy) (string, advice) {
	switch b := c.broker; {
	case !a.hasStarted() || !a.large || a.halted || c.inSync || tr.throttles.found.reading:
	case tr.job.KeepThrottles:
		if tr.throttles.copyRate(a, c) == 0 {
			return "has no throttle: " + tr.throttles.configs().WhyUnthrottled(a.ID(), b), ""
		}
	case tr.throttles.hasForeignRate(b):
		why, remedy := foreignRateText(b)
		return "ignores the job's rate, because the broker " + why, remedy
	case tr.throttles.withdrawsRate(b):
		why, remedy := foreignListText(tr.throttles.slowedOn(b))
		return "has no throttle, because the broker " + why, remedy
	case !tr.hasOwnRate(a, c):
		return "is slowed by another tool's throttle on its leader",
			removal(job.RemoveCommand(job.TopicEntity(a.Topic), job.Leader.ListKey()))
	}
	return "", ""
}

// setsMoveRate reports whether the job throttles the moves of a broker. A rate of another tool applies instead, and stays.
func (tr *throttleRules) setsMoveRate(broker int32) bool {
	return !tr.job.KeepThrottles && !tr.throttles.isForeign(&job.Throttle{Broker: broker, Moves: true})
}

// moveRate returns the rate that the moves of a broker should have. wantMoveRates has it written, and the progress shows it. A rate that
// the job sets has to be above 0 and at most the job's own rate, or no move starts (isInForce).
func (tr *throttleRules) moveRate(broker int32) int64 {
	if !tr.setsMoveRate(broker) {
		return tr.throttles.configs().MoveQuota(broker)
	}
	pace := tr.pace.paceFor(noRepair)
	pace.Waits = pace.Waits || slices.ContainsFunc(tr.active.moves, func(a *activeMove) bool {
		return a.Move.Broker == broker && tr.disks.movesToFullDisk(a)
	})
	return pace.RateFor(tr.limits.copies.of(broker).moveTraffic)
}

// awaitsMoveRate reports whether the moves of a broker need a rate of the job that the broker may not have applied yet. wantMoveRates asks
// for the rate from the phase preparing on. Unlike awaitsThrottle, it does not wait for a rate that an operator has set.
func (tr *throttleRules) awaitsMoveRate(broker int32) bool {
	t := tr.throttles.all[job.MovesID(job.BrokerEntity(broker))]
	return tr.setsMoveRate(broker) && (t == nil || !tr.throttles.isInForce(t))
}
