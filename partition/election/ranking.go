package election

import (
	"cmp"
	"slices"
)

// Kafka's order of logs is not enough to choose a leader. If broker 1 leads, then broker 2, and then broker 1 again, broker 2 can keep
// records that were never committed, and that have a later epoch than any committed one.
//
// So only a log with the newest record that is vouched for may lead. A record is vouched for if it is in an in-sync log: no committed
// record contradicts such a log, even if it has lost its end. It is also vouched for if it is below a replica's own high watermark or log
// start, because it was committed then. Among the logs that may lead, Kafka's order decides.

// ReplicaLog is the log of an online replica.
type ReplicaLog struct {
	ID int32
	Log
	History History // empty unless it was read; see NeedsHistories
	High    int64   // the replica's own high watermark
	// StaleBelow is a leader epoch: records of earlier ones that contradict this log were never committed. It is 0 if none is known.
	StaleBelow int32
	// SampledEnd is an offset below which a sample of a leader's high watermark vouches for the log. It is 0 if none is known.
	SampledEnd int64
	InSync     bool
	Trust      Trust
	// Joining: a reassignment is adding the replica. Copy says more if it is one of Baton's jobs.
	Joining bool
	Copy    Copy
}

// Copy says whether a replica is an unfinished copy: Baton has added it, and has not seen it in sync. Such a copy causes no election and
// ends no wait, because the partition would not have it without Baton. It can only take the place of the replica that wins without it.
type Copy uint8

const (
	// NoCopy is any other replica.
	NoCopy Copy = iota
	// NeverInSync is a copy that certainly was in no ISR.
	NeverInSync
	// NotSeenInSync is a copy that may have been in an ISR which Baton has not seen.
	NotSeenInSync
)

// Logs are the logs of a partition's online replicas, in preference order.
type Logs struct {
	All []ReplicaLog
	// Restored: the ISR is from a backup of ZooKeeper, so it vouches for nothing.
	Restored bool
}

// NeedsHistories reports whether the ranking depends on where the leader epochs of the logs begin. It does not if all logs end in the
// same epoch, or if an in-sync log ends in the newest one.
func (ls Logs) NeedsHistories() bool {
	oldest, newest, inSync := int32(-1), int32(-1), int32(-1)
	for _, l := range ls.All {
		if l.IsEmpty() || !l.Last.Known() {
			continue
		}
		if newest < 0 || l.Last.Max < oldest {
			oldest = l.Last.Max
		}
		if newest = max(newest, l.Last.Max); ls.vouchesAsInSync(&l) {
			inSync = max(inSync, l.Last.Max)
		}
	}
	return oldest != newest && inSync != newest
}

func (ls Logs) vouchesAsInSync(l *ReplicaLog) bool { return l.InSync && !ls.Restored }

// Best returns the log that should lead, nil if there is none. withoutCopies is the best one that is no unfinished copy.
func (ls Logs) Best() (best, withoutCopies *ReplicaLog) {
	ordinary := ls
	isCopy := func(l ReplicaLog) bool { return l.Copy != NoCopy }
	hasCopies := slices.ContainsFunc(ls.All, isCopy)
	if hasCopies {
		ordinary.All = slices.DeleteFunc(slices.Clone(ls.All), isCopy)
	}
	withoutCopies = ordinary.first(ordinary.mayLead())
	if best = withoutCopies; best == nil || !hasCopies {
		return best, withoutCopies
	}
	for _, l := range ls.mayLead() {
		if isCopy(*l) && ordinary.copyReplaces(l, best) {
			best = l
		}
	}
	return best, withoutCopies
}

// Order returns how the log of one replica compares to that of another one. Both have to be among the logs.
func (ls Logs) Order(a, b int32) Order {
	candidates := ls.mayLead()
	mayLead := func(id int32) bool {
		return slices.ContainsFunc(candidates, func(l *ReplicaLog) bool { return l.ID == id })
	}
	switch {
	case mayLead(a) == mayLead(b):
		return Compare(ls.Of(a).Log, ls.Of(b).Log)
	case mayLead(a):
		return Ahead
	}
	return Behind
}

