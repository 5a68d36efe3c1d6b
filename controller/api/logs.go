package api

import (
	"baton/cluster"
	"baton/epoch"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/loss"
)

// GapsRead has the replicas whose gaps are new, have changed or have ended, and those that were read for the first time.
type GapsRead struct {
	Replicas []GapRead
	// Silent are the brokers that have not answered in time about a replica that an election waits for. A refusal is an answer.
	Silent []int32
}

func (GapsRead) event() {}

// GapRead is what the start of one replica's log has shown.
type GapRead struct {
	ID      partition.ID
	Created int64 // the czxid of the topic's znode
	Broker  int32
	// BrokerEpoch is the registration under which the log was read; 0: the current one.
	BrokerEpoch epoch.Broker
	// Was is the gap in the image before the logs were read, and Is replaces it. The zero value is a complete log.
	Was, Is partition.Gap
}

// AwaitedStart is a replica that an election waits for.
type AwaitedStart struct {
	ID     partition.ID
	Broker int32
}

// Measured answers a Measure. A log that it leaves out counts as not answered.
type Measured struct {
	Token uint64
	Logs  []MeasuredLog
}

func (Measured) event() {}

// MeasuredLog is the result for one replica's log. If it could not be measured, Log is nil and Silent says why.
type MeasuredLog struct {
	Broker int32
	ID     partition.ID
	Log    *election.Log
	Silent string
	// Parted is the diverging offset: up to it, the log has the same records as that of AskedLog.Leader.
	Parted int64
	// WasSent: the broker's process was sent a leader of the partition, and Sent is that leader's epoch. A process that has just started was
	// sent none.
	WasSent bool
	Sent    epoch.Leader
	// Newer is the leader epoch of the last record, if it is above AskedLog.Epoch, as after ZooKeeper was restored from an older copy. Then
	// Log is nil.
	Newer epoch.Leader
	// High is the replica's own high watermark. Records below it were committed.
	High int64
	// History has the newest leader epochs of the log, if AskedLog.Epochs has asked for them. If they cannot be read, Log is nil.
	// It is a pointer so that results can be compared with ==, as released.
	History *election.History
	// GrownTo is the last end of a log that has grown during the measurement, as on a busy partition. Then Log is nil.
	GrownTo int64
	// Leads: the broker leads the partition in the epoch Sent. This is only asked if the log has grown, or if AskedLog.Epoch is
	// math.MaxInt32.
	Leads bool
	// LeastLost is how many committed records were lost, at least, when AskedLog.Leader was elected.
	LeastLost int64
	// LeaderWasEmpty: the log of AskedLog.Leader had no record when its epoch began.
	LeaderWasEmpty bool
	// Committed is the last known high watermark of the partition, nil if none is known. CommittedAge is how long before the measurement its
	// leader was asked for it, 0 if that is not known.
	Committed    *election.HighWatermark
	CommittedAge Millis
	// Stored: Committed is from a file that an earlier process has written. It can prove a loss, but may be far below the last one.
	Stored bool
}

// LeaderEpochs returns History, or nil if it was not read.
func (l *MeasuredLog) LeaderEpochs() election.History {
	if l.History == nil {
		return nil
	}
	return *l.History
}

// Measure asks online brokers what the logs of their replicas contain. Exactly one Measured with the same Token answers it. Logs that are
// not measured Within that time count as not answered. Both the code that asks the brokers and the machine check the time.
type Measure struct {
	Token  uint64 // unique during the machine's life
	Asks   []Ask  // one for each broker
	Within Millis
}

// Ask is the question to one broker.
type Ask struct {
	Broker cluster.Broker // the registration that is asked
	Logs   []AskedLog
}

// AskedLog is one replica's log. None of its records has a leader epoch above Epoch. If Leader is not nil, it leads in that epoch, and the
// log is compared with the leader's.
type AskedLog struct {
	ID     partition.ID
	Epoch  epoch.Leader
	Leader *cluster.Broker
	Epochs bool // also read where the log's leader epochs begin, which takes further requests
}

// ElectionLoss is what an election has proved, and what it has risked.
type ElectionLoss struct {
	ID partition.ID
	loss.Election
	Unclean bool
	// Records is how many committed records the leader lacks, at least. They begin at the offset End.
	Records, End int64
	Range        loss.Range
	// Unreached is set instead if the leader may have fetched the records since it was measured. It is the high watermark that its log had
	// not reached. The first sample after the election shows whether records below it are lost.
	Unreached *election.HighWatermark
}

// Entry returns the loss as it is recorded.
func (l *ElectionLoss) Entry() loss.Entry {
	return loss.Entry{Topic: l.ID.Topic, Partition: l.ID.Number, Records: l.Records, Range: l.Range, Unclean: l.Unclean,
		Election: new(l.Election)}
}

// PassedOverReplica is a replica that an earlier active Baton has not waited for.
type PassedOverReplica = loss.PassedOver

// Returned is the result of comparing the log of a replica that an election has passed over.
type Returned struct {
	Measured bool
	// If Measured: the leader does not have Lost offsets below a high watermark, and Beyond others, which may never have been acknowledged.
	Lost, Beyond int64
	Range        loss.Range // of Lost
	MayBeForeign bool       // see loss.Compared
	// Intact: nothing shows that its own log has lost records, so no more than these are lost.
	Intact bool
	// MayLead: it leads, or the partition needs another leader, so it may bring back the records that an election has lost.
	MayLead bool
	Text    string
	// SinceEpoch is the leader epoch before the first election that has passed it over.
	SinceEpoch epoch.Leader
}

// Compared returns the result as it is recorded, except for its time.
func (r *Returned) Compared(id partition.ID, broker int32) loss.Compared {
	return loss.Compared{ID: id, Broker: broker, SinceEpoch: int32(r.SinceEpoch), Measured: r.Measured, Intact: r.Intact,
		Lost: r.Lost, Range: r.Range, Beyond: r.Beyond, MayBeForeign: r.MayBeForeign, MayLead: r.MayLead}
}
