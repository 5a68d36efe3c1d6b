package planner

import (
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/recovery"
)

// An in-sync replica whose broker has restarted may have lost records. If that is so for all in-sync replicas of a partition, the logs of its
// replicas are compared before one of them becomes the leader (recovery.RestartedPartition chooses it):
//
//  1. The brokers are asked whether their process has really ended (process.go). A broker that only lost its ZooKeeper session still has its
//     logs open. It stays the leader, or becomes the leader at once.
//  2. The partition's state loses its leader. The brokers are sent this state, and open the log without truncating it.
//  3. The logs are measured, with one request for many logs of a broker. The results are kept until there is a leader, because the logs cannot
//     change before.
//  4. The replica with the best log becomes the leader, unless an offline replica may have more records. That replica has
//     log.comparison.wait.ms to return, and less if there is no sign of a loss (lost_records.go).
//
// One case is not recognised: a broker loses the end of its log and registers again during the milliseconds of a state write that names it as
// in-sync, and another controller takes over before this one has reacted.
//
// If all in-sync replicas have lost records, ZooKeeper says so (partition.State.LostRecords), so that no other controller elects one of them
// either.

// logComparisons is the partitions whose logs are compared before an election.
type logComparisons struct {
	base
	count            int                     // of the partitions whose work has a comparison
	brokers          map[int32]*brokerLogs   // of the brokers that the outbox has
	restartedOffline map[int32]cluster.Slots // brokerLogs.restarted for the next registration of offline brokers
	// checking are the partitions for which brokers are asked whether their process has ended. Brokers are sent nothing about these partitions
	// meanwhile.
	checking       cluster.Slots
	nextComparison Millis // the earliest decideAt of comparisons
	// sameController: this process was the active controller before this claim, and no other controller has been since. knownRegistrations has
	// the brokers' registrations of that time.
	sameController     bool
	knownRegistrations map[int32]epoch.Broker
	awaiting           awaiting
	// lossesUntil is until when elections wait for offline replicas because a log lacks committed records; see lost_records.go.
	lossesUntil Millis
	// accepted has the leader epoch of a partition's last unclean election. Records that were committed before it may be lost, so a replica may
	// lead without them.
	accepted map[partition.ID]epoch.Leader
	// disabled: the machine answers a question (Resume) and talks to no broker, so it compares no logs. It decides offline partitions that wait
	// for a comparison without one.
	disabled bool
}

func (lc *logComparisons) reset(m *Machine) {
	*lc = logComparisons{base: base{m}, nextComparison: never, accepted: map[partition.ID]epoch.Leader{},
		brokers: map[int32]*brokerLogs{}, restartedOffline: map[int32]cluster.Slots{}}
}

// comparison is the comparison of one partition's logs.
type comparison struct {
	since      Millis // when the first in-sync replica was online again
	paused     bool   // no in-sync replica is online any more
	waitUntil  Millis // when the wait for replicas that may have more records ends; 0: there is no wait
	waitsFor   []int32
	trustedAt  Millis // when a known log may lead without the offline replicas, because none shows a loss; 0: not before waitUntil
	decideAt   Millis // when the partition is decided again
	measuredAt Millis // when a log was measured last
	logs       comparedLogs
	committed  *recovery.HighWatermark
	// sampled is the leader's last high watermark, and sampledAt a time before it was read.
	sampled   *recovery.HighWatermark
	sampledAt Millis
	reason    string // the reason of the last decision
	// newest is the leader epoch of a replica's last record, if it is above the one in ZooKeeper. The next leader's has to be higher.
	newest epoch.Leader
}

const (
	// maxCompared is how many logs a broker is asked for at once, and comparisonTimeout is its time to answer.
	maxCompared              = 10_000
	comparisonTimeout Millis = 15_000
	// remeasurePause is the pause before a replica that did not answer is asked again.
	remeasurePause Millis = 2_000
	// openTimeout is how long an online broker may take to open its logs. After that the other logs are compared without it.
	openTimeout Millis = 60_000
	// sameCause is how long before its leader a replica may have gone offline from the same cause, such as a power loss.
	sameCause Millis = recovery.SameCauseMS
)

