package recovery

import (
	"fmt"
	"slices"

	"baton/internal/base/phrase"
	"baton/internal/model/election"
)

// An ISR lists the replicas that had every committed record when it was written. It proves nothing about a replica
// whose broker has restarted since: the disk may have been replaced, or a power failure may have cut off the end of
// the log. If all in-sync replicas have restarted, the logs of all replicas are compared before one of them leads,
// because the others truncate their logs to the leader's.
//
// The ranking says which of the available logs is the best. So the only question is whether any replica may lead yet, because an offline
// replica or a replaced disk may have more records.

// Replica is one replica of a partition whose in-sync replicas have all restarted.
type Replica struct {
	ID     int32
	InSync bool // in the last ISR that a leader wrote
	Log    *Log // nil if not measured
	// Damaged: an earlier comparison has proved that this log has lost records.
	Damaged bool
	// Had is the last measured log of a replica that is offline now.
	Had *Log
	// Joining: a reassignment is adding the replica, so it may never have had all records.
	Joining bool
	Copy    Copy
	// Failed: the log directory has failed, so the log cannot be read before somebody repairs it and restarts the broker.
	Failed bool
	// Blank: none of the broker's measured logs has ever had a record, as with new disks.
	Blank bool
	// Pending: the broker is online, and its log is being measured.
	Pending bool
	// Retried: the broker is online, a measurement of its log has failed, and the time for more attempts is not over.
	Retried bool
	// Awaited: the broker is offline or does not answer, and its replica may have more records than the others.
	Awaited bool
	// Limit is an offset above which the replica has no committed record, because it was offline and not in sync when the
	// leader's high watermark was there. Nil if no such offset is known.
	Limit *HighWatermark
	// Forgotten: an operator has said that the broker will not return. The election waits for it only if the known logs lack records.
	// WrittenOff: the operator has seen that they do, and has accepted the loss.
	Forgotten, WrittenOff bool
}

// RestartedPartition is a partition whose in-sync replicas have all restarted since the ISR was written.
type RestartedPartition struct {
	Holders   []Replica // in preference order
	Committed *HighWatermark
	// LeaderEpoch is that of the state without a leader. Logs have this or a later one only if ZooKeeper was restored from a backup.
	LeaderEpoch int32
	// MinISR is min.insync.replicas: a record that was acknowledged with acks=all was on at least this many replicas.
	// It is 0 or less if that does not hold for the existing records.
	MinISR int
	TimeUp bool // the time to wait for offline replicas has passed
	// NothingLost: processes have ended, but no log has lost records, so each in-sync replica has all committed ones.
	NothingLost bool
	// Accepted: unclean elections are allowed, so the partition neither waits for offline replicas nor stays offline.
	Accepted bool
	// LostRecords: an earlier comparison has proved that all in-sync replicas have lost records.
	LostRecords bool
	// Unmeasured is the replica that Kafka's controller would elect among the online in-sync replicas without a known log, nil if there
	// is none. It leads only if no in-sync replica has an intact log, and only when the election waits for nothing else.
	Unmeasured *int32
	// Logs has all that is known of the logs of Holders. If it is empty, only their last records are.
	Logs election.Logs
	// SettingsUnread: MinISR and Accepted are not known yet.
	SettingsUnread bool
}

// Decision is the result of comparing the logs.
type Decision struct {
	Leader int32 // -1: no replica may lead yet
	// Waits lists the replicas that the election waits for. If it is empty and there is no leader, an operator has to
	// elect one, or an offline replica has to come online.
	Waits []int32
	// Damaged lists the in-sync replicas that have lost records, as far as the logs show.
	Damaged []int32
	// MayHaveMissing lists the replicas without a known log that may have records which the known logs lack, as far as these show. Lacks is
	// how many committed records the best one lacks, at least.
	MayHaveMissing []int32
	Lacks          int64
	// LossAccepted: one of these replicas is written off.
	LossAccepted bool
	Why          string
	// NeedsSettings: the topic's settings decide. Long: the wait does not end with NothingLost. Accepted: Accepted has ended a wait.
	// NeedsOperator: no end of a wait leads to an election.
	NeedsSettings, Long, Accepted, NeedsOperator bool
	// Intact: an in-sync log is. Doubt: in-sync replicas have lost records, and nothing shows that the leader has them.
	Intact, Doubt bool
}

