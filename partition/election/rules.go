package election

import (
	"fmt"
	"math"
	"slices"

	"baton/internal/phrase"
	"baton/isr"
)

// An ISR lists the replicas that had every committed record when it was written. It proves nothing about a replica whose broker has
// restarted since: the disk may have been replaced, or a power failure may have cut off the end of the log. The other replicas truncate
// their logs to the leader's, so a wrong leader makes such a loss final.
//
// The ranking says which of the measured logs is the best: that with the most records, unless it contradicts an in-sync log. So the
// question here is whether any replica may lead yet, because an offline replica or a replaced disk may have more records.

// inOrder are the rules in their order of precedence. The first one that applies ends the decision.
var inOrder = [...]struct {
	name    string
	applies func(*question) bool
}{
	{"take the leader away", (*question).takeLeaderAway},
	// Has an in-sync replica kept running? Then it has all committed records.
	{"elect the running replica", (*question).electRunning},
	// All have restarted, so the logs decide.
	{"await the measurement", (*question).awaitMeasurement},
	{"elect the best log", (*question).electBest},
	{"read the settings", (*question).readSettings},
	// A log is unknown, or records may be missing.
	{"elect as Kafka does", (*question).electAsKafkaDoes},
	{"elect uncleanly", (*question).electUncleanly},
	{"await the other logs", (*question).awaitOtherLogs},
	{"await an operator", (*question).awaitOperator},
	{"elect what is left", (*question).electWhatIsLeft},
}

// Decider has the memory for one decision after the other. No decision depends on an earlier one.
type Decider struct{ current question }

// Decide returns which replica leads, or why none may lead yet.
func (d *Decider) Decide(p *Partition) Decision {
	q := &d.current
	*q = question{Partition: p, Decision: Decision{Elected: isr.NoLeader, Again: Never}, logs: Logs{All: q.logs.All[:0]}}
	for _, rule := range &inOrder {
		if rule.applies(q) {
			q.Rule = rule.name
			break
		}
	}
	return q.Decision
}

// question is a partition that is being decided. The other fields are what compareLogs has found.
type question struct {
	*Partition
	Decision
	logs Logs
	// best is the best measured log that is no unfinished copy, nil if there is none. winner is an unfinished copy with more records than
	// that, or else best: it takes the place of best in an election.
	best, winner *ReplicaLog
	intact       bool    // an in-sync log has all committed records, as far as the logs show
	doubt        bool    // no in-sync log is intact, and neither Kafka's rule nor an operator's forget-broker names the way out
	retried      []int32 // the unmeasurable replicas that still have time
	awaited      []int32 // these, and the others that the election waits for now
}

// takeLeaderAway comes before any measurement: the brokers are sent a state without a leader, and open their logs without truncating them.
func (q *question) takeLeaderAway() bool {
	if q.HasLeader {
		q.Action = TakeLeaderAway
	}
	return q.HasLeader
}

// electRunning elects an in-sync replica whose process has not ended, and the others of that kind stay in the ISR. Brokers ignore that a
// partition has no leader. So a leader that runs goes on to acknowledge records with the ISR that it knows, and what was measured is
// outdated at once: a replica outside of the ISR must not lead, however long its log is.
func (q *question) electRunning() bool {
	running := q.bestRunning()
	switch {
	case running == nil:
		return false
	case q.MayBeRestored:
		return q.electAfterRestore(running)
	case !running.Leads && q.any(func(r *Replica) bool { return r.InSync && r.Status == BeingMeasured }):
		return false // the leader may be about to answer, and a follower lacks the last records that it has acknowledged with acks=1
	}
	q.Action, q.Elected, q.Basis, q.Why = Elect, running.ID, KeptRunning, "its process has not ended"
	q.NextISR = q.ISR.Filter(func(id int32) bool { r := q.Replica(id); return r != nil && r.KeptRunning })
	return true
}

// bestRunning returns the running replica that still leads, or else the one with the longest log. It is nil if none has kept running.
func (q *question) bestRunning() (best *Replica) {
	rank := func(r *Replica) []int64 {
		switch end := max(r.End, r.GrownTo); {
		case r.Leads && r.GrownTo > 0: // after a restore, two replicas can lead in the same epoch
			return []int64{2, end}
		case r.Leads:
			return []int64{1, int64(r.Last.Min), end}
		case r.Status == Measured:
			return []int64{0, end, -r.Start}
		default:
			return []int64{0, end, math.MinInt64}
		}
	}
	for i := range q.Replicas {
		if r := &q.Replicas[i]; r.KeptRunning && (best == nil || slices.Compare(rank(r), rank(best)) > 0) {
			best = r
		}
	}
	return best
}