// comparesLogs reports whether the pending election would choose a replica that may have lost records in a restart.
func (lc *logComparisons) comparesLogs(p *cluster.Partition, in partition.Input, next isr.LeaderAndISR, why partition.Strategy) bool {
	if p.State.LostRecords {
		return true
	}
	if lc.disabled || len(in.Replicas) < 2 || lc.m.settings.LogComparisonWait == 0 || why == partition.Keep || next.Leader == isr.NoLeader {
		return false
	}
	if why != partition.OfflineElection { // the leader stays, or the new one has not restarted; a leader that shuts down may stay although it has restarted
		return next.Leader == p.State.Leader && lc.m.image.ShuttingDown(next.Leader) && lc.m.image.Restarted(p, next.Leader)
	}
	return ElectsByLogs(len(in.Replicas), p.State.Leader, next.Leader, why, lc.m.image.Restarted(p, next.Leader))
}

// ElectsByLogs reports whether the replicas' logs decide an election that would otherwise replace one leader by the next: the partition was offline, or
// the next leader has restarted since the ISR was written.
func ElectsByLogs(replicas int, leader, next int32, why partition.Strategy, restarted bool) bool {
	return why == partition.OfflineElection && replicas > 1 && next != isr.NoLeader && (leader == isr.NoLeader || restarted)
}

// electByLogs decides who leads a partition whose in-sync replicas have all been offline.
func (lc *logComparisons) electByLogs(id partition.ID, p *cluster.Partition, in partition.Input) outcome {
	if in.Chosen != nil { // an operator has seen the logs, and accepts the loss
		if slices.Contains(in.Replicas, *in.Chosen) && lc.m.image.EligibleForISR(p, *in.Chosen) {
			return lc.leadByLogs(in, *in.Chosen, partition.Unclean)
		}
		return outcome{}
	}
	if lc.disabled {
		return lc.acceptLoss(p, in)
	}
	if before := lc.m.leaderless.offlineAtClaim(id); !p.State.LostRecords && !before { // if it was offline at the claim, its replicas may have restarted before
		b, known := lc.runningReplica(p, in)
		if !known {
			lc.checking.Add(p.Slot())
			return outcome{}
		}
		lc.checking.Remove(p.Slot())
		if b != isr.NoLeader {
			lc.forgetComparison(id)
			return lc.leadByLogs(in, b, partition.OfflineElection)
		}
		if p.State.Leader != isr.NoLeader {
			next := in.Current
			next.Leader, next.LeaderEpoch = isr.NoLeader, next.LeaderEpoch+1
			return outcome{next: next, why: partition.Leaderless, settled: true}
		}
	}
	c := lc.m.work.of(id).comparison
	if c == nil {
		c = &comparison{since: lc.m.now, decideAt: never, logs: make([]comparedLog, 0, len(in.Replicas))}
		lc.m.work.add(id).comparison = c
		lc.count++
	}
	if c.paused {
		c.paused, c.since = false, lc.m.now
	}
	in.Current.LeaderEpoch = max(in.Current.LeaderEpoch, c.newest)
	out := lc.decideByLogs(id, p, in, c)
	out.above = c.newest
	return out
}

// pauseComparison keeps the measured logs while the partition is offline, because a replica that goes offline may be the one with the most
// records.
func (lc *logComparisons) pauseComparison(id partition.ID, p *cluster.Partition) {
	if p.State.Leader != isr.NoLeader {
		lc.forgetComparison(id)
	} else if c := lc.m.work.of(id).comparison; c != nil {
		c.paused, c.waitUntil, c.decideAt = true, 0, never
		lc.checking.Remove(p.Slot())
	}
}

