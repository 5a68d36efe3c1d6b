package election

import (
	"cmp"
	"fmt"
)

// NoEpoch is the last epoch of a log that never had a record.
const NoEpoch int32 = -1

// Epochs is a range of possible leader epochs, from Min to Max inclusive.
type Epochs struct{ Min, Max int32 }

// KnownEpoch returns the range with one epoch.
func KnownEpoch(e int32) Epochs { return Epochs{Min: e, Max: e} }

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

// IsEmpty reports whether the log has no record, because it never had one or because all are deleted.
func (l Log) IsEmpty() bool { return l.Start >= l.End }

// ShowsRestore reports whether the log has records of a partition state's leader epoch, although that state has no leader, or of a later
// one. That is only possible if ZooKeeper was restored from a backup.
func (l Log) ShowsRestore(leaderEpoch int32) bool { return !l.IsEmpty() && l.Last.Min >= leaderEpoch }

// HighWatermark is the last known high watermark of a partition and its leader epoch. If the log of an in-sync
// replica ends before it, in the same or an older epoch, the replica has lost records.
type HighWatermark struct {
	End   int64
	Epoch int32
	// Newest says that the records from its offset up to End have at least its leader epoch. A log from an older disk can be longer than
	// End, and still lack them. The zero value says nothing.
	Newest EpochEntry
}

// KeptUpTo returns up to which offset a log can have the committed records, given its end and the leader epoch of its last record.
func (c *HighWatermark) KeptUpTo(end int64, lastEpoch int32) int64 {
	if lastEpoch != NoEpoch && lastEpoch < c.Newest.Epoch {
		return min(end, c.Newest.Offset)
	}
	return end
}

// Higher returns the higher one of a sample and the high watermark in a state. Each may be nil.
func Higher(sampled, stored *HighWatermark) *HighWatermark {
	if stored != nil && (sampled == nil || sampled.End < stored.End) {
		return stored
	}
	return sampled
}

// Reaches reports whether a log has all records up to a high watermark.
func (l *Log) Reaches(c *HighWatermark) bool { return l.Lacks(c) == 0 }

// Lacks returns how many records up to a high watermark a log lacks, at least. That is 0 if the high watermark is nil.
func (l *Log) Lacks(c *HighWatermark) int64 {
	switch {
	case c == nil || l.Last.Min > c.Epoch:
		return 0
	case l.IsEmpty():
		return max(0, c.End-l.End)
	}
	return max(0, c.End-c.KeptUpTo(l.End, l.Last.Max))
}

// EpochEntry is the start offset of a leader epoch in a log, as in Kafka's leader epoch cache.
type EpochEntry struct {
	Epoch  int32
	Offset int64
}

// History is the newest part of a log's leader epoch history, oldest epoch first. Each epoch ends where the next one
// starts, and the last one at the log end offset.
type History []EpochEntry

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

// Compare returns how log a compares to log b in Kafka's order (KIP-966): by the leader epoch of the last record, and then by the end.
// Brokers delete only committed records, so its end alone orders a log whose records are all deleted.
func Compare(a, b Log) Order {
	if a.Last.Known() && a.Last == b.Last || a.IsEmpty() || b.IsEmpty() {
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

// neverAhead reports whether a is not ahead of b for any epochs in their ranges.
func neverAhead(a, b Log) bool {
	return a.Last.Max < b.Last.Min || a.Last.Max == b.Last.Min && a.End <= b.End
}

// SameRecords reports whether two logs certainly end with the same record, or end at the same offset and have no record left.
func SameRecords(a, b Log) bool { return Compare(a, b) == Equal && a.IsEmpty() == b.IsEmpty() }