// Contested reports whether another log that may lead has diverged from that of a replica. Then nothing shows which of them has the
// committed records.
func (ls Logs) Contested(id int32) bool {
	own := ls.Of(id)
	return slices.ContainsFunc(ls.mayLead(), func(l *ReplicaLog) bool { return l.divergesBefore(own, max(l.End, own.End)) })
}

// Of returns the log of a replica, nil if it is not known.
func (ls Logs) Of(id int32) *ReplicaLog {
	if i := slices.IndexFunc(ls.All, func(l ReplicaLog) bool { return l.ID == id }); i >= 0 {
		return &ls.All[i]
	}
	return nil
}

// vouched is the records of a log below an offset, for which an in-sync replica or a high watermark vouches.
type vouched struct {
	log    *ReplicaLog
	end    int64
	inSync bool
}

// mayLead returns the logs that have the newest record that is vouched for, in preference order.
//
// Two vouched records can contradict each other. In-sync logs differ in their uncommitted records if a follower has not truncated its log
// after an election, and a high watermark may be from before an unclean election. Then an in-sync log prevails, and then the log that
// ends in the later epoch: a high watermark on disk lags, so it does not show which log has the newest acknowledged record.
func (ls Logs) mayLead() []*ReplicaLog {
	candidates, all, deleted := make([]*ReplicaLog, 0, len(ls.All)), make([]vouched, 0, len(ls.All)), int64(0)
	for i := range ls.All {
		l := &ls.All[i]
		switch candidates = append(candidates, l); {
		case ls.vouchesAsInSync(l):
			all, deleted = append(all, vouched{l, l.End, true}), max(deleted, l.Start)
		case (l.Trust == Trusted || l.Trust == EarlierEra) && !ls.isGivenUp(l):
			all, deleted = append(all, vouched{l, min(max(l.High, l.Start), l.End), false}), max(deleted, l.Start)
		}
	}
	slices.SortStableFunc(all, func(a, b vouched) int {
		if a.inSync != b.inSync {
			return prefer(a.inSync)
		}
		return cmp.Or(cmp.Compare(b.log.lastEpoch(), a.log.lastEpoch()), cmp.Compare(b.end, a.end))
	})
	for i, v := range all {
		if !slices.ContainsFunc(all[:i], func(o vouched) bool { return o.log.divergesBefore(v.log, min(o.end, v.end)) }) {
			candidates = narrow(candidates, func(l *ReplicaLog) bool { return l.End >= v.end && !l.divergesBefore(v.log, v.end) })
		}
	}
	for _, v := range all {
		// A leader has committed records beside this log. All in-sync replicas had then truncated the older records that contradict it.
		candidates = narrow(candidates, func(l *ReplicaLog) bool { return l.Last.Max >= v.log.StaleBelow || !l.divergesBefore(v.log, l.End) })
	}
	// The epoch of a log says nothing if all its records are among those that another replica has deleted.
	return narrow(candidates, func(l *ReplicaLog) bool { return l.End > max(deleted, l.Start) })
}

// isGivenUp reports whether another log has a record from after an election that has given up committed records of this one. That loss is
// final. Baton marks such an election by an era. One of Kafka's controller shows only in a record that contradicts a sample.
func (ls Logs) isGivenUp(l *ReplicaLog) bool {
	for i := range ls.All {
		switch later := &ls.All[i]; {
		case later.Trust != OtherTopic && Era(later.lastEpoch()) > Era(l.Last.Max):
			return true
		case later.Trust == Trusted && later.Last.Min > l.Last.Max && later.divergesBefore(l, l.SampledEnd):
			return true
		}
	}
	return false
}

// prefer is the result of a comparison that puts the first of two values first, or else the second.
func prefer(first bool) int {
	if first {
		return -1
	}
	return 1
}