// electAfterRestore is the end of electRunning if ZooKeeper may have lost elections. A replica that has not answered may have replaced the
// running one as the leader, so it is awaited as after an outage. Nothing shows who is in sync, so the others have to join the ISR again.
func (q *question) electAfterRestore(running *Replica) bool {
	mayHaveLed := func(r *Replica) bool { return r.ID != running.ID && r.MayHaveMore && !hasAnswered(r) }
	if q.awaited = q.ids(func(r *Replica) bool { return mayHaveLed(r) && q.hasTimeToAnswer(r) }); len(q.awaited) > 0 {
		return q.readSettings() || q.wait(phrase.IDs(q.awaited)+" may have led since the backup of ZooKeeper")
	}
	q.Action, q.Elected, q.Why, q.Risk.Uncompared = Elect, running.ID, "its process has not ended", q.ids(mayHaveLed)
	q.noteDiverged(true)
	if q.Basis, q.NextISR = KeptRunning, (isr.Set{running.ID}); !q.ISR.Has(running.ID) {
		q.Basis = BestLog
	}
	return true
}

// awaitMeasurement waits for the first answer of each online broker. If all have answered, it compares the logs for the rules that follow.
func (q *question) awaitMeasurement() bool {
	if q.awaited = q.ids(func(r *Replica) bool { return r.Status == BeingMeasured }); len(q.awaited) > 0 {
		return q.wait("its replicas' logs are being measured")
	}
	q.compareLogs()
	return false
}

// electBest is the usual end: after a planned restart, and whenever an in-sync log is intact and the waits are over.
func (q *question) electBest() bool {
	return q.intact && len(q.awaited) == 0 && q.elect(q.best.ID, false, "no other replica has more records")
}

// readSettings waits for the topic's settings if they could end a wait, or could show that no acknowledged record is lost.
func (q *question) readSettings() bool {
	if !q.SettingsUnread || len(q.awaited) == 0 && !q.lossIsProven() && !q.needsOperator() {
		return false
	}
	q.Action = ReadSettings
	return true
}

// electAsKafkaDoes elects an online in-sync replica whose log cannot be measured, if no measured one is intact.
func (q *question) electAsKafkaDoes() bool {
	return !q.intact && q.KafkasLeader != isr.NoLeader && (len(q.awaited) == 0 || q.uncleanIsAllowed()) &&
		q.elect(q.KafkasLeader, len(q.awaited) > 0, "its log cannot be measured, so it leads as under Kafka's controller")
}

// electUncleanly ends each wait for other logs or for an operator, if unclean elections are allowed.
func (q *question) electUncleanly() bool {
	return q.uncleanIsAllowed() && q.best != nil && (len(q.awaited) > 0 || q.needsOperator()) &&
		q.elect(q.best.ID, true, "unclean elections are allowed, and no live replica has more records")
}

// awaitOtherLogs waits for the replicas that may have more records. It also applies as long as no log is known.
func (q *question) awaitOtherLogs() bool {
	return (len(q.awaited) > 0 || q.best == nil) && q.wait(q.whyAwaited())
}

// awaitOperator leaves the partition offline without a time limit, because a replaced disk may be the only one with some records.
func (q *question) awaitOperator() bool { return q.needsOperator() && q.wait(q.whyOperator()) }

// electWhatIsLeft elects the best log although no in-sync log is intact, because nothing remains to wait for.
func (q *question) electWhatIsLeft() bool {
	why := "records are lost, but no live replica has more" // a power failure has destroyed them
	switch {
	case !q.doubt:
		why = "baton forget-broker"
	case q.enoughCopiesRemain():
		why = fmt.Sprintf("%s lost records or cannot be compared, but each acknowledged record was on at least %d replicas",
			phrase.IDs(q.ids(q.mayHaveLostRecords)), q.MinISR)
	case len(q.Lacking) == 0:
		why = "no log proves a loss, and no live replica has more records"
	}
	return q.elect(q.best.ID, false, why)
}

