package planner

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/base/phrase"
	"baton/internal/model/waits"
	"baton/isr"
	"baton/partition"
	"baton/planner/internal/kernel"
	"baton/recovery"
)

// This file chooses the leader of a partition for which brokers know a newer leader epoch than ZooKeeper (newer_epochs.go).

// unanswered returns the replicas whose logs are unknown, and that may have led since the backup. Beside a leader, it is enough to
// know the leader epoch of a log that grows.
func (ne *newerEpochs) unanswered(p *cluster.Partition, earlier, logs []MeasuredLog) isr.Set {
	isLed := anyLeads(earlier) || anyLeads(logs)
	return isr.Set(p.VisibleAssignment().Replicas).Filter(func(b int32) bool {
		return !slices.ContainsFunc(logs, func(l MeasuredLog) bool { return l.Broker == b && (l.Log != nil || l.GrownTo > 0 && isLed) }) &&
			!slices.Contains(p.FailedDirBrokers(), b) && !ne.ctx.Image.Forgotten(b)
	})
}

func anyLeads(logs []MeasuredLog) bool {
	return slices.ContainsFunc(logs, func(l MeasuredLog) bool { return l.Leads })
}

// toAwait returns those of them that an election waits for. inUse: one of them still leads or receives records in the newest epoch, so it
// has more than the others. Beside a leader, a silent replica is only awaited if it is in sync: if that leader is the wrong one, the
// records that it accepts meanwhile are lost.
func toAwait(unanswered, inSync isr.Set, newest epoch.Leader, earlier, logs []MeasuredLog) (awaited isr.Set, inUse bool) {
	all := slices.DeleteFunc(slices.Concat(earlier, logs), func(l MeasuredLog) bool { return l.Sent != newest })
	hasUnmeasuredWriter := slices.ContainsFunc(all, func(grown MeasuredLog) bool {
		return grown.GrownTo > 0 && !slices.ContainsFunc(logs, func(l MeasuredLog) bool {
			return l.Leads && l.Sent == newest && (l.GrownTo > 0 || l.Log != nil && l.Log.End >= grown.GrownTo && !hasNotWritten(&l))
		})
	})
	if hasUnmeasuredWriter { // any of them may be that leader
		return unanswered, true
	}
	var active isr.Set
	for _, l := range all {
		if unanswered.Has(l.Broker) && l.Leads {
			active, inUse = append(active, l.Broker), inUse || l.GrownTo > 0 || l.Log != nil
		}
	}
	return unanswered.Filter(func(b int32) bool { return !anyLeads(earlier) || inSync.Has(b) || active.Has(b) }), inUse
}

// awaits reports whether the election still waits for these replicas.
func (ne *newerEpochs) awaits(id partition.ID, unanswered isr.Set, inUse bool, earlier []MeasuredLog) bool {
	if len(unanswered) == 0 {
		return false
	}
	now, wait := ne.ctx.Now, min(waits.UnmeasuredLogMS, ne.ctx.Settings.LogComparisonWait)
	if ne.firstWait == kernel.Never {
		ne.firstWait = now
		ne.ctx.Note(Note{Kind: NoteAlarm, Broker: -1, Text: fmt.Sprintf("brokers know newer leader epochs than ZooKeeper: "+
			"elections wait for replicas that may have led since the backup, first: %v on %s", id, phrase.Brokers(unanswered))})
	}
	since, begun := ne.waitsSince[id]
	// The partition's own time begins when the replica is no longer in use, and the restore no longer waits for its broker.
	isHeld := inUse || !anyLeads(earlier) && unanswered.Any(ne.m.restore.Awaits)
	if !begun || isHeld {
		since, ne.waitsSince[id] = now, now
	}
	return isHeld || unanswered.Any(func(b int32) bool {
		if ne.ctx.Image.Broker(b) == nil { // partitions are measured in batches, and it must not delay each batch anew
			return now < min(since, max(ne.firstWait, ne.ctx.OfflineBrokers[b].At))+wait
		}
		return now < min(max(since, ne.ctx.RegisteredAt[b]), since+wait)+wait // a broker that has just returned needs time to start
	})
}

// lossOf returns what the first state above the brokers' epochs risks, nil if all replicas were compared or this is another state.
func (ne *newerEpochs) lossOf(c *kernel.Change) *ElectionLoss {
	uncompared := ne.passedOver[c.ID]
	if len(uncompared) == 0 {
		return nil
	}
	out := &ElectionLoss{ID: c.ID}
	out.Created, out.LeaderEpoch, out.Uncompared = ne.ctx.Image.Topic(c.ID.Topic).Created, int32(c.From.LeaderEpoch), uncompared
	return out
}