// narrow keeps the logs with a property, or all of them if none has it.
func narrow(logs []*ReplicaLog, has func(*ReplicaLog) bool) []*ReplicaLog {
	if !slices.ContainsFunc(logs, has) {
		return logs
	}
	return slices.DeleteFunc(logs, func(l *ReplicaLog) bool { return !has(l) })
}

// first returns the best of the logs that may lead. No other one is certainly ahead of it. Among such logs, the highest end decides. Then
// the earliest start does, because followers delete the records before their leader's start. Then an in-sync replica comes first.
//
// Comparing each log with the best one so far would not do: a log with an unknown last epoch can be taken for better than one log and worse
// than another, although these two are in the opposite order.
func (ls Logs) first(candidates []*ReplicaLog) (best *ReplicaLog) {
	for _, l := range candidates {
		isBehind := slices.ContainsFunc(candidates, func(o *ReplicaLog) bool { return Compare(l.Log, o.Log) == Behind })
		if !isBehind && (best == nil || l.End > best.End || l.End == best.End && l.InSync && !best.InSync) {
			best = l
		}
	}
	if best == nil && len(candidates) > 0 {
		best = candidates[0] // an outdated log without records can put the logs into a circular order
	}
	for _, l := range candidates {
		if Compare(l.Log, best.Log) == Equal && !ls.hasMissedDeletion(l) &&
			(l.Start < best.Start || l.Start == best.Start && l.InSync && !best.InSync) {
			best = l
		}
	}
	return best
}

// hasMissedDeletion reports whether a replica outside of the ISR starts before an offset at which an in-sync replica and another one both
// start. Followers take their start from the leader, so these records were deleted on purpose, as by DeleteRecords. A new copy
// proves nothing, because it starts where its leader does in any case.
func (ls Logs) hasMissedDeletion(l *ReplicaLog) bool {
	return !l.InSync && slices.ContainsFunc(ls.All, func(a ReplicaLog) bool {
		return a.InSync && a.Start > l.Start &&
			slices.ContainsFunc(ls.All, func(b ReplicaLog) bool { return b.ID != a.ID && !b.Joining && b.Start == a.Start })
	})
}

// copyReplaces reports whether an unfinished copy has all records of the winner that may have been acknowledged, and more. If it may have
// been in sync, records may have been acknowledged because it had them. Then it may start later, like any longer log.
func (ls Logs) copyReplaces(l, winner *ReplicaLog) bool {
	switch Compare(l.Log, winner.Log) {
	case Equal:
		return l.Start < winner.Start && !ls.hasMissedDeletion(l)
	case Ahead:
		return l.Start <= winner.Start || winner.IsEmpty() || l.Copy == NotSeenInSync
	default:
		return false
	}
}

// epochs yields the known leader epochs of a log with the offsets of their records. Without a history, only the last record is known.
func (l *ReplicaLog) epochs(yield func(EpochEntry, int64) bool) {
	if len(l.History) == 0 && !l.IsEmpty() && l.Last.Known() {
		yield(EpochEntry{l.Last.Max, l.End - 1}, l.End)
	}
	for i, e := range l.History {
		end := l.End
		if i+1 < len(l.History) {
			end = l.History[i+1].Offset
		}
		if !yield(e, end) {
			return
		}
	}
}

// lastEpoch returns the leader epoch of the last record, or the lowest one that it may have.
func (l *ReplicaLog) lastEpoch() int32 {
	for e, end := range l.epochs {
		if end >= l.End {
			return e.Epoch
		}
	}
	return l.Last.Min
}

// divergesBefore reports whether two logs certainly have different records somewhere before an offset. Epochs never fall within a log. So
// they differ where one has a higher epoch than the other has there or later.
func (l *ReplicaLog) divergesBefore(other *ReplicaLog, offset int64) bool {
	for a, aEnd := range l.epochs {
		for b, bEnd := range other.epochs {
			if a.Epoch > b.Epoch && a.Offset < min(bEnd, offset) || b.Epoch > a.Epoch && b.Offset < min(aEnd, offset) {
				return true
			}
		}
	}
	return false
}