// The terms that the rules use follow. ids and any go through the replicas, except for the measured unfinished copies. elect and wait fill
// in the decision, and return true.

// compareLogs ranks the logs, and finds the in-sync replicas that have lost records and the replicas to wait for.
func (q *question) compareLogs() {
	q.logs = q.logsIn(q.logs.All)
	q.winner, q.best = q.logs.Best()
	q.Lacking = q.ids(func(r *Replica) bool { return isMeasuredInSync(r) && q.hasLostRecords(r) })
	q.intact = q.HasIntactLog()
	isrIsWrittenOff := q.any(isInSync) && !q.any(func(r *Replica) bool { return r.InSync && r.Status != WrittenOff })
	q.doubt = q.best != nil && !q.intact && q.KafkasLeader == isr.NoLeader && !isrIsWrittenOff
	q.MayHaveMissing = q.ids(func(r *Replica) bool {
		return q.best != nil && r.Status != Measured && (!q.intact && q.KafkasLeader == isr.NoLeader || q.hadMore(r))
	})
	q.LossAccepted = q.any(func(r *Replica) bool { return r.Status == WrittenOff && slices.Contains(q.MayHaveMissing, r.ID) })
	q.retried = q.ids(q.isRetried)
	q.awaited = slices.Concat(q.retried, q.ids(func(r *Replica) bool {
		return !q.isRetried(r) && q.Now < q.Ends.LongWait && (q.takesLongWait(r) || q.takesShortWait(r) && q.Now < q.Ends.ShortWait)
	}))
}

func isInSync(r *Replica) bool         { return r.InSync }
func isMeasuredInSync(r *Replica) bool { return r.InSync && r.Status == Measured }

// isMissing reports whether the log of a replica is unknown, and no operator has given it up.
func isMissing(r *Replica) bool { return r.Status != Measured && r.Status != WrittenOff }

func (q *question) isRetried(r *Replica) bool { return r.Status == Unmeasurable && q.Now < r.Until }
func (q *question) uncleanIsAllowed() bool    { return q.Now >= q.Ends.CleanOnly }
func (q *question) lossIsProven() bool        { return q.doubt && len(q.Lacking) > 0 }

// hasAnswered reports whether the leader epochs of a replica are known. They are even if its log grows, and cannot be compared.
func hasAnswered(r *Replica) bool { return r.Status == Measured || r.GrownTo > 0 }

// hasTimeToAnswer reports whether a replica is still awaited, although no log has been compared.
func (q *question) hasTimeToAnswer(r *Replica) bool {
	return r.Status == BeingMeasured ||
		!q.uncleanIsAllowed() && (q.isRetried(r) || q.takesShortWait(r) && q.Now < min(q.Ends.ShortWait, q.Ends.LongWait))
}

// HasIntactLog reports whether a measured in-sync log has all committed records, as far as the logs show.
func (p *Partition) HasIntactLog() bool {
	return p.any(func(r *Replica) bool { return isMeasuredInSync(r) && !p.hasLostRecords(r) && !p.mayHaveNewDisk(r) })
}

// hasLostRecords reports whether a measured in-sync replica has certainly lost committed records. A longer log on another replica is no
// proof, because its last records may never have been committed.
func (p *Partition) hasLostRecords(r *Replica) bool {
	return r.Lacks(p.Committed) > 0 || p.LostRecords && r.End == 0 || r.Damaged
}

// mayHaveNewDisk reports whether a measured in-sync replica may have a new disk, and neither a high watermark nor the other logs can prove
// otherwise.
func (p *Partition) mayHaveNewDisk(r *Replica) bool {
	return r.Blank && r.End == 0 && p.Committed == nil &&
		!p.any(func(o *Replica) bool { return isMeasuredInSync(o) && o.End == 0 && !o.Blank }) &&
		p.any(func(o *Replica) bool { return o.Status != Measured && (o.InSync || !o.Joining) })
}

// takesShortWait reports whether a replica may have records that the online replicas have all lost without a trace.
func (q *question) takesShortWait(r *Replica) bool {
	switch {
	case !isMissing(r) || r.Forgotten:
		return false
	case q.best == nil:
		return q.isAbsentWithMore(r) || r.Had != nil
	}
	return q.isAbsentWithMore(r) && !q.hasAllBelow(q.best, r.Limit)
}