// acceptLoss elects the first online replica if an unclean election was requested. Replicas outside the ISR come first, because the in-sync ones
// have lost records.
func (lc *logComparisons) acceptLoss(p *cluster.Partition, in partition.Input) outcome {
	for _, inSync := range []bool{false, true} {
		for _, b := range in.Replicas {
			if in.AllowUnclean && in.Current.ISR.Has(b) == inSync && lc.m.image.EligibleForISR(p, b) {
				return lc.leadByLogs(in, b, partition.Unclean)
			}
		}
	}
	return outcome{}
}

// leadByLogs makes a replica the leader and the only member of the ISR.
func (lc *logComparisons) leadByLogs(in partition.Input, b int32, why partition.Strategy) outcome {
	next := in.Current
	next.Leader, next.LeaderEpoch, next.Recovery = b, next.LeaderEpoch+1, isr.Recovered
	if in.MarkRecovering && !in.Current.ISR.Has(b) {
		next.Recovery = isr.Recovering
	}
	next.ISR = isr.Set{b}
	return outcome{next: next, why: why, settled: true}
}

// decideByLogs decides by the logs that are known, and requests the measurement of the others.
func (lc *logComparisons) decideByLogs(id partition.ID, p *cluster.Partition, in partition.Input, c *comparison) outcome {
	c.decideAt = never
	if b := lc.stillInSync(p, c); b != isr.NoLeader {
		c.reason = "its process has not ended"
		return lc.leadByLogs(in, b, partition.OfflineElection)
	}
	r := recovery.RestartedPartition{Committed: c.committed, TimeUp: lc.m.now >= c.since+lc.m.settings.LogComparisonWait}
	if p.State.Recovery == isr.Recovering {
		r.Committed = nil // the last election was unclean: the loss of records committed before it was accepted
	}
	r.Holders = make([]recovery.Replica, 0, len(in.Replicas))
	for _, b := range in.Replicas {
		if lc.m.image.Broker(b) != nil || !lc.m.brokerHistory.neverHosted(p, b) {
			r.Holders = append(r.Holders, lc.replica(id, p, c, b))
		}
	}
	d := r.Decide()
	says := ""
	if d.Leader == isr.NoLeader && !pending(r.Holders) {
		// The topic's configuration decides whether the partition waits or stays offline.
		strategy, from, known := lc.m.topicConfigs.strategyOf(id.Topic)
		if !known {
			return outcome{}
		}
		accepted := strategy != recovery.None || in.AllowUnclean
		if strategy.Measures() && !r.TimeUp && !in.AllowUnclean && lc.hasUnanswered(p, r.Holders) {
			accepted = false // that replica may have the most records
		}
		if until := lc.m.leaderless.waitUntil(id, strategy); accepted && lc.m.now < until && !in.AllowUnclean {
			accepted = false
			lc.compareAgain(c, until)
		}
		r.MinISR = lc.m.topicConfigs.provenCopies(id.Topic, p)
		r.NothingLost = lc.nothingLost(c, r)
		if accepted {
			says = ruleText(true, from)
		}
		r.Accepted = accepted
		d = r.Decide()
	}
	if d.Leader != isr.NoLeader {
		c.reason = d.Why
		out := lc.leadByLogs(in, d.Leader, partition.OfflineElection)
		switch {
		case in.Current.ISR.Has(d.Leader):
		case r.Accepted:
			out.why, out.uncleanRule = partition.Unclean, says
		default:
			out.why = partition.LogsCompared
		}
		return out
	}
	lc.noLeaderYet(id, p, c, d, pending(r.Holders), r.TimeUp)
	return lc.removeDamaged(p, in, d)
}

