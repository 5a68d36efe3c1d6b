package outbox

import (
	"baton/internal/clock"
	"baton/partition"
)

// Fact is something that a broker has said, or that follows from it, and that concerns decisions or operators. It is one of the types in
// this file.
type Fact interface{ fact() }

// Problem is for operators: a broker has rejected something, or accepts it again.
type Problem struct {
	Broker    int32
	Partition partition.ID // the partition that the problem is about, if any
	Text      string
	Alarm     bool // an operator has to act
}

// StaleEpoch: a broker has rejected a request because of its broker epoch or, if OfController is set, its controller epoch.
type StaleEpoch struct{ OfController bool }

// DeletionsConfirmed: a broker has removed deleted partitions of some topics from its metadata.
type DeletionsConfirmed struct{ Topics []string }

// ReplicaDeleted is a broker's answer to DeleteReplica.
type ReplicaDeleted struct {
	Broker int32
	ID     partition.ID
	Code   int16
	Tag    any
}

// NeedsEpoch: a follower has stored a partition's leader epoch without starting to fetch. It ignores the partition until there is a new
// one.
type NeedsEpoch struct{ ID partition.ID }

// EpochKnown: a broker has answered the first request with a leader epoch which this controller has written that it already knows this
// epoch or a later one. So ZooKeeper has lost a state that the broker was sent.
type EpochKnown struct {
	Broker int32
	ID     partition.ID
	Late   bool // a later leader epoch has been decided since that request was sent
}

// PartitionErrors are the partitions of a LeaderAndIsr with Sent partitions that a broker has not simply accepted, sorted by name.
type PartitionErrors struct {
	Broker int32
	Sent   int
	Errors []PartitionError
}

// PartitionError is a partition of a LeaderAndIsr that a broker has not simply accepted. Code 0 is for a replica whose log directory had
// failed. The outbox sends the partition again after each code except 0, KAFKA_STORAGE_ERROR and INCONSISTENT_TOPIC_ID. After
// INCONSISTENT_TOPIC_ID, the caller can ask for that with Retry.
type PartitionError struct {
	ID      partition.ID
	Code    int16
	Missing bool // the response does not name the partition

	slot     int32
	isNew    bool
	failures int
}

// LogsOpened says that a broker has opened the logs of withheld replicas whose leaders are online. Within is the time that is left to
// measure them.
type LogsOpened struct {
	Broker int32
	IDs    []partition.ID
	Within clock.Millis
}

// WithholdingEnded: a withheld replica was released before its log was measured. Why is empty if the broker does not host the partition any
// more.
type WithholdingEnded struct {
	Broker int32
	ID     partition.ID
	Why    string
}

func (Problem) fact()            {}
func (StaleEpoch) fact()         {}
func (DeletionsConfirmed) fact() {}
func (ReplicaDeleted) fact()     {}
func (EpochKnown) fact()         {}
func (NeedsEpoch) fact()         {}
func (PartitionErrors) fact()    {}
func (LogsOpened) fact()         {}
func (WithholdingEnded) fact()   {}
