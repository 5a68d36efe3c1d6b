package jobs

import (
	"slices"

	"baton/cluster"
	"baton/internal/model/waits"
	"baton/isr"
	"baton/partition"
)

// The end of a change raises the leader epoch. A follower then does not know that it is in sync until it has fetched again. If it were
// still throttled, the other copies would delay that, and producers would wait for it. So the end waits until the throttle is removed.

// EndAwaitsUnthrottling reports whether the end of a reassignment whose target is in sync has to wait. The partition is decided again then.
func (js *Jobs) EndAwaitsUnthrottling(id partition.ID, p *cluster.Partition) bool {
	if js.expected && len(p.Assignment.Adding) > 0 && isr.Set(p.Assignment.TargetReplicas()).SubsetOf(p.State.ISR) {
		js.unknown = append(js.unknown, id)
		return true
	}
	if js.run == nil {
		return false
	}
	a := js.run.byID[id]
	if a == nil || !a.Arrived(p.State.ISR) {
		return false
	}
	js.noteCopied(a, p)
	return js.awaitsUnthrottling(a)
}

// noteCopied keeps the time from which the limit of that wait counts.
func (js *Jobs) noteCopied(a *activeChange, p *cluster.Partition) {
	switch {
	case !a.large || !a.Copied(p.State.ISR):
		a.copiedAt = 0
	case a.copiedAt == 0:
		a.copiedAt = max(js.env.Now, 1)
	}
}

func (js *Jobs) awaitsUnthrottling(a *activeChange) bool {
	mayBeListed := func(c *activeCopy) bool {
		return !c.unlisted || js.env.Now-c.unlistedAt < waits.UnthrottledMS+js.endDelay()
	}
	return a.copiedAt != 0 && !js.job.KeepThrottles && js.env.Now-a.copiedAt < waits.StepEndMS+js.endDelay() &&
		slices.ContainsFunc(a.copies, mayBeListed)
}

// recheckDelayedEnds requeues the partitions whose ends have waited long enough.
func (js *Jobs) recheckDelayedEnds() {
	for _, a := range js.run.changes {
		if p := js.env.Image.Partition(a.ID()); a.copiedAt != 0 && p != nil && a.Arrived(p.State.ISR) && !js.awaitsUnthrottling(a) {
			js.env.Scheduler.Recheck(a.ID())
		}
	}
}

// Expect begins or ends the time in which a job may have running changes, and its steps are not read yet. Any reassignment may be one of
// them, so the ends of all wait, and that time counts towards their limit.
func (js *Jobs) Expect(steps bool) {
	if js.expected && !steps {
		for _, id := range js.unknown {
			if p := js.env.Image.Partition(id); p != nil && js.run != nil && js.run.byID[id] != nil {
				a := js.run.byID[id]
				a.copiedAt = max(js.expectedAt, 1)
				js.noteCopied(a, p)
			}
			js.env.Scheduler.Recheck(id)
		}
		js.unknown = nil
		js.env.Scheduler.RecheckLeaderless()
	}
	js.expected, js.expectedAt = steps, js.env.Now
}
