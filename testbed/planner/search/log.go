package search

import (
	"math/bits"

	"baton/epoch"
	"baton/partition/election"
)

const (
	// initialRecords are acknowledged and flushed before a run begins. No later record is flushed.
	initialRecords = 12
	// batch is how many records a producer writes at once. It is more than the oldest records that any broker loses.
	batch      = 6
	maxRecords = initialRecords + MaxFaults*batch
	recordSize = 8 << 20
)

// log is the log of a replica. It has the records from start on.
type log struct {
	start, end int
	records    [maxRecords]record
}

type record struct{ id, epoch uint8 }

// recordSet has a bit for the id of each record.
type recordSet uint64

func (s recordSet) count() int { return bits.OnesCount64(uint64(s)) }

// below returns the records of the log below an offset.
func (l *log) below(offset int) (s recordSet) {
	for i := l.start; i < min(offset, l.end); i++ {
		s |= 1 << l.records[i].id
	}
	return s
}

func (l *log) all() recordSet { return l.below(l.end) }

func (l *log) append(id int, in epoch.Leader) {
	l.records[l.end] = record{uint8(id), uint8(in)}
	l.end++
}

// parted returns the offset up to which two logs come from the same leaders.
func (l *log) parted(other *log) (n int) {
	for n < min(l.end, other.end) && l.records[n] == other.records[n] {
		n++
	}
	return n
}

// follow truncates the log to the leader's, and copies the records below an offset. Like a real follower, it deletes the records before
// the leader's start, and never fetches those before its own.
func (l *log) follow(leader *log, upTo int) {
	common := l.parted(leader)
	l.records, l.end = leader.records, max(common, upTo, leader.start)
	l.start = max(min(l.start, common), leader.start)
}

func (l *log) measure() *election.Log {
	last := election.KnownEpoch(election.NoEpoch)
	if l.end > 0 {
		last = election.KnownEpoch(int32(l.records[l.end-1].epoch))
	}
	return &election.Log{Start: int64(l.start), End: int64(l.end), Last: last}
}
