package election

import (
	"fmt"
	"slices"

	"baton/isr"
)

// Decision is what has to happen next to a partition.
type Decision struct {
	Rule   string // the name of the rule that has decided
	Action Action
	Why    string

	Elected int32 // -1 unless the action is Elect
	Basis   Basis
	Risk    Risk

	// NextISR is the ISR of the elected replica. During a wait, it is the ISR without the damaged replicas, and nil if the state stays as it
	// is. NextDamaged and NextLostRecords are the marks of that state.
	NextISR, NextDamaged isr.Set
	NextLostRecords      bool

	// Awaited are the replicas that a wait is for, and End is when it is over at the latest. If there are none, an operator has to elect a
	// replica, or an offline one has to come online.
	Awaited []int32
	End     Millis
	// Again is the next deadline of the partition as a whole.
	Again Millis

	// Lacking are the in-sync replicas that have lost records, as far as the logs show.
	Lacking []int32
	// MayHaveMissing are the replicas without a known log that may have records which the known logs lack, as far as these show. Lacks is how
	// many committed records the best log lacks, at least. LossAccepted: one of these replicas is written off.
	MayHaveMissing []int32
	Lacks          int64
	LossAccepted   bool
}

// Action is the kind of a decision.
type Action uint8

const (
	// Wait leaves the partition without a leader, and measures the logs that are unknown.
	Wait Action = iota
	// TakeLeaderAway writes a state without a leader.
	TakeLeaderAway
	// ReadSettings reads the topic's settings.
	ReadSettings
	// Elect writes a state with a leader.
	Elect
)

// Basis is what entitles a replica to lead.
type Basis uint8

const (
	// KeptRunning: it is in sync, and has not restarted.
	KeptRunning Basis = iota
	// InISR: it is in the ISR, as Kafka's controller requires.
	InISR
	// BestLog: it is not in the ISR, but has the best log, or still leads after a restore of ZooKeeper.
	BestLog
	// UncleanAllowed: a request or a setting allows an unclean election.
	UncleanAllowed
	// BrokerForgotten: an operator has given up the records of a broker.
	BrokerForgotten
)

// Risk is what an election has proved to be lost, and what else it may lose.
type Risk struct {
	// Lacks is how many committed records the leader lacks, at least. They begin at the offset End.
	Lacks, End int64
	// Doubt: in-sync replicas have lost records, and nothing shows that the leader has them.
	Doubt bool
	// Uncompared are the replicas that may have records which the leader lacks. NotAwaited are those of them that no wait was for.
	Uncompared, NotAwaited []int32
	// Diverged are the measured replicas that have records which the leader lacks, after a restore of ZooKeeper. Nothing shows which of the
	// logs has the acknowledged ones.
	Diverged []int32
	// Vouched is the end of the leader's log if that is in sync. Records that contradict it there were never committed.
	Vouched int64
	// Unclean: the election has not waited, because unclean elections are allowed. Unmeasured: the leader's own log is unknown.
	Unclean, Unmeasured bool
	// Restarted: no in-sync replica is known to have kept running, so all logs may have lost the same records.
	Restarted bool
}

// elect ends a decision with a leader. unclean: it would not have one yet if unclean elections were not allowed.
func (q *question) elect(id int32, unclean bool, why string) bool {
	if q.best != nil && id == q.best.ID && q.winner.ID != id {
		id, why = q.winner.ID, fmt.Sprintf("%d would lead, and the unfinished copy on %d has more records", id, q.winner.ID)
	}
	q.Action, q.Elected, q.Why, q.NextISR, q.Lacks = Elect, id, why, isr.Set{id}, q.lacks(q.best)
	q.Risk = q.risk(unclean)
	q.noteDiverged(false)
	mayLackRecords := q.LostRecords || slices.Contains(q.Lacking, id) || len(q.MayHaveMissing) > 0
	switch {
	case q.ISR.Has(id) && !(unclean && q.Requested && mayLackRecords):
		q.Basis, q.NextISR = InISR, q.equalLogs(id)
	case unclean:
		q.Basis = UncleanAllowed
	case q.LossAccepted, q.ReplacesForgotten:
		q.Basis = BrokerForgotten
	default:
		q.Basis = BestLog
	}
	return true
}

// lacks returns how many committed records a log lacks, at least.
func (q *question) lacks(l *ReplicaLog) int64 {
	if l == nil {
		return 0
	}
	return l.Lacks(q.Committed)
}

// equalLogs returns the members of the ISR that have the same records as an in-sync leader. They stay in it, so that writes with acks=all
// need not wait until they have joined it again. One that begins later may have lost its oldest records.
func (q *question) equalLogs(leader int32) isr.Set {
	led := q.Replica(leader)
	if led == nil || led.Status != Measured {
		return isr.Set{leader}
	}
	return q.ISR.Filter(func(id int32) bool {
		r := q.Replica(id)
		return id == leader || r != nil && r.Status == Measured && SameRecords(led.Log, r.Log) && r.Start <= led.Start
	})
}

