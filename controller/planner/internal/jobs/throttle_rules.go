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
// The blockedBy functions apply before a start, and the others also to running copies. wantThrottles (throttles.go) turns the answers into
// writes at the end of each round, and configs.go finds what other tools have set. With KeepThrottles the job writes none, and relies on
// the operator's. Moves between disks have their rules in moves.go.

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
	planned   int // for the steps that are active and not listed yet
	showUntil api.Millis
}

// throttled reports whether the copy of a change needs a throttle. A hand-back does not wait long for a change to end, and no Baton would
// remove its throttle afterwards. So one that is complete or cannot end loses it at once. wantThrottles gives it one from the phase
// preparing on. A large copy that it exempts keeps to no rate of the job, because only small ones are paced by their starts.
func (js *Jobs) throttled(a *activeChange) bool {
	inherits := a.Cancelled && slices.ContainsFunc(a.copies, func(c *activeCopy) bool { return js.isRecorded(c.broker) })
	return a.large && !a.keepsOld && (!js.job.KeepThrottles || inherits) &&
		!(js.job.TakeBack && (a.copiedAt != 0 || a.left || a.halted && a.whyEnd == ""))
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
func (js *Jobs) endDelay() api.Millis {
	if js.job.TakeBack {
		return 0
	}
	return min(js.throttles.brokersDelay(), waits.NotificationsMS)
}

// blockedByBudget decides whether a large step is worth its notifications now. It may turn a brief one into a step without a throttle. Only
// tryCopies asks, once before the start. Such a step then counts as small in the limits, until measureSender finds that it has reached
// briefBelow. A change without copies has to pass, because tryCopies takes the first copy of a repair that waits. Proposals count the
// throttled steps by job.BriefBelow, too.
func (js *Jobs) blockedByBudget(a *activeChange) blocker {
	if !js.throttled(a) || js.throttles.mayNotify(job.Optional) {
		return blocker{}
	}
	r, rate := js.run, js.paceFor(a.repair).RateFor(0)
	busy := func(n *copyCounts) bool {
		return slices.ContainsFunc(a.copies, func(c *activeCopy) bool { return n.to[c.broker] > 0 })
	}
	ahead := func(c *activeCopy) bool { return r.pace.smallBytes[c.broker]/int64(smallAhead/1000) > rate }
	switch brief := max(a.size, a.Size) < job.BriefBelow(rate); {
	case brief && !busy(&r.copies):
		a.large, a.briefBelow = false, job.BriefBelow(rate)
	case slices.ContainsFunc(a.copies, ahead):
		return blockedForNow
	case busy(r.countsFor(a.repair)):
		if brief || !js.throttles.mayNotify(job.Useful) {
			return blockedForNow
		}
	case !js.throttles.mayNotify(job.Essential):
		js.throttles.budget.showUntil = js.env.Now + budgetShown
		return blockedForNow
	}
	return blocker{}
}

// blockedByThrottles returns why the copies of a step cannot have the throttle that the operator has approved. A repair accepts another
// tool's rate. Beside another tool's list, it starts without a rate. tryCopies asks, and prepare again until the start. For running copies,
// whyOtherRate reports such cases. It has to block what endIfOthersAreSlowed takes back, or that copy starts again at once.
func (js *Jobs) blockedByThrottles(a *activeChange) blocker {
	if !a.large && (a.repair || js.job.KeepThrottles) {
		return blocker{}
	}
	if js.throttles.found.reading {
		return blockedForNow
	}
	for _, c := range a.copies {
		why := ""
		var remedy advice
		switch b := c.broker; {
		case js.job.KeepThrottles:
			if js.throttles.copyRate(a, c) == 0 && js.job.OwnRates != nil { // an older release accepted a job without any throttle
				why = "would not throttle it: " + js.throttles.configs().WhyUnthrottled(a.ID(), b)
			}
		case a.large && js.throttles.hasForeignRate(b):
			if !a.repair {
				why, remedy = foreignRateText(b)
			}
		case a.repair && js.throttles.slowedOn(b) != "":
			if !js.throttles.withdrawsRate(b) {
				return blockedForNow
			}
		case a.large && js.throttles.slowedOn(b) != "":
			why, remedy = foreignListText(js.throttles.slowedOn(b))
		case js.throttles.isForeignEntry(a.Topic, a.entry(c)): // also a small replica would be in the way of later copies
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
func (js *Jobs) awaitsThrottle(a *activeChange, c *activeCopy) bool {
	since, topic, receiver := js.env.Now-throttleFirst, job.TopicEntity(a.Topic), job.BrokerEntity(c.broker)
	setAt := js.throttles.found.setAt
	if !js.throttled(a) {
		return a.large && max(setAt[topic], setAt[receiver], setAt[job.BrokerEntity(a.sender)], setAt[job.AllBrokers]) > since
	}
	if a.repair && js.throttles.withdrawsRate(c.broker) && !js.throttles.hasForeignRate(c.broker) {
		return false
	}
	list, broker := js.throttles.all[topic], js.throttles.all[receiver]
	if list == nil || broker == nil {
		return true
	}
	beingRemoved := list.writing && !slices.Contains(list.listing, a.entry(c))
	if at, listed := list.listed[a.entry(c)]; !listed || at > since || list.missing || !list.verified || beingRemoved {
		return true
	}
	if js.throttles.hasForeignRate(c.broker) {
		return setAt[receiver] > since
	}
	return !js.isInForce(broker)
}

// isInForce reports whether a broker has had the time to apply a rate of the job. Any rate up to the job's counts, not only the latest one.
// Copies and moves between disks wait for it. It must not ask for the rate of rateOf, because steadyRate may never write that.
func (js *Jobs) isInForce(t *throttle) bool {
	beingRemoved := t.writing && t.setting == 0
	return t.rate > 0 && t.rate <= js.job.Rate && t.rateSince <= js.env.Now-throttleFirst && !t.missing && t.verified && !beingRemoved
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
func (js *Jobs) ratesInForce() map[int32]int64 {
	rates, highest := map[int32]int64{}, int64(0)
	for _, a := range js.run.changes {
		for _, c := range a.copies {
			if rate := js.throttles.copyRate(a, c); !c.inSync && (js.job.KeepThrottles || !js.hasOwnRate(a, c)) {
				rates[c.broker], highest = max(rates[c.broker], rate), max(highest, rate)
			}
		}
	}
	for b, bytes := range js.run.toCopy {
		switch {
		case rates[b] > 0 || bytes <= 0:
		case js.run.copies.moves[b] > 0 && js.run.copies.to[b] == 0:
			rates[b] = js.moveRate(b)
		case js.job.KeepThrottles:
			rates[b] = cmp.Or(js.throttles.configs().Quota(job.Follower, b), highest)
		default:
			rates[b] = js.rateOf(b)
		}
	}
	return rates
}

// hasOwnRate reports whether no rate of another tool limits a copy. Only reports and the progress use it.
func (js *Jobs) hasOwnRate(a *activeChange, c *activeCopy) bool {
	sent := js.throttles.configs().Rate(job.Leader, a.ID(), a.sender)
	return !js.throttles.hasForeignRate(c.broker) && (sent == 0 || sent >= js.rateOf(c.broker))
}

// reportThrottles reports the running copies that do not have the throttle that the operator has approved, and the budget. Each round calls
// it after the starts. blockedByBudget sets showUntil.
func (js *Jobs) reportThrottles() {
	if js.env.Now < js.throttles.budget.showUntil && js.mayStart(aRepair) {
		js.reportWait(job.WaitSlowed, false, nil, "a throttled step starts only about every three seconds, because brokers apply all settings "+
			"late if /config/changes is long")
	}
	for _, a := range js.run.changes {
		for _, c := range a.copies {
			if why, remedy := js.whyOtherRate(a, c); why != "" {
				js.reportWait(job.WaitThrottle, true, []int32{c.broker}, "the copy of %v to broker %d %s%s", a.ID(), c.broker, why, remedy)
			}
		}
	}
}

// whyOtherRate returns the rest of a sentence about a running copy that lacks the approved throttle, and the remedy, or "". It only
// reports: blockedByThrottles keeps such copies from starting, and endIfOthersAreSlowed ends them.
func (js *Jobs) whyOtherRate(a *activeChange, c *activeCopy) (string, advice) {
	switch b := c.broker; {
	case !a.hasStarted() || !a.large || a.halted || c.inSync || js.throttles.found.reading:
	case js.job.KeepThrottles:
		if js.throttles.copyRate(a, c) == 0 {
			return "has no throttle: " + js.throttles.configs().WhyUnthrottled(a.ID(), b), ""
		}
	case js.throttles.hasForeignRate(b):
		why, remedy := foreignRateText(b)
		return "ignores the job's rate, because the broker " + why, remedy
	case js.throttles.withdrawsRate(b):
		why, remedy := foreignListText(js.throttles.slowedOn(b))
		return "has no throttle, because the broker " + why, remedy
	case !js.hasOwnRate(a, c):
		return "is slowed by another tool's throttle on its leader",
			removal(job.RemoveCommand(job.TopicEntity(a.Topic), job.Leader.ListKey()))
	}
	return "", ""
}
