package planner

import (
	"baton/cluster"
	"baton/isr"
	"baton/recovery"
)

// After an outage of all in-sync replicas, one of them may stay offline. It can only have more committed records than the others if these have lost some.
// A process that ends loses nothing, because the operating system still writes its records to disk. A power failure usually costs each broker a different
// part of its logs, while the high watermarks on disk are at most some seconds old. So after a power failure, some log lacks committed records, and
// elections wait for long. If none does, that proves nothing: all online replicas may have lost the same records. So elections still wait, for
// Settings.MinComparisonWait. Brokers that lost power together usually return within that time.

// loneWait is the least time that an election waits for offline replicas if only few logs are known.
const loneWait Millis = 60_000

// noteLosses looks for in-sync replicas that lack committed records.
func (lc *logComparisons) noteLosses(p *cluster.Partition, c *comparison) {
	if c.committed == nil || p.State.Recovery == isr.Recovering {
		return
	}
	for i := range c.logs {
		if l := &c.logs[i]; l.Log != nil && p.State.ISR.Has(l.ID) && !l.Log.Reaches(c.committed) {
			lc.lossesUntil = lc.m.now + lc.m.settings.LogComparisonWait
		}
	}
}

// nothingLost reports whether the in-sync replicas that are online count as having all committed records. Each record that was acknowledged with
// acks=all was on all of them. They are few unless there are min.insync.replicas of them, and at least two.
func (lc *logComparisons) nothingLost(c *comparison, r recovery.RestartedPartition) bool {
	c.trustedAt = 0
	if lc.m.now < lc.lossesUntil {
		return false
	}
	known, records := 0, false
	for _, h := range r.Holders {
		if h.InSync && h.Log != nil {
			known++
			records = records || h.Log.End > 0
		}
	}
	wait := lc.m.settings.MinComparisonWait
	if known < max(2, r.MinISR) {
		if !records { // they may be on new disks
			return false
		}
		wait = max(wait, loneWait)
	}
	c.trustedAt = c.since + wait
	return lc.m.now >= c.trustedAt
}
