package logs

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
)

// This file gathers what is known of a partition for election.Decide. Nothing in it changes the machine.

// gathered is the input of a decision, and what has to be kept if that decision needs the logs.
type gathered struct {
	election.Partition
	comparison comparison
	starts     []brokerStart
}

// scratch is the memory that one decision after the other uses. After a restart of all brokers, each partition is decided several times.
type scratch struct {
	facts   gathered
	decider election.Decider
}

// gather returns all that election.Decide needs to know of a partition. stored is its comparison so far, nil if there is none. copies are
// its unfinished copies. The result uses the memory of the last one. It must not change the stored comparison, because forecasts call it,
// too. The deadlines come last, because they depend on the replicas.
func (lc *LogComparisons) gather(id partition.ID, p *cluster.Partition, in partition.Input, stored *comparison, copies isr.Set) gathered {
	c, starts := lc.continued(id, p, in, stored, copies)
	facts := election.Partition{ISR: in.Current.ISR, Damaged: p.State.DamagedReplicas(), LostRecords: p.State.LostRecords,
		Restored: c.origin != storedStates, Committed: c.committed, Sampled: c.ofLeader, ReplacesForgotten: lc.ReplacesForgotten(id, p),
		MayBeRestored: lc.isrIsOutdated(id, p), Requested: in.AllowUnclean, Now: lc.env.Now, Replicas: lc.facts.Replicas[:0],
		Ends: election.Deadlines{ShortWait: kernel.Never, LongWait: lc.longWaitEnd(&c), CleanOnly: kernel.Never}}
	facts.HasLeader = p.State.Leader != isr.NoLeader
	for _, b := range in.Gaps.CompleteFirst(in.Replicas) {
		if lc.env.Image.Broker(b) != nil || facts.MayBeRestored || !lc.env.BrokerHistory.NeverHosted(p, b) {
			facts.Replicas = append(facts.Replicas, lc.replica(id, p, &c, b))
		}
	}
	facts.KafkasLeader = lc.unmeasuredLeader(id, p, in, facts.Replicas)
	strategy, _, hasSettings := lc.env.TopicConfigs.KeptStrategy(id.Topic)
	if facts.SettingsUnread = !hasSettings; hasSettings {
		ordinary := isr.Set(in.Replicas).Filter(func(b int32) bool { return !c.copies.Has(b) })
		facts.MinISR = min(lc.env.TopicConfigs.ProvenCopies(id.Topic, p), len(ordinary))
		facts.Ends.ShortWait = lc.shortWaitEnd(id, p, in, &c, &facts)
		facts.Ends.CleanOnly = lc.cleanOnlyEnd(id, p, &c, strategy, &facts)
	}
	if lc.env.UnknownLogs.HasWaited(p) {
		facts.Ends.ShortWait, facts.Ends.LongWait = lc.env.Now, lc.env.Now
	}
	return gathered{facts, c, starts}
}

// continued returns a copy of a partition's comparison as of now, and when each broker would begin its wait. A paused comparison begins a
// new wait, to which the earlier ones of the outage are added. The start of a running wait only moves to an earlier time, so that no
// returning broker prolongs it.
func (lc *LogComparisons) continued(id partition.ID, p *cluster.Partition, in partition.Input, stored *comparison,
	copies isr.Set) (comparison, []brokerStart) {
	c := newComparison(p)
	if stored != nil {
		c = *stored
	}
	if c.paused {
		c.paused, c.since, c.start = false, lc.env.Now, notStarted
	}
	if c.copies, c.decideAt = copies, kernel.Never; in.AllowUnclean || lc.ReplacesForgotten(id, p) {
		c.copies = nil // an operator has asked for this election
	}
	starts := lc.waitStarts(id, p, &c)
	for _, own := range starts {
		c.start = waitStart{min(c.start.acknowledged, own.acknowledged), min(c.start.measured, own.measured)}
	}
	c.firstStart = min(c.firstStart, c.start.at())
	c.waited = lc.waitedBefore(id, p, &c, c.start.at())
	if c.waitedLong = c.waited; c.start.ofLongWait() < c.start.at() {
		c.waitedLong = lc.waitedBefore(id, p, &c, c.start.ofLongWait())
	}
	logs := election.Logs{All: make([]election.ReplicaLog, 0, 4)} // a constant size stays on the stack
	for _, b := range in.Replicas {
		if l := lc.knownLog(p, &c, b); l != nil {
			logs.All = append(logs.All, election.ReplicaLog{ID: b, Log: *l.Log, InSync: p.State.WasInSync(b)})
		}
	}
	if logs.Restored = c.origin != storedStates; logs.NeedsHistories() {
		c.historiesSince = min(c.historiesSince, lc.env.Now)
	}
	return c, starts
}

