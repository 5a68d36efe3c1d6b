package jobs

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
)

// The end of a change raises the leader epoch. A follower then does not know that it is in sync until it has fetched again. If it were
// still throttled, the other copies would delay that, and producers would wait for it. So the end waits until the throttle is removed.
//
// awaitsUnthrottling is that wait, for both ways in which a change ends: the ordinary end asks through EndAwaitsUnthrottling, and an early
// end in mayEndNow and chooseEnd (ends.go). The table in package waits describes it for the manual.

// EndAwaitsUnthrottling reports whether the end of a reassignment whose target is in sync has to wait. The partition is decided again then.
// The rule awaitUnthrottled asks for any reassignment, and does not wait if the partition needs an election or a smaller ISR anyway. Only
// recheckDelayedEnds, Expect and releaseChange requeue the partition for this wait, so a new reason needs that, too.
func (js *Jobs) EndAwaitsUnthrottling(id partition.ID, p *cluster.Partition) bool {
	if js.expected && len(p.Assignment.Adding) > 0 && isr.Set(p.Assignment.TargetReplicas()).SubsetOf(p.State.ISR) {
		js.delayedEnds = append(js.delayedEnds, id)
		return true
	}
	a := js.activeChangeOf(id)
	if a == nil || !a.Arrived(p.State.ISR) {
		return false
	}
	a.noteCopied(p, js.env.Now)
	return js.run.throttling.awaitsUnthrottling(a) || js.run.throttling.awaitsTakeBack(a)
}

// noteCopied keeps since when the copies of a change are in the ISR, from which the limit of awaitsUnthrottling counts. measure calls it in
// each round, and the ends do before they ask, because a copy may have joined the ISR since. While copiedAt is 0, no end waits. It also
// lets a hand-back remove the throttle (throttled), and releaseChange requeue the partition.
func (a *activeChange) noteCopied(p *cluster.Partition, now api.Millis) {
	switch {
	case !a.large && !a.Cancelled || !a.Copied(p.State.ISR):
		a.copiedAt = 0
	case a.copiedAt == 0:
		a.copiedAt = max(now, 1)
	}
}

// awaitsUnthrottling reports whether a broker may still throttle a complete copy, up to a limit. It removes nothing: wantThrottles unlists
// a copy that is in sync, and measure sets unlisted when that is written.
func (tr *throttleRules) awaitsUnthrottling(a *activeChange) bool {
	mayBeListed := func(c *activeCopy) bool {
		return !c.unlisted || tr.env.Now-c.unlistedAt < waits.UnthrottledMS+tr.endDelay()
	}
	return a.copiedAt != 0 && !tr.job.KeepThrottles && tr.env.Now-a.copiedAt < waits.StepEndMS+tr.endDelay() &&
		slices.ContainsFunc(a.copies, mayBeListed)
}

// recheckDelayedEnds requeues the partitions whose ends have waited long enough. It is called in each tick, because no event marks that
// time. Early ends need no such call: each round tries them again.
func (ce *changeEnds) recheckDelayedEnds() {
	for _, a := range ce.active.changes {
		if p := ce.env.Image.Partition(a.ID()); a.copiedAt != 0 && p != nil && a.Arrived(p.State.ISR) && !ce.throttling.awaitsUnthrottling(a) {
			ce.env.Scheduler.Recheck(a.ID())
		}
	}
}

// Expect begins or ends the time in which a job may have running changes, and its steps are not read yet. Any reassignment may be one of
// them, so the ends of all wait, and that time counts towards their limit. A claim that finds an open job and a reassignment begins it, and
// so does a repair that replaces a job. JobChanged ends it, or else Tick after waits.StepEndMS. UnfinishedCopies depends on it, too, so
// offline partitions are decided again.
func (js *Jobs) Expect(steps bool) {
	if js.expected && !steps {
		for _, id := range js.delayedEnds {
			if a, p := js.activeChangeOf(id), js.env.Image.Partition(id); a != nil && p != nil {
				a.copiedAt = max(js.expectedAt, 1)
				a.noteCopied(p, js.env.Now)
			}
			js.env.Scheduler.Recheck(id)
		}
		js.delayedEnds = nil
		js.env.Scheduler.RecheckSlots(&js.unsteady)
		js.env.Scheduler.RecheckLeaderless()
	}
	js.expected, js.expectedAt = steps, js.env.Now
}
