package recovery

import "baton/internal/model/election"

// This file asks the rules of the election after an outage about a partition whose waits are given as flags, not as times.

// Replica is one replica of a partition whose in-sync replicas have all restarted.
type Replica struct {
	ID     int32
	InSync bool // in the last ISR that a leader wrote
	Log    *Log // nil if not measured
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
}

// Decide returns which replica leads, or why none may lead yet. The log of an unfinished copy plays no part in whether one leads.
func (r RestartedPartition) Decide() Decision {
	from := func(already bool) election.Millis {
		if already {
			return 0
		}
		return election.Never
	}
	p := election.Partition{Committed: r.Committed, MinISR: r.MinISR, LostRecords: r.LostRecords, KafkasLeader: -1,
		Ends: election.Deadlines{ShortWait: from(r.NothingLost), LongWait: from(r.TimeUp), CleanOnly: from(r.Accepted)}}
	if r.Unmeasured != nil {
		p.KafkasLeader = *r.Unmeasured
	}
	for _, h := range r.Holders {
		replica := election.Replica{ReplicaLog: election.ReplicaLog{ID: h.ID, InSync: h.InSync, Joining: h.Joining, Copy: h.Copy},
			Status: h.status(), Until: election.Never, Blank: h.Blank, MayHaveMore: h.Awaited, Had: h.Had, Limit: h.Limit, Forgotten: h.Forgotten}
		if h.Log != nil {
			replica.Log = *h.Log
			// The epoch histories are not known here. A log whose last record was committed in its own epoch prevails over the ISR.
			isCommitted := r.Committed != nil && r.Committed.End >= h.Log.End && KnownEpoch(r.Committed.Epoch) == h.Log.Last
			p.Restored = p.Restored || isCommitted && !h.InSync
		}
		p.Replicas = append(p.Replicas, replica)
	}
	p.Restored = p.Restored || p.Logs().ShowRestore(r.LeaderEpoch)
	d := election.Decide(&p)
	return Decision{Leader: d.Elected, Waits: d.Awaited, Damaged: d.Lacking, MayHaveMissing: d.MayHaveMissing, Lacks: d.Lacks,
		LossAccepted: d.LossAccepted, Why: d.Why}
}

func (h Replica) status() election.Status {
	switch {
	case h.Pending:
		return election.BeingMeasured
	case h.Log != nil:
		return election.Measured
	case h.Retried:
		return election.Unmeasurable
	case h.WrittenOff:
		return election.WrittenOff
	case h.Failed:
		return election.Failed
	}
	return election.Offline
}