// Decide returns which replica leads, or why none may lead yet. The log of an unfinished copy plays no part in whether one leads.
func (r RestartedPartition) Decide() Decision {
	best, withoutCopies := r.logs().Best()
	r.Holders = slices.DeleteFunc(slices.Clone(r.Holders), func(h Replica) bool { return h.Copy != NoCopy && h.Log != nil })
	if best == nil {
		return r.decide(nil)
	}
	out := r.decide(&r.Holders[slices.IndexFunc(r.Holders, func(h Replica) bool { return h.ID == withoutCopies.ID })])
	if out.Leader == withoutCopies.ID && best.ID != out.Leader {
		out.Leader, out.Why = best.ID, fmt.Sprintf("%d would lead, and the unfinished copy on %d has more records", out.Leader, best.ID)
	}
	return out
}

// logs returns the known logs for the ranking. A log whose last record was committed in its own epoch prevails over the ISR.
func (r RestartedPartition) logs() (logs election.Logs) {
	if len(r.Logs.All) > 0 {
		return r.Logs
	}
	for _, h := range r.Holders {
		if h.Log == nil {
			continue
		}
		logs.All = append(logs.All, election.Measured{ID: h.ID, Log: *h.Log, InSync: h.InSync, Joining: h.Joining, Copy: h.Copy})
		isCommitted := r.Committed != nil && r.Committed.End >= h.Log.End && KnownEpoch(r.Committed.Epoch) == h.Log.Last
		logs.Restored = logs.Restored || isCommitted && !h.InSync
	}
	logs.Restored = logs.Restored || logs.ShowRestore(r.LeaderEpoch)
	return logs
}