// longestLog returns the replica with the most records. There is none if an in-sync replica was not measured, because it may have more.
// That does not hold for a log that grows in the outdated epoch of ZooKeeper's state: it would never stand still, and has diverged.
// earlier is the first measurement. trusted: the leader of the state was not elected from an outdated ISR.
func longestLog(s partition.State, trusted bool, earlier, logs []MeasuredLog) int32 {
	var newest epoch.Leader // it is below that of ZooKeeper if all replicas have ignored that state for its version
	for _, l := range earlier {
		newest = max(newest, l.Sent)
	}
	if slices.ContainsFunc(logs, func(l MeasuredLog) bool { return l.Sent > newest && (l.Leads || l.GrownTo > 0) }) {
		return isr.NoLeader // the first measurement has missed a later leader, which would ignore the new state and keep accepting writes
	}
	inSync := s.ISR.Filter(func(b int32) bool {
		return !slices.ContainsFunc(logs, func(l MeasuredLog) bool {
			return l.Broker == b && l.GrownTo > 0 && l.WasSent && l.Sent == s.LeaderEpoch && l.Sent < newest
		})
	})
	lacksOne := func() bool {
		return inSync.Any(func(b int32) bool {
			return !slices.ContainsFunc(logs, func(l MeasuredLog) bool { return l.Broker == b })
		})
	}
	// The leader of the newest epoch has all committed records, unless a replica knows of a later leader.
	later := slices.ContainsFunc(logs, func(l MeasuredLog) bool { return l.Sent > newest || l.Newer > 0 })
	logs = slices.DeleteFunc(slices.Clone(logs), func(l MeasuredLog) bool { return l.Log == nil && l.GrownTo == 0 })
	// An idle one can acknowledge a record at any moment, so it stays, too. But it may have been elected from the outdated ISR.
	stays := func(l MeasuredLog) bool {
		isTrusted := trusted || newest > s.LeaderEpoch || newest == s.LeaderEpoch && l.Broker != s.Leader
		hasRival := !later && slices.ContainsFunc(logs, func(o MeasuredLog) bool { return o.Broker != l.Broker && o.Leads }) ||
			slices.ContainsFunc(earlier, func(o MeasuredLog) bool { return o.Broker != l.Broker && (o.Leads || followsAnother(&o, &l)) })
		return l.Leads && l.Sent == newest && (l.GrownTo > 0 || isTrusted && !hasRival)
	}
	isOvertaken := slices.ContainsFunc(logs, func(l MeasuredLog) bool { return lastEpochOf(&l) > newest })
	if at := slices.IndexFunc(logs, stays); at >= 0 && !isOvertaken {
		// Within one measurement, a follower may only be ahead because it has answered later. The next one shows whether that is so.
		isDoubtful := slices.ContainsFunc(logs, func(o MeasuredLog) bool {
			wasMeasured := slices.ContainsFunc(earlier, func(e MeasuredLog) bool { return e.Broker == o.Broker && e.Log != nil })
			return followsAnother(&o, &logs[at]) && (!wasMeasured || hasNotWritten(&logs[at]))
		})
		if later || lacksOne() || isDoubtful {
			return isr.NoLeader
		}
		return logs[at].Broker
	}
	if !later && !lacksOne() && hasOutrunAll(s, earlier, logs) {
		return s.Leader
	}
	logs = slices.DeleteFunc(logs, func(l MeasuredLog) bool { return l.Log == nil })
	if lacksOne() {
		return isr.NoLeader
	}
	// The leader comes first among equal logs, because it may acknowledge more records until the new state reaches it. If it has not
	// answered, the high watermark hints at it: a leader knows that before its followers.
	rank := func(l MeasuredLog) int64 {
		if l.Broker == leaderIn(newest, earlier) {
			return math.MaxInt64
		}
		return l.High
	}
	slices.SortStableFunc(logs, func(a, b MeasuredLog) int { return cmp.Compare(rank(b), rank(a)) })
	return recovery.Choose(candidates(logs), recovery.Selection{By: recovery.Longest}).Leader
}

// hasOutrunAll reports whether the leader of a state is the only leader, and has committed more records than the logs of newer epochs have.
// A leader that has restarted writes in the outdated epoch, so a follower that has fallen behind would otherwise win by its newer one.
func hasOutrunAll(s partition.State, earlier, logs []MeasuredLog) bool {
	at := slices.IndexFunc(logs, func(l MeasuredLog) bool { return l.Broker == s.Leader })
	if at < 0 || leaderIn(s.LeaderEpoch, earlier) != s.Leader {
		return false
	}
	// A leader that is alone in the ISR also commits old records that were never acknowledged, so it has to have written.
	leader := &logs[at]
	if leader.High <= 0 || leader.Log != nil && hasNotWritten(leader) {
		return false
	}
	return !slices.ContainsFunc(slices.Concat(earlier, logs), func(l MeasuredLog) bool {
		isNewer := l.Sent > s.LeaderEpoch || lastEpochOf(&l) > s.LeaderEpoch
		// While the leader's log grows, its own followers are ahead of its high watermark.
		isLonger := l.Log != nil && l.Log.End >= leader.High && (isNewer || leader.Log != nil)
		return l.Broker != s.Leader && (l.Leads || isLonger || isNewer && l.GrownTo > 0)
	})
}

// followsAnother reports whether a log has records of a leader's epoch that this leader, which was measured later, has never written.
func followsAnother(l, leader *MeasuredLog) bool {
	return l.Log != nil && leader.Log != nil && lastEpochOf(l) == leader.Sent && (hasNotWritten(leader) || l.Log.End > leader.Log.End)
}

// hasNotWritten reports whether a leader's measured log has no record of its own epoch.
func hasNotWritten(leader *MeasuredLog) bool { return epoch.Leader(leader.Log.Last.Max) < leader.Sent }

// lastEpochOf returns the lowest leader epoch that the last record of a log can have. A replica that has restarted knows no other one.
func lastEpochOf(l *MeasuredLog) epoch.Leader {
	if l.Log == nil {
		return 0
	}
	return epoch.Leader(l.Log.Last.Min)
}

// leaderIn returns the replica that has said that it leads in an epoch, or isr.NoLeader.
func leaderIn(e epoch.Leader, logs []MeasuredLog) int32 {
	if at := slices.IndexFunc(logs, func(l MeasuredLog) bool { return l.Leads && l.Sent == e }); at >= 0 {
		return logs[at].Broker
	}
	return isr.NoLeader
}

// candidates returns logs for the ranking. None counts as in sync, because the ISR is from a backup.
func candidates(logs []MeasuredLog) (live []recovery.Candidate) {
	for _, l := range logs {
		live = append(live, kernel.CandidateOf(&l, 0))
	}
	return live
}
