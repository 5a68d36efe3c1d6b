package loss

import (
	"cmp"
	"math"
	"slices"

	"baton/partition"
	"baton/partition/election"
)

// Several elections can lack the same records, and several Batons can find them missing. So each loss says which records it is about, and
// the verdict and the metric count a record once, however many losses name it.

// Range identifies the records that an entry calls certainly lost. The zero value says nothing about them.
type Range struct {
	End int64 `json:"end"` // they are the last ones before this offset
	// Era is the earliest era of leader epochs in which they can have been written. Records of different eras can have the same offsets.
	Era int32 `json:"era,omitempty"`
}

// from returns the offset of the first one of so many records.
func (r Range) from(records int64) int64 { return r.End - records }

// RangeBelow returns the range of the last records below a high watermark.
func RangeBelow(c *election.HighWatermark, records int64) Range {
	if c.End-records < c.Newest.Offset {
		return Range{End: c.End}
	}
	return Range{End: c.End, Era: election.Era(c.Newest.Epoch)}
}

// Lacked returns how many records a log lacks below a high watermark, and which. Either may be nil.
func Lacked(l *election.Log, c *election.HighWatermark) (records int64, r Range) {
	if l != nil {
		records = l.Lacks(c)
	}
	if records == 0 {
		return 0, Range{}
	}
	// They were written after its last record. That is certain only within one era, because a later one may continue another log.
	if r = RangeBelow(c, records); c.End-records == l.End && election.Era(l.Last.Min) == election.Era(c.Newest.Epoch) {
		r.Era = election.Era(c.Newest.Epoch)
	}
	return records, r
}

// IsApartFrom reports whether an entry provably names none of the last records of a range.
func (e *Entry) IsApartFrom(r Range, records int64) bool {
	return e.Range.End > 0 && r.End > 0 && (e.Range.End <= r.from(records) || r.End <= e.Range.from(e.Records))
}

// grow raises the number of an entry's lost records.
func (e *Entry) grow(records int64, r Range) {
	if records > e.Records {
		e.Records, e.Range = records, r
	}
}

// lastEra returns the latest era in which the lost records can have been written.
func (e *Entry) lastEra() int32 {
	if e.Election == nil || e.Election.Created == 0 {
		return math.MaxInt32
	}
	return election.Era(e.Election.LeaderEpoch)
}

// Certain returns how many records some entries have lost together, at least.
func Certain(entries []Entry) (records int64, exact bool) {
	byPartition := map[partition.ID][]Entry{}
	for _, e := range entries {
		byPartition[e.ID()] = append(byPartition[e.ID()], e)
	}
	for _, all := range byPartition {
		records += distinct(all)
	}
	return records, len(byPartition) == len(entries) && !slices.ContainsFunc(entries, func(e Entry) bool { return !e.Exact })
}

// distinct returns how many different records the entries of one partition name, at least. One without a range may name those of any other.
func distinct(all []Entry) (records int64) {
	largest := slices.MaxFunc(all, func(a, b Entry) int { return cmp.Compare(a.Records, b.Records) }).Records
	all = slices.DeleteFunc(all, func(e Entry) bool { return e.Range.End == 0 })
	slices.SortFunc(all, func(a, b Entry) int { return cmp.Compare(a.Range.Era, b.Range.Era) })
	for len(all) > 0 {
		n, lastEra := 1, all[0].lastEra()
		for ; n < len(all) && all[n].Range.Era <= lastEra; n++ {
			lastEra = max(lastEra, all[n].lastEra())
		}
		records, all = records+offsets(all[:n]), all[n:]
	}
	return max(records, largest)
}

// offsets returns how many offsets the ranges of some entries cover.
func offsets(all []Entry) (n int64) {
	slices.SortFunc(all, func(a, b Entry) int { return cmp.Compare(b.Range.End, a.Range.End) })
	below := int64(math.MaxInt64)
	for _, e := range all {
		from := e.Range.from(e.Records)
		n, below = n+max(0, min(below, e.Range.End)-from), min(below, from)
	}
	return n
}

// olderDiskLeads handles an election whose leader has other records at the offsets of those that it lacks. Its log is from an earlier era
// then, and may have brought back what the elections since have lost.
func (ed *editor) olderDiskLeads(e Entry) {
	if e.Records == 0 || e.Range.Era == 0 || e.Election.Vouched <= e.Range.End-e.Records {
		return
	}
	for _, i := range ed.places[e.ID()] {
		if old := &ed.List[i]; old.lastEra() < e.Range.Era && old.Range.End > 0 && old.Range.End <= e.Election.Vouched {
			old.Records, old.Range, old.Exact = 0, Range{}, false
		}
	}
}

// First returns the offset from which records are certainly missing, if that is known.
func (e Entry) First() (offset int64, known bool) {
	return max(0, e.Range.from(e.Records)), e.Records > 0 && e.Range.End > 0
}
