package logs

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/waits"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// This file has when the waits of a log comparison begin and end. Package waits lists them with all others.
//
// No wait begins while the brokers are still starting, because Kafka's controller has no working leader then either. A broker has started
// when it has acknowledged its replica: it has answered LeaderAndIsr and UpdateMetadata, so that its log can be measured.
//
// After an outage of all in-sync replicas, one of them may stay offline. It can only have more committed records than the others if these
// have lost some. A process that ends loses nothing, because the operating system still writes its records to disk. A power failure usually
// costs each broker a different part of its logs, while the high watermarks on disk are at most some seconds old. So after a power failure,
// some log lacks committed records, and elections take the long wait, Settings.LogComparisonWait. If none does, that proves nothing: all
// online replicas may have lost the same records. So elections still take the short wait, Settings.MinComparisonWait. Brokers that lost
// power together usually return within that time. Without a sample from before the outage, as when the Batons have lost power too, a short
// log looks intact. Then elections take the long wait.
//
// If the in-sync replicas fail again, the wait continues when one of them returns (kernel/history_waits.go).

// waitStart is when the first in-sync replica of a partition was acknowledged, and when the first one's log was known; never if none was.
type waitStart struct{ acknowledged, measured api.Millis }

var notStarted = waitStart{kernel.Never, kernel.Never}

// at returns the time from which the wait for offline replicas counts.
func (s waitStart) at() api.Millis {
	if s.measured != kernel.Never {
		return s.measured
	}
	return s.acknowledged
}

// ofLongWait is at for the long wait. If the first log is known only minutes after an in-sync replica that cannot be measured has started,
// the partition has waited all that time.
func (s waitStart) ofLongWait() api.Millis {
	return min(s.at(), after(s.acknowledged, waits.UnmeasuredLogMS))
}

// waitEnd returns when the partition has waited for so long in this outage.
func (c *comparison) waitEnd(wait api.Millis) api.Millis { return after(c.start.at(), wait-c.waited) }

// waitedBefore returns how long a partition has waited in this outage before a wait began at a time. If that was longer than the long wait
// under earlier Batons, it has waited for an operator, who may be bringing back the old disks one after the other.
func (lc *LogComparisons) waitedBefore(id partition.ID, p *cluster.Partition, c *comparison, began api.Millis) api.Millis {
	inSync, history := slices.Concat(p.State.ISR, p.State.DamagedReplicas()), &lc.env.BrokerHistory
	inherited := history.Waited(inSync, lc.env.Leaderless.since(id), min(lc.env.ClaimedAt, began))
	if p.State.LostRecords && inherited > lc.env.Settings.LogComparisonWait {
		inherited = 0
	}
	return inherited + history.Waited(inSync, max(lc.env.ClaimedAt, c.firstStart), began)
}

// acknowledgement is when a registration of a broker has acknowledged its replica.
type acknowledgement struct {
	by *brokerLogs
	at api.Millis
}

func (c *comparison) acknowledgedAt(l *brokerLogs) api.Millis {
	if i := slices.IndexFunc(c.acknowledged, func(a acknowledgement) bool { return a.by == l }); i >= 0 {
		return max(c.acknowledged[i].at, c.since)
	}
	return kernel.Never
}

// after adds a duration to a time that may be never.
func after(at, wait api.Millis) api.Millis {
	if at == kernel.Never {
		return kernel.Never
	}
	return at + wait
}

// noteAcknowledged is called with the partitions whose logs a broker can be asked for. Their waits count from the first such call for a
// registration, so a later one must not move that time.
func (lc *LogComparisons) noteAcknowledged(broker int32, slots []int32) {
	l := lc.brokers[broker]
	lc.env.BrokerHistory.ReplicasAcknowledged(broker)
	for _, slot := range slots {
		if c := lc.comparisonAt(slot); c != nil && c.acknowledgedAt(l) == kernel.Never {
			ended := func(a acknowledgement) bool { return lc.brokers[a.by.id] != a.by }
			c.acknowledged = append(slices.DeleteFunc(c.acknowledged, ended), acknowledgement{l, lc.env.Now})
			wait := lc.unmeasuredWait()
			if _, p := lc.env.Image.At(slot); hasOneReplica(p) {
				wait = waits.LaggingLogMS
			}
			if !c.paused { // in case no answer requeues the partition
				lc.compareAgain(c, lc.env.Now+wait)
			}
		}
	}
}

// brokerStart is a waitStart by the replica of one broker.
type brokerStart struct {
	broker int32
	waitStart
}