// stillInSync returns the in-sync replica with the longest log if the processes of all in-sync replicas have run since the partition had a leader: a
// process that has restarted since then was sent none. Brokers ignore that a partition has no leader. So its last leader goes on to acknowledge records
// with the ISR that it knows, and what was measured is outdated at once: a replica outside of the ISR must not lead, however long its log is. It returns
// -1 if an in-sync replica was not measured, or has restarted.
func (lc *logComparisons) stillInSync(p *cluster.Partition, c *comparison) int32 {
	best, end := isr.NoLeader, int64(-1)
	if p.State.LostRecords {
		return best
	}
	for _, b := range p.State.ISR {
		l := lc.brokers[b]
		if l == nil || !lc.m.image.EligibleForISR(p, b) {
			return isr.NoLeader
		}
		found := c.logs.of(b, l.epoch)
		if found == nil || !found.runs {
			return isr.NoLeader
		}
		if found.Log.End > end {
			best, end = b, found.Log.End
		}
	}
	return best
}

// hasUnanswered reports whether the log of an online replica is unknown.
func (lc *logComparisons) hasUnanswered(p *cluster.Partition, all []recovery.Replica) bool {
	return slices.ContainsFunc(all, func(h recovery.Replica) bool { return h.Log == nil && lc.m.image.EligibleForISR(p, h.ID) })
}

func pending(all []recovery.Replica) bool {
	return slices.ContainsFunc(all, func(h recovery.Replica) bool { return h.Pending })
}

// removeDamaged removes in-sync replicas that have lost records from the ISR. If all of them have, it marks the state instead, because the next
// controller may be another one, and would elect one of them.
func (lc *logComparisons) removeDamaged(p *cluster.Partition, in partition.Input, d recovery.Decision) outcome {
	if p.State.LostRecords || len(d.Damaged) == 0 {
		return outcome{}
	}
	out := outcome{next: in.Current, why: partition.Leaderless, settled: true}
	out.next.LeaderEpoch++
	out.next.ISR = in.Current.ISR.Filter(func(b int32) bool { return !slices.Contains(d.Damaged, b) })
	if len(out.next.ISR) == 0 {
		out.next.ISR, out.lost = in.Current.ISR, true
	}
	return out
}

// replica returns what is known of one replica's log, and requests its measurement if necessary.
func (lc *logComparisons) replica(id partition.ID, p *cluster.Partition, c *comparison, b int32) recovery.Replica {
	h := recovery.Replica{ID: b, InSync: p.State.ISR.Has(b), Joining: slices.Contains(p.Assignment.Adding, b), Failed: slices.Contains(p.FailedDirBrokers(), b)}
	mayHaveMore := lc.mayHaveMore(id, p, b)
	l := lc.brokers[b]
	if !lc.m.image.EligibleForISR(p, b) || l == nil {
		h.Awaited = mayHaveMore
		if !h.InSync && lc.leftBefore(p, b, c.sampledAt) {
			h.Limit = c.sampled
		}
		if i := slices.IndexFunc(c.logs, func(l comparedLog) bool { return l.ID == b && l.Log != nil }); i >= 0 {
			h.Had = c.logs[i].Log
		}
		return h
	}
	found := c.logs.of(b, l.epoch)
	patience := max(c.since, lc.m.registeredAt[b]) + openTimeout
	if !mayHaveMore {
		patience = c.since + remeasurePause // its log is of interest only if it is known soon
	}
	switch {
	case found == nil && lc.m.now < patience:
		h.Pending = true
		l.measure(p.Slot())
		lc.compareAgain(c, patience)
	case found == nil:
		h.Awaited = mayHaveMore
		l.measure(p.Slot())
	case found.Log != nil:
		h.Log, h.Blank = found.Log, !l.hasRecords
	default:
		h.Awaited = mayHaveMore
		if lc.m.now >= found.remeasureAt {
			l.measure(p.Slot())
		} else {
			lc.compareAgain(c, found.remeasureAt)
		}
	}
	return h
}