func (r RestartedPartition) decide(best *Replica) Decision {
	out := Decision{Leader: -1}
	if out.Waits = r.replicaIDs(func(h Replica) bool { return h.Pending }); len(out.Waits) > 0 {
		out.Why = "its replicas' logs are being measured"
		return out
	}
	intact := false // an in-sync replica has all records, as far as the logs show
	for _, h := range r.Holders {
		switch {
		case !h.InSync || h.Log == nil:
		case r.hasLostRecords(h):
			out.Damaged = append(out.Damaged, h.ID)
		default:
			intact = intact || !r.mayHaveNewDisk(h)
		}
	}
	retried := r.replicaIDs(func(h Replica) bool { return h.Retried })
	r.findMissing(&out, best, intact)
	missing := r.replicaIDs(func(h Replica) bool { return h.Log == nil && !h.WrittenOff })
	doubt := best != nil && !intact && r.Unmeasured == nil && !r.isrIsWrittenOff()
	long := r.replicaIDs(func(h Replica) bool {
		return h.Log == nil && !h.WrittenOff && best != nil && (doubt && (!h.Failed || len(out.Damaged) == 0) ||
			h.hadMoreThan(*best.Log) && (!h.Forgotten || slices.Contains(out.MayHaveMissing, h.ID)))
	})
	awaited := r.replicaIDs(func(h Replica) bool {
		short := h.Log == nil && !h.WrittenOff && !h.Forgotten && !r.NothingLost &&
			(best == nil && (h.Awaited || h.Had != nil) || best != nil && h.Awaited && (h.Limit == nil || !best.Log.Reaches(h.Limit)))
		return !h.Retried && !r.TimeUp && (short || slices.Contains(long, h.ID))
	})
	waits := slices.Concat(retried, awaited)
	enoughCopies := doubt && len(r.mayHaveLostRecords(best)) < r.MinISR
	out.Long, out.Intact, out.Doubt = len(long) > 0, intact, doubt && len(out.Damaged) > 0 && !enoughCopies
	offlineAgain := doubt && r.LostRecords && !r.hasAllCommitted(best) && !slices.ContainsFunc(r.Holders, func(h Replica) bool { return h.InSync && h.Log != nil })
	out.NeedsOperator = doubt && !enoughCopies && (len(out.Damaged) > 0 && r.hasLostDisks(out.Damaged) || offlineAgain) &&
		(!best.InSync && !out.LossAccepted || len(missing) > 0)
	switch {
	case intact && len(waits) == 0:
		out.Leader, out.Why = best.ID, "no other replica has more records"
	case r.SettingsUnread && (len(waits) > 0 || doubt && len(out.Damaged) > 0):
		out.NeedsSettings = true
	case !intact && r.Unmeasured != nil && (r.Accepted || len(waits) == 0):
		out.Leader, out.Why, out.Accepted = *r.Unmeasured, "its log cannot be measured, so it leads as under Kafka's controller", len(waits) > 0
	case r.Accepted && best != nil && (len(waits) > 0 || out.NeedsOperator):
		out.Leader, out.Why, out.Accepted = best.ID, "unclean elections are allowed, and no live replica has more records", true
	case len(retried) > 0:
		out.Waits, out.Why = waits, fmt.Sprintf("no log of %s could be measured yet", phrase.IDs(retried))
	case best == nil:
		out.Waits, out.Why = waits, "no replica's log is known"
	case len(waits) > 0 && doubt && len(out.Damaged) > 0:
		out.Waits, out.Why = waits, fmt.Sprintf("in-sync replicas have lost records, and %s may have them", phrase.IDs(waits))
	case len(waits) > 0 && doubt && slices.ContainsFunc(r.Holders, func(h Replica) bool { return h.InSync && h.Log != nil }):
		out.Waits, out.Why = waits, fmt.Sprintf("the in-sync replicas may be on new disks, and %s may have their records", phrase.IDs(waits))
	case len(waits) > 0:
		out.Waits, out.Why = waits, fmt.Sprintf("%s may come back with more records", phrase.IDs(waits))
	case out.NeedsOperator:
		out.Why = r.whyNoLeader(best, missing, out.Damaged)
	case !doubt:
		out.Leader, out.Why = best.ID, "controller forget-broker"
	case enoughCopies:
		out.Leader = best.ID
		out.Why = fmt.Sprintf("%s lost records or cannot be compared, but each acknowledged record was on at least %d replicas",
			phrase.IDs(r.mayHaveLostRecords(best)), r.MinISR)
	case len(out.Damaged) == 0:
		out.Leader, out.Why = best.ID, "no log proves a loss, and no live replica has more records"
	default: // a power failure has destroyed the records, so waiting for another disk is no use
		out.Leader, out.Why = best.ID, "records are lost, but no live replica has more"
	}
	return out
}

// isrIsWrittenOff reports whether an operator has given up all in-sync replicas.
func (r RestartedPartition) isrIsWrittenOff() bool {
	inSync := r.replicaIDs(func(h Replica) bool { return h.InSync })
	return len(inSync) > 0 && len(inSync) == len(r.replicaIDs(func(h Replica) bool { return h.InSync && h.WrittenOff }))
}

// findMissing finds out whether the known logs lack records, and which replicas may have them.
func (r RestartedPartition) findMissing(d *Decision, best *Replica, intact bool) {
	if best == nil {
		return
	}
	for _, h := range r.Holders {
		if h.Log == nil && (!intact && r.Unmeasured == nil || h.Had != nil && behind(*best.Log, *h.Had)) {
			d.MayHaveMissing, d.LossAccepted = append(d.MayHaveMissing, h.ID), d.LossAccepted || h.WrittenOff
		}
	}
	if r.Committed != nil && !best.Log.Reaches(r.Committed) {
		d.Lacks = r.Committed.End - best.Log.End
	}
}

