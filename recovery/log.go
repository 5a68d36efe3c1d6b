// Package recovery compares the logs of an offline partition's replicas. It decides which replica loses the fewest
// records as leader, and estimates how many are lost. The caller measures the logs.
//
// Logs are compared by the leader epoch of their last record, then by their log end offset, as Kafka's followers and
// KIP-966 compare them. If the last records have the same epoch, they come from the same leader, so the longer log
// has all records of the shorter one. If the epochs differ, the log with the later epoch has all records that were
// committed before that epoch. The other log can be longer with records that were not, so an offset alone proves nothing.
//
// For some logs only a range is known for the last epoch. Then one log is ahead of another only if it is so for every
// epoch in the range.
package recovery

import (
	"cmp"
	"fmt"
)

// NoEpoch is the last epoch of a log that never had a record.
const NoEpoch int32 = -1

// SameCauseMS is how long before its leader a replica may have gone offline from the same cause, such as a power loss. An election waits for such a replica.
const SameCauseMS = 60_000

// Epochs is a range of possible leader epochs, from Min to Max inclusive.
type Epochs struct{ Min, Max int32 }

// KnownEpoch returns the range with one epoch.
func KnownEpoch(e int32) Epochs { return Epochs{e, e} }

// Known reports whether the range has only one epoch.
func (e Epochs) Known() bool { return e.Min == e.Max }

// String returns the epoch or the range.
func (e Epochs) String() string {
	if e.Known() {
		return fmt.Sprint(e.Min)
	}
	return fmt.Sprintf("%d…%d", e.Min, e.Max)
}

// Log describes the log of a replica.
type Log struct {
	Start, End int64  // log start offset and log end offset
	Last       Epochs // leader epoch of the last record
}

// Order is the result of comparing two logs.
type Order int

const (
	// Unknown: the epoch ranges allow more than one result.
	Unknown Order = iota
	// Behind: the log lacks records of the other one, or ends in an older leader epoch.
	Behind
	// Equal: the last records are the same.
	Equal
	// Ahead: the other log is behind.
	Ahead
)

// Compare returns how log a compares to log b.
func Compare(a, b Log) Order {
	if a.Last.Known() && a.Last == b.Last {
		return [...]Order{Behind, Equal, Ahead}[cmp.Compare(a.End, b.End)+1]
	}
	switch aNeverAhead, bNeverAhead := neverAhead(a, b), neverAhead(b, a); {
	case aNeverAhead && !bNeverAhead:
		return Behind
	case bNeverAhead && !aNeverAhead:
		return Ahead
	}
	return Unknown
}

// SameRecords reports whether two logs certainly end with the same record. Brokers delete only committed records, so that is also true of
// logs that end at the same offset and whose records are all deleted.
func SameRecords(a, b Log) bool {
	return Compare(a, b) == Equal || a.End == b.End && a.Start == a.End && b.Start == b.End
}

// neverAhead reports whether a is not ahead of b for any epochs in their ranges.
func neverAhead(a, b Log) bool {
	return a.Last.Max < b.Last.Min || a.Last.Max == b.Last.Min && a.End <= b.End
}
