package sim

import (
	"math"
	"slices"
	"time"

	"baton/internal/waits"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/zkhistory"
)

// This file tells package judge about a partition that has no leader.

// outageOf describes a partition with some online in-sync replicas, all of which work.
func (l *look) outageOf(p zkhistory.Partition, online []int32) judge.Outage {
	last, acknowledged := l.records.newest(p.ID)
	o := judge.Outage{
		Stayed:     !p.Known || slices.ContainsFunc(online, func(id int32) bool { return l.stayed(p.ID, id) || l.keptRunning(p.ID, id) }),
		Restored:   p.State.IsRestored() && slices.ContainsFunc(p.Replicas, func(id int32) bool { return !l.brokers[id].works }),
		ManyOnline: len(online) >= max(2, l.mix.minISR), Marked: p.State.LostRecords, ClusterHasLoss: l.records.damaged.Load(),
		Unsampled:  !p.State.HasHighWatermark,
		Incomplete: acknowledged && !slices.ContainsFunc(online, func(id int32) bool { return l.has(id, p.ID, last) }),
	}
	for _, id := range slices.Concat(p.Replicas, p.State.ISR) {
		absent := l.conditions.Is(id, judge.Unregistered|judge.Loading)
		if slices.Contains(p.Replicas, id) {
			o.Offline = o.Offline || absent || l.brokers[id].hosted[p.ID].Failed
			o.Silent = o.Silent || o.Offline || !l.brokers[id].works
		}
		if !o.Stayed && (absent || !l.brokers[id].works) && l.mayHaveMore(p, id) {
			o.MayHaveMore, o.Starting = true, o.Starting || l.conditions.Is(id, judge.OpensLogs)
		}
	}
	if !o.Stayed {
		o.Blank = !acknowledged && !slices.ContainsFunc(online, func(id int32) bool { return !l.isBlank(id) })
		o.LongerLogSeen = l.sawLongerLog(p) || o.MayHaveMore && l.isTakenOver(p)
	}
	return o
}

// stayed reports whether a broker has stayed online since it was in sync. While a Baton does not know that it has restarted, it may write
// an ISR that names it. A broker that a write only removes from the ISR may have restarted long before, while there was no controller.
func (l *look) stayed(id partition.ID, broker int32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	since := l.registered[broker].Since
	return since.Before(l.synced[id][broker].Add(-startsAfter)) && since.Before(l.named[id][broker])
}

// keptRunning reports whether a broker has at most lost its session since it was in sync, and can prove that with a leader epoch.
func (l *look) keptRunning(id partition.ID, broker int32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	h, named := l.brokers[broker].hosted[id], l.named[id][broker]
	return (h.Leads || h.Follows) && !named.IsZero() && !l.conditions.Was(broker, judge.Down, named.Add(-startsAfter))
}

// hasJustRegistered reports whether a replica may have more records whose broker has registered less than a minute ago, and accepts no
// connections yet.
func (l *look) hasJustRegistered(p zkhistory.Partition) bool {
	return slices.ContainsFunc(p.Replicas, func(id int32) bool {
		b, online := l.registered[id]
		return online && time.Since(b.Since) < waits.UnmeasuredLogMS*time.Millisecond &&
			l.conditions.Was(id, judge.Loading, time.Now().Add(-decideTime)) && l.mayHaveMore(p, id)
	})
}

// isBlank reports whether a broker has no acknowledged record in the partitions whose logs are compared, as if it had new disks.
func (l *look) isBlank(broker int32) bool {
	if l.blank == nil {
		l.blank = map[int32]bool{}
	}
	if _, known := l.blank[broker]; !known {
		answers := func(id int32) bool { return l.brokers[id].works }
		l.blank[broker] = !slices.ContainsFunc(l.partitions, func(p zkhistory.Partition) bool {
			last, acknowledged := l.records.newest(p.ID)
			return acknowledged && !p.Led() && slices.ContainsFunc(p.State.ISR, answers) && l.has(broker, p.ID, last)
		})
	}
	return l.blank[broker]
}

// firstReturn returns when the first in-sync replica of an offline partition has registered.
func (l *look) firstReturn(p zkhistory.Partition) time.Time {
	returned := time.Now()
	for _, id := range p.State.ISR {
		if b, ok := l.registered[id]; ok && b.Since.Before(returned) {
			returned = b.Since
		}
		for _, at := range l.conditions.Left(id, judge.Unregistered) { // Baton keeps the logs of a comparison that was interrupted
			if at.After(p.State.Led) && at.Before(returned) {
				returned = at
			}
		}
	}
	return returned
}

// isTakenOver reports whether a Baton has taken over the wait of a partition. It does not know the logs that its predecessor has measured.
func (l *look) isTakenOver(p zkhistory.Partition) bool { return l.lastClaim().After(l.firstReturn(p)) }

// sawLongerLog reports whether a replica that is offline now has newer or older records than the online ones, and was online after an
// in-sync replica had returned. A replica in a failed log directory is offline, too.
func (l *look) sawLongerLog(p zkhistory.Partition) bool {
	type span struct{ start, end int64 }
	returned, online, seen := l.firstReturn(p), span{start: math.MaxInt64}, span{start: math.MaxInt64}
	add := func(s *span, id int32) {
		*s = span{min(s.start, l.logStart(id, p.ID)), max(s.end, l.machine(id).b.LogEnd(p.ID))}
	}
	for _, id := range p.Replicas {
		switch _, ok := l.registered[id]; {
		case l.machine(id) == nil || l.isPaused(id):
		case ok && !l.brokers[id].hosted[p.ID].Failed:
			add(&online, id)
		case judge.Last(l.conditions.Began(id, judge.Unregistered)).After(returned), l.machine(id).dirFailedAt.Load() > returned.UnixNano():
			add(&seen, id)
		}
	}
	return seen.end > online.end || seen.end == online.end && seen.start < online.start
}

// mayHaveMore reports whether a replica is in the ISR, or may have been until just before the leader failed. A Baton that has not been
// active since then may take any replica for such a one.
func (l *look) mayHaveMore(p zkhistory.Partition, broker int32) bool {
	failed := l.offlineSince(p) // the leader or its disk, or the first other in-sync replica
	for _, id := range p.State.ISR {
		for _, at := range l.conditions.Began(id, judge.Unregistered) {
			if at.After(p.State.Led) && at.Before(failed) {
				failed = at
			}
		}
	}
	// The leader has failed up to a session time-out before it was unregistered, and Baton records that minute a little later.
	isLate := func(at time.Time) bool { return failed.Sub(at) < lateFailure+l.times().session+time.Second+allowance }
	if b, online := l.registered[broker]; online && (isLate(l.lastISRChange(p.ID)) || isLate(b.Since)) {
		return true // it has left the ISR without a restart, or may have been about to join it
	}
	return slices.Contains(p.State.ISR, broker) || isLate(l.lastClaim()) ||
		slices.ContainsFunc(l.conditions.Began(broker, judge.Unregistered), isLate)
}

// offlineSince returns since when the state of a partition has no leader, and the present if it has one.
func (l *look) offlineSince(p zkhistory.Partition) time.Time {
	l.records.mu.Lock()
	defer l.records.mu.Unlock()
	if from := l.records.offline[p.ID].from; !p.Led() && !from.IsZero() {
		return from
	}
	return time.Now()
}

func (l *look) lastISRChange(id partition.ID) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed[id]
}