// replica returns what is known of one replica. It is offline, measured, still being measured, or unmeasurable after a failure or its time
// limit. Only an answer of the broker's present registration counts as measured, because a restart can lose records.
func (lc *LogComparisons) replica(id partition.ID, p *cluster.Partition, c *comparison, b int32) election.Replica {
	r := election.Replica{KeptRunning: lc.keptRunning(p, c, b), Leads: lc.leads(p, c, b), MayHaveMore: lc.MayHaveMore(id, p, b),
		ReplicaLog: election.ReplicaLog{ID: b, InSync: p.State.WasInSync(b), Joining: slices.Contains(p.Assignment.Adding, b),
			Copy: copyOf(p, c.copies, b)}}
	switch found := lc.lastAnswer(p, c, b); {
	case !lc.isOnline(p, b) || lc.brokers[b] == nil:
		lc.describeOffline(id, p, c, &r)
	case found != nil && found.Log != nil && !lc.awaitsHistory(id, p, c, found):
		r.Status, r.Log, r.History = election.Measured, *found.Log, found.History
		r.High, r.StaleBelow, r.SampledEnd, r.Trust = found.High, found.StaleBelow, found.SampledEnd, found.Trust
		r.Damaged = p.State.DamagedReplicas().Has(b) || p.State.LostRecords && r.InSync && !lc.env.Image.Restarted(p, b)
		r.ActsAsLeader, r.InNewestEpoch = found.leadsIn != epoch.UnknownLeader, found.Log.Last.Min == int32(c.newest)
		r.Blank = !lc.env.BrokerHistory.ProgressOf(b).HasRecords
	default:
		if r.Status, r.Until = election.Unmeasurable, lc.measuredBy(id, p, c, b); found != nil && found.Log == nil && !found.askAgain {
			r.GrownTo, r.ActsAsLeader = found.grownTo, found.leadsIn != epoch.UnknownLeader
		} else if lc.env.Now < r.Until {
			r.Status = election.BeingMeasured
		}
		// A broker that is still starting is as good as offline. After a loss, a known log is no better than one that cannot be measured.
		r.LikeOffline = lc.isStarting(p, c, b) || c.start.measured != kernel.Never && lc.env.Now < lc.longWaitUntil(id, c) ||
			lc.ReplacesForgotten(id, p)
	}
	return r
}

// describeOffline fills in what decides whether an election waits for an offline replica: whether an operator has given it up or its
// directory has failed, which high watermark limits its committed records, and which log it had when it was last measured. A limit can end
// the wait, so it needs proof, which an ISR from a backup is not.
func (lc *LogComparisons) describeOffline(id partition.ID, p *cluster.Partition, c *comparison, r *election.Replica) {
	switch r.Forgotten = lc.env.ForgottenBrokers.Covers(id, p, r.ID); {
	case lc.env.ForgottenBrokers.AcceptsLoss(id, p, r.ID), r.Forgotten && lc.ReplacesForgotten(id, p):
		r.Status = election.WrittenOff
	case slices.Contains(p.FailedDirBrokers(), r.ID):
		r.Status = election.Failed
	}
	r.Joining = r.Joining && (!r.MayHaveMore || slices.Contains(p.UnfinishedCopies(), r.ID))
	if !r.InSync && lc.leftBefore(p, r.ID, c.sampledAt) && !lc.isrIsOutdated(id, p) {
		r.Limit = c.sampled
	}
	if i := slices.IndexFunc(c.logs, func(l comparedLog) bool { return l.ID == r.ID }); i >= 0 {
		r.Had, r.MayHaveGrown = c.logs[i].Log, c.logs[i].mayFetch
	}
}

// knownLog returns the log of an online replica, nil unless it was measured under the broker's current registration.
func (lc *LogComparisons) knownLog(p *cluster.Partition, c *comparison, b int32) *comparedLog {
	if found := lc.lastAnswer(p, c, b); found != nil && found.Log != nil {
		return found
	}
	return nil
}

// lastAnswer returns the last measurement of an online replica under its broker's current registration, even a failed one, or nil.
func (lc *LogComparisons) lastAnswer(p *cluster.Partition, c *comparison, b int32) *comparedLog {
	if l := lc.brokers[b]; l != nil && c != nil && lc.isOnline(p, b) {
		return c.logs.of(b, l.epoch)
	}
	return nil
}

// awaitsHistory reports whether a known log is measured once more with its history. If that fails until its time is over, the log is ranked
// by its last record.
func (lc *LogComparisons) awaitsHistory(id partition.ID, p *cluster.Partition, c *comparison, l *comparedLog) bool {
	return c.needsHistoryOf(p, l.ID) && l.lacksHistory() && lc.env.Now < lc.measuredBy(id, p, c, l.ID)
}

