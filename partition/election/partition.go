package election

import (
	"math"

	"baton/internal/clock"
	"baton/isr"
)

// Partition is all that is known of a partition whose ISR proves nothing, because its members may have restarted since it was written.
type Partition struct {
	Replicas  []Replica // in preference order
	HasLeader bool      // the state still names a leader
	ISR       isr.Set
	// Damaged are the replicas that the state marks, because they were in sync and have lost a part of their records. LostRecords: it says
	// that all members of the ISR have lost records.
	Damaged     isr.Set
	LostRecords bool
	// Restored: a replica has later leader epochs than the state, so the ISR vouches for no record. MayBeRestored: the state may be from a
	// backup of ZooKeeper, so any replica may have led since.
	Restored, MayBeRestored bool

	// Committed is the highest known high watermark, nil if there is none. Sampled: one that a leader has had is known. That of a restarted
	// replica proves less, because it falls with the end of the log.
	Committed *HighWatermark
	Sampled   bool

	// KafkasLeader is the replica that Kafka's controller would elect among the online in-sync replicas whose logs cannot be measured, or -1.
	KafkasLeader int32
	// ReplacesForgotten: an operator has forgotten the brokers of all in-sync replicas. Requested: one has asked for an unclean election.
	ReplacesForgotten, Requested bool

	// SettingsUnread: the topic's settings are not known yet, and so neither are MinISR, Ends.ShortWait and Ends.CleanOnly.
	SettingsUnread bool
	// MinISR is min.insync.replicas: a record that was acknowledged with acks=all was on at least this many replicas. It is 0 or less if
	// that does not hold for the existing records.
	MinISR int

	Now  Millis
	Ends Deadlines
}

// Millis is a time on the caller's clock.
type Millis = clock.Millis

// Never is the end of a wait that has not begun, or that does not end.
const Never Millis = math.MaxInt64

// SameCauseMS is how long before its leader a replica may have gone offline from the same cause, such as a power loss. An election waits
// for such a replica.
const SameCauseMS = 60_000

// Deadlines are the times from which a decision can change without any other event.
type Deadlines struct {
	ShortWait Millis // from then on, an online in-sync replica that shows no loss counts as having all committed records
	LongWait  Millis // from then on, no offline replica is awaited
	CleanOnly Millis // from then on, a request or the topic's settings allow an unclean election
}

// Replica is one replica. Of ReplicaLog, the log itself is set only if the status is Measured.
type Replica struct {
	ReplicaLog
	Status Status
	// Until is the end of the time that the broker has for an answer about its log.
	Until Millis
	// KeptRunning: its process has run since the replica was in sync, so the log has all committed records. Leads: it says that it still
	// leads, and no replica has shown a later leader epoch.
	KeptRunning, Leads bool
	// ActsAsLeader: it says that it leads, in whichever epoch. InNewestEpoch: its last record has the newest epoch that is known.
	ActsAsLeader, InNewestEpoch bool

	// Damaged: an earlier comparison has proved that the measured log has lost records.
	Damaged bool
	// Blank: none of the broker's measured logs has ever had a record, as with new disks.
	Blank bool

	// MayHaveMore: it was in sync until shortly before the leader failed, so its unknown log may have records that the others have lost.
	MayHaveMore bool
	// LikeOffline: the log is Unmeasurable, and is awaited like that of an offline replica even after Until.
	LikeOffline bool
	// GrownTo is where an Unmeasurable log has ended while clients wrote to it, 0 if that is not why its measurement has failed.
	GrownTo int64
	// Had is the last measured log of a replica that is offline again. MayHaveGrown: its process knew a leader then.
	Had          *Log
	MayHaveGrown bool
	// Limit is an offset above which an offline replica has no committed record, because it had left the ISR when the leader's high
	// watermark was there. It is nil if no such offset is known.
	Limit *HighWatermark
	// Forgotten: an operator has said that the broker will not return.
	Forgotten bool
}

// Status says whether the log of a replica is known, or why it is not.
type Status uint8

const (
	// Offline: the broker is not registered, or is suspected.
	Offline Status = iota
	// Failed: the log directory has failed, so the log cannot be read before somebody repairs it and restarts the broker.
	Failed
	// WrittenOff: the broker is forgotten, and the operator has accepted the loss of the records that only it has.
	WrittenOff
	// BeingMeasured: the broker is online and has not answered yet, but still has time to.
	BeingMeasured
	// Unmeasurable: the broker is online, and the measurement has failed or has had its time. It is tried again.
	Unmeasurable
	// Measured: the broker is online, and its log is known.
	Measured
)

// IsOnline reports whether the replica can be elected.
func (s Status) IsOnline() bool { return s >= BeingMeasured }

// logsIn returns the measured logs, in the memory of a list that is not needed any more.
func (p *Partition) logsIn(memory []ReplicaLog) Logs {
	logs := Logs{All: memory[:0], Restored: p.Restored}
	for i := range p.Replicas {
		if r := &p.Replicas[i]; r.Status == Measured {
			logs.All = append(logs.All, r.ReplicaLog)
		}
	}
	return logs
}

// Replica returns the replica on a broker, nil if there is none.
func (p *Partition) Replica(id int32) *Replica {
	for i := range p.Replicas {
		if p.Replicas[i].ID == id {
			return &p.Replicas[i]
		}
	}
	return nil
}