func (r RestartedPartition) whyNoLeader(best *Replica, missing, damaged []int32) string {
	text := fmt.Sprintf("in-sync replica %s has lost records", phrase.IDs(damaged))
	if len(damaged) > 1 {
		text = fmt.Sprintf("the in-sync replicas %s have lost records", phrase.IDs(damaged))
	}
	if r.Committed != nil {
		text += fmt.Sprintf(" (offset %d was committed)", r.Committed.End)
	}
	if best.Log.End > 0 {
		text += fmt.Sprintf("; replica %d has the most, up to offset %d, and may lack some too", best.ID, best.Log.End)
	}
	if len(missing) > 0 {
		text += fmt.Sprintf("; %s offline or did not answer", idsAre(missing))
	}
	return text
}

// hasLostDisks reports whether the old disk of an in-sync replica may be the only place with some records, so that an operator has to
// decide. An in-sync log is empty then. And either all in-sync replicas are damaged, or none of those that are online has a record:
// the offline ones would delete their whole logs.
func (r RestartedPartition) hasLostDisks(damaged []int32) bool {
	inSync := r.replicaIDs(func(h Replica) bool { return h.InSync })
	known := r.replicaIDs(func(h Replica) bool { return h.InSync && h.Log != nil })
	empty := r.replicaIDs(func(h Replica) bool { return h.InSync && h.Log != nil && h.Log.End == 0 })
	return len(empty) > 0 && (len(damaged) == len(inSync) || len(empty) == len(known))
}

// hasLostRecords reports whether an in-sync replica has certainly lost committed records. A longer log on another
// replica is no proof, because its last records may never have been committed.
func (r RestartedPartition) hasLostRecords(h Replica) bool {
	c := r.Committed
	return c != nil && !h.Log.Reaches(c) || r.LostRecords && h.Log.End == 0 || h.Damaged
}

// mayHaveNewDisk reports whether an in-sync replica may have a new disk and neither a high watermark nor the other
// logs can prove otherwise.
func (r RestartedPartition) mayHaveNewDisk(h Replica) bool {
	emptyOnOldDisk := func(o Replica) bool { return o.Log != nil && o.Log.End == 0 && !o.Blank && o.InSync }
	return h.Blank && h.Log.End == 0 && r.Committed == nil && !slices.ContainsFunc(r.Holders, emptyOnOldDisk) &&
		slices.ContainsFunc(r.Holders, func(o Replica) bool { return o.Log == nil && (o.InSync || !o.Joining) })
}

// behind reports whether a probably lacks records of b. The last epoch is unknown in a message format before 0.11.
func behind(a, b Log) bool {
	o := Compare(a, b)
	return o == Behind || o == Unknown && a.End < b.End
}

// mayHaveLostRecords returns the replicas that have lost records or may have.
func (r RestartedPartition) mayHaveLostRecords(best *Replica) []int32 {
	return r.replicaIDs(func(h Replica) bool {
		switch {
		case h.Joining && !h.InSync:
			return false
		case h.Log == nil:
			return true
		case h.InSync:
			return r.hasLostRecords(h) || r.mayHaveNewDisk(h)
		}
		return h.Log.End == 0 && best.Log.End > 0 && !r.hasAllCommitted(best)
	})
}

// hasAllCommitted reports whether a replica has all records up to the last known high watermark.
func (r RestartedPartition) hasAllCommitted(h *Replica) bool {
	return r.Committed != nil && h.Log.Reaches(r.Committed)
}

// hadMoreThan reports whether an offline replica was measured with records that a log lacks. Those of an in-sync one may be the oldest.
func (h Replica) hadMoreThan(l Log) bool {
	return h.Had != nil && (behind(l, *h.Had) || h.InSync && Compare(*h.Had, l) == Equal && h.Had.Start < l.Start)
}

func (r RestartedPartition) replicaIDs(is func(Replica) bool) (out []int32) {
	for _, h := range r.Holders {
		if is(h) {
			out = append(out, h.ID)
		}
	}
	return out
}

func idsAre(list []int32) string {
	if len(list) == 1 {
		return fmt.Sprintf("%d is", list[0])
	}
	return phrase.IDs(list) + " are"
}