// mayHaveMore reports whether a replica without a measured log may have acknowledged records that the online replicas have lost. An election waits for such a
// replica. In-sync replicas are among them, and replicas that may have been in sync just before the leader failed: the leader may have lost records that it
// had committed with them. A controlled shutdown makes no difference, because a UPS requests one when the power is about to fail.
//
// The target of a reassignment has not had all records yet. A failed log directory stays offline until an operator restarts the broker.
func (lc *logComparisons) mayHaveMore(id partition.ID, p *cluster.Partition, b int32) bool {
	switch {
	case slices.Contains(p.FailedDirBrokers(), b):
		return false
	case p.State.ISR.Has(b):
		return true
	case slices.Contains(p.Assignment.Adding, b):
		return false
	}
	failedAt := lc.m.leaderless.leaderFailedAt(id)
	return lc.m.brokerHistory.caughtUpUntil(p, b, failedAt) >= failedAt-sameCause
}

// leftBefore reports whether a broker was offline and had left the ISR at a time, and neither has changed since. Then the leader has committed
// nothing with it after that time.
func (lc *logComparisons) leftBefore(p *cluster.Partition, b int32, at Millis) bool {
	offlineAt := lc.m.claimedAt
	if offline, seen := lc.m.offlineBrokers[b]; seen {
		offlineAt = offline.At
	}
	return lc.m.image.Broker(b) == nil && p.State.Recovery != isr.Recovering && at > offlineAt && at > Millis(p.ISRSince+1)*1000
}

// compareAgain schedules the next decision on a comparison.
func (lc *logComparisons) compareAgain(c *comparison, at Millis) {
	c.decideAt = min(c.decideAt, at)
	lc.nextComparison = min(lc.nextComparison, at)
}

// tick decides partitions again whose wait is over or whose replicas did not answer.
func (lc *logComparisons) tick() {
	lc.m.scheduler.recheckSlots(&lc.checking) // the brokers' time to answer may be over
	if lc.m.now < lc.nextComparison {
		return
	}
	lc.nextComparison = never
	for id, c := range lc.all {
		if c.decideAt <= lc.m.now {
			c.decideAt = never
			lc.m.scheduler.recheck(id)
		}
		lc.nextComparison = min(lc.nextComparison, c.decideAt)
	}
}

// forgetComparison is called when the partition has a leader or does not exist any more.
func (lc *logComparisons) forgetComparison(id partition.ID) {
	if lc.count == 0 && lc.checking.Len() == 0 {
		return
	}
	if w := lc.m.work.of(id); w.comparison != nil {
		w.comparison = nil
		lc.count--
	}
	if p := lc.m.image.Partition(id); p != nil {
		lc.checking.Remove(p.Slot())
		for _, l := range lc.brokers {
			l.toCompare.Remove(p.Slot())
		}
	}
}

func (lc *logComparisons) forgetPartition(id partition.ID, p *cluster.Partition) {
	delete(lc.accepted, id)
	lc.forgetReplicas(p.Slot())
	lc.forgetComparison(id)
}

// involves reports whether a partition's logs are compared, or brokers are asked whether they have restarted.
func (lc *logComparisons) involves(id partition.ID, p *cluster.Partition) bool {
	return lc.m.work.of(id).comparison != nil || lc.checking.Has(p.Slot())
}

// all iterates over the comparisons.
func (lc *logComparisons) all(yield func(partition.ID, *comparison) bool) {
	for id, w := range lc.m.work.byID {
		if w.comparison != nil && !yield(id, w.comparison) {
			return
		}
	}
}

// compares reports whether a partition's logs are compared.
func (lc *logComparisons) compares(id partition.ID) bool { return lc.m.work.of(id).comparison != nil }

// claimed notes which registrations this process knew when it was the active controller before.
func (lc *logComparisons) claimed(unbroken bool, served map[int32]epoch.Broker) {
	lc.sameController, lc.knownRegistrations = unbroken, served
}

// disable turns log comparisons off; see the field disabled.
func (lc *logComparisons) disable() { lc.disabled = true }

// beingChecked returns the partitions for which brokers are asked whether they have restarted. The caller must not change the result.
func (lc *logComparisons) beingChecked() *cluster.Slots { return &lc.checking }