// waitStarts returns for each broker when the wait for offline replicas would begin by its replica alone. It begins as soon as an in-sync
// replica has started. If the state says that all of them have lost records, or if they are forgotten, the others can begin it too. They do
// not move a beginning to an earlier time.
func (lc *LogComparisons) waitStarts(id partition.ID, p *cluster.Partition, c *comparison) (starts []brokerStart) {
	starts = lc.facts.starts[:0]
	othersCount := c.start.measured == kernel.Never && (p.State.LostRecords || lc.ReplacesForgotten(id, p))
	for _, b := range p.VisibleAssignment().Replicas {
		l := lc.brokers[b]
		if l == nil || c.copies.Has(b) || !p.State.WasInSync(b) && !othersCount {
			continue
		}
		own, earlier := notStarted, lc.beforeClaim(id, p, b)
		if at := c.acknowledgedAt(l); at != kernel.Never {
			own.acknowledged = min(at, earlier.Acknowledged)
		}
		if found := lc.knownLog(p, c, b); found != nil {
			own.measured = min(max(found.at, c.since), earlier.Known)
		}
		starts = append(starts, brokerStart{b, own})
	}
	return starts
}

// cleanOnlyEnd returns from when a request or the topic's settings allow an unclean election, never if they do not.
func (lc *LogComparisons) cleanOnlyEnd(id partition.ID, p *cluster.Partition, c *comparison, s unclean.Strategy,
	facts *election.Partition) api.Millis {
	im, all := lc.env.Image, facts.Replicas
	unreadable := func(b int32) bool { return im.ReplicaStatus(p, b) == partition.Unreadable }
	suspect := func(r election.Replica) bool {
		return im.EligibleForISR(p, r.ID) && im.Suspected(r.ID) && (r.InSync || s.Measures())
	}
	unanswered := hasStatus(all, election.BeingMeasured) || hasStatus(all, election.Unmeasurable)
	switch from := lc.env.Leaderless.waitUntil(id, s); {
	case facts.Requested:
		return lc.env.Now
	case s == unclean.None:
		return kernel.Never
	case s.Measures() && unanswered, p.State.ISR.Any(unreadable),
		slices.ContainsFunc(all, suspect) && !facts.HasIntactLog():
		return max(from, lc.longWaitEnd(c)) // such a replica is not offline, and may have the most records
	default:
		return from
	}
}

func isMeasuredInSync(r election.Replica) bool { return r.InSync && r.Status == election.Measured }

// beforeClaim returns how far a broker had come with a partition under the previous active Baton. That was not before the last write of
// the state, unless this write has only marked damaged replicas during the wait.
func (lc *LogComparisons) beforeClaim(id partition.ID, p *cluster.Partition, b int32) kernel.BrokerProgress {
	out := lc.env.BrokerHistory.ProgressBeforeClaim(b)
	switch offlineSince, offline := lc.env.Leaderless.offlineAtClaim(id); {
	case !offline:
		return kernel.NoProgress
	case !lc.env.BrokerHistory.LossSeen() || !p.State.WasInSync(b):
		out.Acknowledged, out.Known = max(out.Acknowledged, offlineSince), max(out.Known, offlineSince)
	}
	return out
}

// unmeasuredWait returns how long an online broker has to answer for a log.
func (lc *LogComparisons) unmeasuredWait() api.Millis {
	return min(waits.UnmeasuredLogMS, lc.env.Settings.LogComparisonWait)
}

// measuredBy returns until when an election waits for the log of an online broker. A log that cannot change the result gets only a moment.
// Any other gets unmeasuredWait from when its broker has acknowledged the replica, or else from when it was first awaited. A failover may
// prolong that wait but never shorten it, and neither failovers nor restarts may make it endless.
func (lc *LogComparisons) measuredBy(id partition.ID, p *cluster.Partition, c *comparison, b int32) api.Millis {
	l, start, earlier := lc.brokers[b], c.start.at(), lc.beforeClaim(id, p, b)
	// soon: the brokers that answer a new controller at about the same time are all heard, however long the previous one has waited.
	soon := after(max(start, lc.firstAcknowledged(c)), waits.LaggingLogMS)
	if c.needsHistoryOf(p, b) && c.acknowledgedAt(l) != kernel.Never {
		soon = max(soon, c.historiesSince+lc.unmeasuredWait())
	}
	hasAllRecords := func(r int32) bool { return lc.keptRunning(p, c, r) }
	if hasOneReplica(p) || !lc.MayHaveMore(id, p, b) || p.State.ISR.Any(hasAllRecords) && !lc.isrIsOutdated(id, p) {
		return soon // its log is of interest only if it is known soon
	}
	from := c.acknowledgedAt(l)
	switch {
	case from == kernel.Never && earlier.Acknowledged == kernel.Never:
		from = max(start, min(lc.env.BrokerHistory.ProgressOf(b).Awaited, lc.env.Now))
	case from == kernel.Never: // each claim gives it new time, but after the long wait only the first one that it does not answer
		from = max(start, min(c.since, max(lc.longWaitEnd(c), lc.env.BrokerHistory.ProgressOf(b).SilentSince())))
	case earlier.Failed && c.logs.of(b, l.epoch) != nil:
		from = min(from, earlier.Acknowledged)
	}
	// A broker that restarts again and again does not prolong the wait for ever.
	return max(soon, after(min(from, max(lc.longWaitEnd(c), c.since-c.waited)), lc.unmeasuredWait()))
}

// hasOneReplica reports whether a measurement can only show what the next leader has lost, because there is no other candidate.
func hasOneReplica(p *cluster.Partition) bool {
	return len(p.VisibleAssignment().Replicas) == 1 && len(p.Assignment.Replicas) == 1
}

