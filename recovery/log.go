// Package recovery compares the logs of an offline partition's replicas. It decides which replica loses the fewest
// records as leader, and estimates how many are lost. The caller measures the logs.
//
// The ranking of logs, and the rules of the election after an outage, are those of the controller: see internal/model/election.
package recovery

import "baton/internal/model/election"

// NoEpoch is the last epoch of a log that never had a record.
const NoEpoch = election.NoEpoch

// SameCauseMS is how long before its leader a replica may have gone offline from the same cause, such as a power loss. An election waits for such a replica.
const SameCauseMS = 60_000

type (
	// Epochs is a range of possible leader epochs, from Min to Max inclusive.
	Epochs = election.Epochs
	// Log describes the log of a replica: its start, its end, and the leader epoch of its last record.
	Log = election.Log
	// HighWatermark is the last known high watermark of a partition and its leader epoch.
	HighWatermark = election.HighWatermark
	// EpochEntry is the start offset of a leader epoch in a log, as in Kafka's leader epoch cache.
	EpochEntry = election.EpochEntry
	// History is the newest part of a log's leader epoch history, oldest epoch first.
	History = election.History
	// Order is the result of comparing two logs.
	Order = election.Order
)

// The results of comparing two logs.
const (
	Unknown = election.Unknown // the epoch ranges allow more than one result
	Behind  = election.Behind  // the log lacks records of the other one, or ends in an older leader epoch
	Equal   = election.Equal   // the last records are the same
	Ahead   = election.Ahead   // the other log is behind
)

// KnownEpoch returns the range with one epoch.
func KnownEpoch(e int32) Epochs { return Epochs{Min: e, Max: e} }

// Compare returns how log a compares to log b: by the leader epoch of the last record, and then by the end. Its end alone orders a log
// whose records are all deleted.
func Compare(a, b Log) Order { return election.Compare(a, b) }

// SameRecords reports whether two logs certainly end with the same record, or end at the same offset and have no record left.
func SameRecords(a, b Log) bool { return election.SameRecords(a, b) }