// unmeasuredLeader returns the replica that Kafka's controller would elect among the online in-sync replicas whose logs are unknown, or -1.
// If those are forgotten and no log is known, it is the first online replica, as in an unclean election of Kafka.
func (lc *LogComparisons) unmeasuredLeader(id partition.ID, p *cluster.Partition, in partition.Input, all []election.Replica) int32 {
	if p.State.LostRecords || hasStatus(all, election.BeingMeasured) || !hasStatus(all, election.Unmeasurable) {
		return isr.NoLeader
	}
	if lc.ReplacesForgotten(id, p) && !hasStatus(all, election.Measured) {
		in.Current.ISR = in.Replicas
	}
	return lc.kafkasLeader(id, p, in, func(b int32) bool {
		return slices.ContainsFunc(all, func(r election.Replica) bool { return r.ID == b && r.Status == election.Unmeasurable })
	})
}

func hasStatus(all []election.Replica, s election.Status) bool {
	return slices.ContainsFunc(all, func(r election.Replica) bool { return r.Status == s })
}

// kafkasLeader returns the replica that Kafka's controller would elect among some of the online in-sync replicas, or -1. That is the last
// leader if possible: Kafka's controller keeps a leader that is registered, and leaves only the last leader in the ISR if all fail.
func (lc *LogComparisons) kafkasLeader(id partition.ID, p *cluster.Partition, in partition.Input, among func(int32) bool) int32 {
	in.AllowUnclean = false
	in.Current.ISR = in.Current.ISR.Filter(func(b int32) bool { return among(b) && lc.isOnline(p, b) })
	last, hasLast := lc.env.Leaderless.LastLeader(id)
	if hasLast && in.Current.ISR.Has(last.Leader) && slices.Contains(in.Replicas, last.Leader) {
		return last.Leader
	}
	next, _ := partition.Elect(in)
	return next.Leader
}

// copyOf says whether a replica is among the unfinished copies, and what is known of its past.
func copyOf(p *cluster.Partition, copies isr.Set, b int32) election.Copy {
	switch {
	case !copies.Has(b):
		return election.NoCopy
	case slices.Contains(p.NeverInSync(), b):
		return election.NeverInSync
	}
	return election.NotSeenInSync
}

// MayHaveMore reports whether a replica without a measured log may have acknowledged records that the online replicas have lost. An
// election waits for such a replica. In-sync replicas are among them, and replicas that may have been in sync just before the leader
// failed: the leader may have lost records that it had committed with them. A controlled shutdown makes no difference, because a UPS
// requests one when the power is about to fail.
//
// A replica that a reassignment is adding may have been in sync while another one was still being copied, unless it is known that it never
// was. A failed log directory stays offline until an operator restarts the broker.
// If all in-sync replicas are forgotten, or the ISR is from a backup, any other one may have the most records.
func (lc *LogComparisons) MayHaveMore(id partition.ID, p *cluster.Partition, b int32) bool {
	switch {
	case slices.Contains(p.FailedDirBrokers(), b):
		return false
	case p.State.WasInSync(b), lc.ReplacesForgotten(id, p), lc.isrIsOutdated(id, p):
		return true
	case slices.Contains(p.NeverInSync(), b):
		return false
	}
	if lc.env.Leaderless.inDoubt(id) && p.State.Committed == nil &&
		(p.State.Damaged != nil || p.State.LostRecords || p.State.ISR.Any(lc.env.BrokerHistory.MayHaveBeenMeasured)) {
		return true // the previous active Baton may have seen that the in-sync replicas lack even older records
	}
	failedAt, latest := lc.env.Leaderless.leaderFailedAt(id), lc.env.Now
	if written, inherited := lc.env.Leaderless.offlineAtClaim(id); inherited {
		latest = written
	}
	return lc.env.BrokerHistory.CaughtUpUntil(p, b, failedAt, latest) >= failedAt-kernel.SameCause
}

// leftBefore reports whether a broker was offline and had left the ISR at a time, and neither has changed since. Then the leader has
// committed nothing with it after that time.
func (lc *LogComparisons) leftBefore(p *cluster.Partition, b int32, at api.Millis) bool {
	offlineAt := lc.env.ClaimedAt
	if offline, seen := lc.env.OfflineBrokers[b]; seen {
		offlineAt = offline.At
	}
	return lc.env.Image.Broker(b) == nil && p.State.Recovery != isr.Recovering && at > offlineAt && at > api.Millis(p.ISRSince+1)*1000
}