// firstAcknowledged returns when the first replica was acknowledged under this claim, or c.since if its broker is offline again.
func (lc *LogComparisons) firstAcknowledged(c *comparison) api.Millis {
	if i := slices.IndexFunc(c.acknowledged, func(a acknowledgement) bool { return !c.copies.Has(a.by.id) }); i >= 0 {
		return max(c.since, c.acknowledged[i].at)
	}
	return c.since
}

// longWaitEnd returns when an election stops waiting for offline replicas in any case.
func (lc *LogComparisons) longWaitEnd(c *comparison) api.Millis {
	return after(c.start.ofLongWait(), lc.env.Settings.LogComparisonWait-c.waitedLong)
}

// shortWaitEnd returns from when the in-sync replicas that are online count as having all committed records. Each record that was
// acknowledged with acks=all was on all of them. The wait has a minimum unless the logs of min.insync.replicas of them are known, and of at
// least two.
func (lc *LogComparisons) shortWaitEnd(id partition.ID, p *cluster.Partition, in partition.Input, c *comparison,
	facts *election.Partition) api.Millis {
	if lc.ReplacesForgotten(id, p) {
		return kernel.Never // no in-sync replica is left that could have all records
	}
	measuredInSync, starting := 0, false
	for _, r := range facts.Replicas {
		if isMeasuredInSync(r) {
			measuredInSync++
		}
		starting = starting || r.InSync && lc.isStarting(p, c, r.ID)
	}
	// Under Kafka's controller, the partition would wait for that broker too, and would then have its records.
	if starting && lc.isStarting(p, c, lc.kafkasLeader(id, p, in, in.Current.ISR.Has)) {
		return kernel.Never
	}
	wait := lc.env.Settings.MinComparisonWait
	if measuredInSync < max(2, facts.MinISR) {
		wait = max(wait, waits.FewLogsMS)
	}
	if until := lc.longWaitUntil(id, c); lc.env.Now < until {
		return max(c.waitEnd(wait), until)
	}
	return c.waitEnd(wait)
}

// longWaitUntil returns until when a partition takes the long wait: a log has lost records, no sample could show that, or its wait is in
// doubt.
func (lc *LogComparisons) longWaitUntil(id partition.ID, c *comparison) api.Millis {
	if lc.lacksSample(c) || lc.env.Leaderless.inDoubt(id) && lc.env.BrokerHistory.InDoubt() {
		return kernel.Never
	}
	return lc.env.BrokerHistory.LossSeenUntil()
}

// lacksSample reports whether a log is known, and no sample from before the outage has come with it. That says nothing if Batons take no
// samples, or if a running broker has a state that ZooKeeper has lost: a restore ends all samples, and is no power failure.
func (lc *LogComparisons) lacksSample(c *comparison) bool {
	return c.start.measured != kernel.Never && !c.ofLeader && !c.lostVersion && !lc.env.Settings.NoSamples
}

// isStarting reports whether a broker is online, and has not acknowledged its replica yet.
func (lc *LogComparisons) isStarting(p *cluster.Partition, c *comparison, b int32) bool {
	l := lc.brokers[b]
	return l != nil && lc.isOnline(p, b) && c.acknowledgedAt(l) == kernel.Never
}

// noteLosses looks for in-sync replicas that lack committed records, by their logs or by the state, or whose log has become shorter. One
// such log suggests a power failure, so all partitions take the long wait, and the outage is reported as a possible loss.
func (lc *LogComparisons) noteLosses(p *cluster.Partition, c *comparison) {
	isShort := func(l comparedLog) bool {
		return p.State.WasInSync(l.ID) && (c.hasLostRecords(&l) || l.Log != nil && l.Log.End < l.hadEnd)
	}
	if p.State.Damaged != nil || p.State.LostRecords || slices.ContainsFunc(c.logs, isShort) {
		lc.env.BrokerHistory.NoteLoss(lc.env.Now + lc.env.Settings.LogComparisonWait)
		lc.noteShortLog(lc.env.Image.ID(p.Slot()))
	}
}

// hasLostRecords reports whether the log of an in-sync replica lacks committed records. A leader that has only lost its session goes on
// committing records, so its high watermark can be above the end of a follower that has answered earlier. Such a follower has only lost
// records if it lacks some that were committed before it was asked.
func (c *comparison) hasLostRecords(l *comparedLog) bool {
	return l.Log != nil && l.Log.Lacks(c.committed) > 0 && (l.wasShort || !l.mayFetch)
}

// wasShortWhenAsked reports whether a log ends before a high watermark from before its question: the sample, or that of an earlier answer.
func (c *comparison) wasShortWhenAsked(got *api.MeasuredLog, asked api.Millis) bool {
	lacks := func(mark *election.HighWatermark) bool {
		return got.Log != nil && mark != nil && !got.Log.Reaches(mark)
	}
	return lacks(got.Committed) || c.measuredAt < asked && lacks(c.committed)
}
