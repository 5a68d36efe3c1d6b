package api

import (
	"baton/epoch"
	"baton/partition"
)

// BrokerHistory is the content of /baton/brokers. Its times are durations before it was written.
type BrokerHistory struct {
	ControllerEpoch epoch.Controller // the epoch of the controller that wrote the history
	// Seen is when the cluster was seen alive last. It is above 0 if a Baton wrote this right after its claim, or while replicated partitions
	// were offline. None of these has lost its leader earlier.
	Seen Millis
	// Offline has the offline brokers with replicas, and Registered those that have registered in the minute before. A broker in both lists
	// was offline between these two times.
	Offline, Registered []BrokerSince
	// Unknown are ids in assignments that were never a broker's.
	Unknown []int32
	// Uncompared are the brokers that have been offline since another controller was active.
	Uncompared []int32
	// LossFor is how much longer elections take the long wait, because a log has lost records.
	LossFor Millis
	// ListsFor is how much longer empty partitions wait for the lists of all brokers, because one of them may have moved.
	ListsFor Millis
	// Compared has how far the registered brokers have come, while logs are compared.
	Compared []ComparedBroker
	// Interrupted has when partitions have waited beside brokers that have failed since, while partitions are offline.
	Interrupted []InterruptedWait
	// Incomplete has the replicas that elections avoid.
	Incomplete []IncompleteReplicas
	// Removed has the replicas that brokers have yet to delete.
	Removed []RemovedReplica
	// Deletions has what brokers have yet to do about deleted topics.
	Deletions []PendingDeletion
	// JobFromBackup: the open job may have come from a backup of ZooKeeper. It neither deletes nor continues a log that it finds.
	JobFromBackup bool
	Age           Millis // the time since it was written; only set when it is read
	// InDoubt: a broker has failed again whose logs were measured, so a Baton that inherits a wait has to take the long one.
	InDoubt bool
	// MinISR is the last Answers.LowestMinISR, 0 if no Baton has known it. MinISRFor is how long it has not been raised.
	MinISR    int32
	MinISRFor Millis
}

// BrokerSince is a broker, and since when something is true of it.
type BrokerSince struct {
	ID  int32
	For Millis
}

// SaveBrokerHistory writes /baton/brokers.
type SaveBrokerHistory struct{ BrokerHistory }

func (SaveBrokerHistory) write() {}

// ComparedBroker is how far a registration of a broker has come since partitions wait for its logs. The times are durations before the
// history was written, and -1 for what has not happened.
type ComparedBroker struct {
	ID    int32
	Epoch epoch.Broker
	// Awaited is since when its logs are wanted, Acknowledged since when it can be asked for them, and Known since when one is known.
	// If Awaited is after Acknowledged, it is the first claim that the broker has not answered since.
	Awaited, Acknowledged, Known Millis
	Failed                       bool // its last measurement has failed for some log
	HasRecords                   bool // one of its measured logs has a record
}

// InterruptedWait is a time in which a broker was online and measured, and partitions have waited for other replicas.
type InterruptedWait struct {
	ID         int32
	Began, For Millis // how long before the history was written it has begun, and how long it has lasted
}

// RemovedReplica is a replica that Baton has removed from an assignment, and whose deletion its broker has not confirmed. It may be
// recorded ahead of that, so it counts only if the assignment lacks it.
type RemovedReplica struct {
	ID      partition.ID
	Created int64 // the czxid of the topic's znode
	Broker  int32
	// InFailedDir: the broker has answered that the log is in a failed directory.
	InFailedDir bool
}

// PendingDeletion is some partitions of a deleted topic whose deletion a broker has not confirmed.
type PendingDeletion struct {
	Broker     int32
	Topic      string
	Partitions []int32
	// FailedIn is the registration that has the logs in a failed directory. It is 0 if none has, and -1 for an unknown one.
	FailedIn epoch.Broker
	// Metadata: the entry is about the broker's metadata, and deletes no log.
	Metadata bool
	// Exclusive: the writer gives the broker no later logs of these names while this entry is stored.
	Exclusive bool
}

// IncompleteReplicas are the replicas of one partition that lack records, although its state does not show that.
type IncompleteReplicas struct {
	ID      partition.ID
	Created int64 // the czxid of the topic's znode
	Gaps    partition.Gaps
	Copies  []int32 // Baton has added them, and has not seen them in sync
	// NeverInSync are the copies that certainly were in no ISR up to a version of the state.
	NeverInSync []int32
	UpTo        epoch.Partition
}