// hasAllBelow reports whether a log provably has the committed records below a high watermark, which may be nil. Its length alone does not
// prove that: outside the ISR, it may end with records of an earlier leader that were never committed, or were given up. But
// the ranking lets no log lead that lacks the records of an intact in-sync one.
func (q *question) hasAllBelow(l *ReplicaLog, c *HighWatermark) bool {
	return c != nil && l.Reaches(c) && (q.intact || l.InSync || l.Last.Min >= c.Epoch || l.Trust == Trusted && l.High >= c.End)
}

// isAbsentWithMore reports whether a replica may have more records, and is offline or counts as that.
func (q *question) isAbsentWithMore(r *Replica) bool {
	return r.MayHaveMore && (!r.Status.IsOnline() || r.Status == Unmeasurable && r.LikeOffline && !q.isRetried(r))
}

// takesLongWait reports whether the logs give a reason to wait for a replica: no in-sync log is intact, or the replica was measured with
// records that the best log lacks. After a proven loss, the election does not wait for the repair of a log directory.
func (q *question) takesLongWait(r *Replica) bool {
	if !isMissing(r) || q.best == nil {
		return false
	}
	hadOlder := r.Had != nil && r.InSync && Compare(*r.Had, q.best.Log) == Equal && r.Had.Start < q.best.Start
	return q.doubt && (r.Status != Failed || len(q.Lacking) == 0) ||
		(q.hadMore(r) || hadOlder) && (!r.Forgotten || slices.Contains(q.MayHaveMissing, r.ID))
}

// needsOperator reports whether acknowledged records may only be on a disk that was replaced, or on a replica that is still missing. If
// none is missing, an operator still has to allow a leader from outside of the ISR.
func (q *question) needsOperator() bool {
	return q.doubt && q.disksAreLost() && !q.enoughCopiesRemain() && (q.any(isMissing) || !q.best.InSync && !q.LossAccepted)
}

// disksAreLost tells replaced disks from logs that have only lost their ends. An in-sync log is empty then. And either all in-sync replicas
// have lost records, or none of those that are online has a record: the offline ones would delete their whole logs. If the in-sync replicas
// have lost records and are offline again, only a log with all committed records shows that this is not so.
func (q *question) disksAreLost() bool {
	inSync, measured := len(q.ids(isInSync)), len(q.ids(isMeasuredInSync))
	if measured == 0 {
		return q.LostRecords && !q.bestHasAllCommitted()
	}
	empty := len(q.ids(func(r *Replica) bool { return isMeasuredInSync(r) && r.End == 0 }))
	return len(q.Lacking) > 0 && empty > 0 && (len(q.Lacking) == inSync || empty == measured)
}

func (q *question) bestHasAllCommitted() bool {
	return q.Committed != nil && q.best.Reaches(q.Committed)
}

// enoughCopiesRemain reports whether one of the min.insync.replicas copies of each acknowledged record has to be in a measured log.
func (q *question) enoughCopiesRemain() bool { return len(q.ids(q.mayHaveLostRecords)) < q.MinISR }

func (q *question) mayHaveLostRecords(r *Replica) bool {
	switch {
	case r.Joining && !r.InSync:
		return false
	case r.Status != Measured:
		return true
	case r.InSync:
		return q.hasLostRecords(r) || q.mayHaveNewDisk(r)
	}
	return r.End == 0 && q.best.End > 0 && !q.bestHasAllCommitted()
}

// hadMore reports whether an offline replica was measured with records that the best log probably lacks. The last epoch is unknown in a
// message format before 0.11.
func (q *question) hadMore(r *Replica) bool {
	if r.Had == nil {
		return false
	}
	order := Compare(q.best.Log, *r.Had)
	return order == Behind || order == Unknown && q.best.End < r.Had.End
}

// counts reports whether a replica plays a part in whether one leads. A measured unfinished copy does not.
func counts(r *Replica) bool { return r.Copy == NoCopy || r.Status != Measured }

// ids returns the replicas that count and have a property.
func (q *question) ids(has func(*Replica) bool) (ids []int32) {
	for i := range q.Replicas {
		if r := &q.Replicas[i]; counts(r) && has(r) {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// any reports whether there is such a replica.
func (p *Partition) any(has func(*Replica) bool) bool {
	for i := range p.Replicas {
		if r := &p.Replicas[i]; counts(r) && has(r) {
			return true
		}
	}
	return false
}