func (q *question) risk(unclean bool) Risk {
	led := q.logs.Of(q.Elected)
	out := Risk{Lacks: q.lacks(led), Unclean: unclean, Unmeasured: led == nil, Restarted: true}
	if out.Doubt = out.Lacks > 0 || q.lossIsProven() && !q.enoughCopiesRemain(); out.Lacks > 0 {
		out.End = q.Committed.End - out.Lacks
	}
	if led != nil && led.InSync && !q.Restored {
		out.Vouched = led.End
	}
	for i := range q.Replicas {
		switch r := &q.Replicas[i]; {
		case r.ID == q.Elected:
		case q.mayHaveMoreThan(r, led):
			out.Uncompared = append(out.Uncompared, r.ID)
		case !q.Sampled && isMissing(r) && r.Status != Failed && !r.Joining && !r.Forgotten && r.Had == nil && !r.MayHaveMore:
			// It fell behind long before the outage. But only a sample would show that the leader has not lost even older records.
			out.NotAwaited = append(out.NotAwaited, r.ID)
		}
	}
	out.Uncompared = append(out.Uncompared, out.NotAwaited...)
	return out
}

// noteDiverged completes the risk of an election after a restore of ZooKeeper, when two replicas may have led at the same time.
// running: the elected replica may still accept records.
func (q *question) noteDiverged(running bool) {
	if !q.MayBeRestored && !q.Restored {
		return
	}
	led := q.Replica(q.Elected)
	for i := range q.Replicas {
		switch r := &q.Replicas[i]; {
		case r == led || r.Trust != Trusted:
		case r.ActsAsLeader && r.GrownTo > 0, led.Status == Measured && r.hasRecordsMissingIn(led, running):
			q.Risk.Diverged = append(q.Risk.Diverged, r.ID)
		case r.InNewestEpoch && !r.ActsAsLeader: // it follows the running leader
		case running && led.Status != Measured && q.Restored && r.Status == Measured && !r.IsEmpty():
			// The leader's log is unknown, so only a comparison after the election shows whether they have diverged.
			q.Risk.Uncompared, q.Risk.NotAwaited = append(q.Risk.Uncompared, r.ID), append(q.Risk.NotAwaited, r.ID)
		}
	}
}

// hasRecordsMissingIn reports whether a replica has records that the measured log of another one lacks. The end of a running replica's log
// shows nothing, because its followers may have been measured later.
func (r *Replica) hasRecordsMissingIn(other *Replica, running bool) bool {
	if r.Status != Measured {
		return r.GrownTo > other.End && !running
	}
	return r.divergesBefore(&other.ReplicaLog, r.End) || r.End > other.End && !running
}

// mayHaveMoreThan reports whether a replica may have committed records that a log lacks, which is nil if it is unknown.
func (q *question) mayHaveMoreThan(r *Replica, led *ReplicaLog) bool {
	switch {
	case led == nil:
		return r.MayHaveMore || r.Status == Measured && !r.IsEmpty()
	case r.Status == Measured, r.Had != nil && !r.MayHaveGrown && Compare(led.Log, *r.Had) >= Equal:
		return false
	}
	return slices.Contains(q.MayHaveMissing, r.ID) || r.MayHaveMore && !q.hasAllBelow(led, r.Limit)
}

// wait ends a decision without a leader.
func (q *question) wait(why string) bool {
	q.Action, q.Why, q.Awaited, q.Lacks, q.End = Wait, why, q.awaited, q.lacks(q.best), q.Now
	shortWait := q.Ends.ShortWait
	if q.any(q.takesLongWait) {
		shortWait = Never
	}
	for i := range q.Replicas {
		if r := &q.Replicas[i]; r.Status == BeingMeasured || q.isRetried(r) {
			q.End = max(q.End, r.Until)
		} else if q.isAbsentWithMore(r) || slices.Contains(q.awaited, r.ID) {
			q.End = max(q.End, min(shortWait, q.Ends.LongWait))
		}
	}
	for _, at := range [...]Millis{shortWait, q.Ends.LongWait, q.Ends.CleanOnly} {
		if at > q.Now {
			q.Again = min(q.Again, at)
		}
	}
	if !q.LostRecords && len(q.Lacking) > 0 {
		q.removeDamaged()
	}
	return true
}

// removeDamaged marks the in-sync replicas that have lost records, and takes them out of the ISR, because the next controller may be
// Kafka's and would elect one of them.
func (q *question) removeDamaged() {
	isLacking := func(id int32) bool { return slices.Contains(q.Lacking, id) }
	isOnline := func(id int32) bool { r := q.Replica(id); return r != nil && r.Status.IsOnline() }
	next := q.ISR.Filter(func(id int32) bool { return !isLacking(id) })
	if len(next) == 0 {
		q.NextISR, q.NextLostRecords = q.ISR, true
		return
	}
	if !q.needsOperator() && !next.Any(isOnline) {
		// Without an online in-sync replica, the wait would have no end under Kafka's controller. So the best of the damaged ones stays.
		lacking := q.logs
		lacking.All = slices.DeleteFunc(slices.Clone(lacking.All), func(l ReplicaLog) bool { return !isLacking(l.ID) })
		best, _ := lacking.Best()
		if next = append(next, best.ID); q.ISR.Has(best.ID) {
			next = q.ISR.Filter(next.Has)
		}
	}
	damaged := slices.Clone(q.Damaged)
	for _, id := range q.Lacking {
		if !damaged.Has(id) && q.Replica(id).End > 0 {
			damaged = append(damaged, id)
		}
	}
	if !next.Equal(q.ISR) || !damaged.Equal(q.Damaged) {
		q.NextISR, q.NextDamaged = next, damaged
	}
}
