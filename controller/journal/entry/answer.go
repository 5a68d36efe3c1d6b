package entry

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"baton/internal/phrase"
)

// Info describes a journal on this disk: that of this process, that of an earlier one, or a copy of another Baton's.
type Info struct {
	Origin string `json:"origin"`
	First  uint64 `json:"first"`
	Last   uint64 `json:"last"`
	Bytes  int64  `json:"bytes"`
	Live   bool   `json:"live,omitempty"` // this process is writing it
}

// Answer has the entries that a Filter selects from the journals of one or more Batons.
type Answer struct {
	Entries  []Entry   `json:"entries"` // oldest first
	Journals []Holding `json:"journals"`
	// Unreached names the Batons that could not be reached, and why.
	Unreached []string `json:"unreached"`
	// Missing describes gaps in the Journals, and entries that a Baton could not write or has not got back yet.
	Missing []string `json:"missing"`
	// Gone names the Batons that are not running, and up to which entry their journals are available.
	Gone []string `json:"gone"`
	// CutAt is the time of the newest entry for which the answer has no room; absent: there is none.
	CutAt time.Time `json:"cutAt,omitzero"`
}

// Holding describes which entries of a journal are available.
type Holding struct {
	Origin  string      `json:"origin"`
	Ranges  [][2]uint64 `json:"ranges"` // first and last numbers of entries, in order
	LastAt  time.Time   `json:"lastAt"`
	Damaged int         `json:"damaged,omitempty"` // records that could not be read
	// Unwritten describes the newest entries if its Baton cannot write them.
	Unwritten string `json:"unwritten,omitempty"`
}

// Saw adds the number of an available entry. Numbers must be added in ascending order.
func (h *Holding) Saw(seq uint64) {
	if n := len(h.Ranges); n > 0 && h.Ranges[n-1][1]+1 == seq {
		h.Ranges[n-1][1] = seq
		return
	}
	h.Ranges = append(h.Ranges, [2]uint64{seq, seq})
}

// Merge combines the answers of several Batons to one filter. It removes duplicates, because Batons copy each other's journals.
func Merge(f Filter, answers ...Answer) Answer {
	out := Answer{Entries: []Entry{}, Journals: []Holding{}, Unreached: []string{}, Missing: []string{}, Gone: []string{}}
	byOrigin := map[string]*Holding{}
	for _, a := range answers {
		out.Entries = append(out.Entries, a.Entries...)
		out.Unreached = append(out.Unreached, a.Unreached...)
		out.Gone = append(out.Gone, a.Gone...)
		out.Cut(a.CutAt)
		for _, h := range a.Journals {
			if byOrigin[h.Origin] == nil {
				byOrigin[h.Origin] = &Holding{Origin: h.Origin}
			}
			byOrigin[h.Origin].merge(h)
		}
	}
	slices.SortStableFunc(out.Entries, byTime)
	out.Entries = slices.CompactFunc(out.Entries, func(a, b Entry) bool { return a.Origin == b.Origin && a.Seq == b.Seq })
	out.Entries = f.newest(out.Entries)
	out.FitRows()
	if isFull := f.Limit > 0 && len(out.Entries) == f.Limit; isFull && !out.Entries[0].At.Before(out.CutAt) {
		out.CutAt = time.Time{} // the limit leaves those out anyway
	} else if !out.CutAt.IsZero() {
		out.Entries = slices.DeleteFunc(out.Entries, func(e Entry) bool { return e.At.Before(out.CutAt) })
		out.Missing = append(out.Missing, fmt.Sprintf("entries up to %s, because an answer has at most %s rows. Ask for them with --until",
			out.CutAt.UTC().Format(time.RFC3339Nano), phrase.Thousands(MaxRows)))
	}
	for _, origin := range slices.Sorted(maps.Keys(byOrigin)) {
		h := byOrigin[origin]
		out.Journals = append(out.Journals, *h)
		out.Missing = append(out.Missing, h.missing()...)
	}
	for i := range out.Entries {
		if e := &out.Entries[i]; e.Kind == Dropped {
			out.Missing = append(out.Missing, e.Text)
		}
	}
	slices.Sort(out.Unreached)
	return out
}

// MaxRows limits the partitions, notes and other rows in an answer. Each takes about 400 bytes as JSON.
const MaxRows = 30_000

// Rows returns how many rows an entry has.
func (e *Entry) Rows() int {
	return max(1, len(e.Decisions)+len(e.Outcomes)+len(e.Notes)+len(e.Partitions)/topicsInRow+len(e.Refused)/topicsInRow)
}

// topicsInRow is how many topics of a request take as much room as a decision.
const topicsInRow = 8

// Cut notes that an entry of some time is left out.
func (a *Answer) Cut(at time.Time) {
	if at.After(a.CutAt) {
		a.CutAt = at
	}
}

// FitRows leaves out the oldest entries beyond MaxRows, but never the newest one.
func (a *Answer) FitRows() {
	rows := 0
	for i := len(a.Entries) - 1; i >= 0; i-- {
		if rows += a.Entries[i].Rows(); rows > MaxRows && i+1 < len(a.Entries) {
			a.Cut(a.Entries[i].At)
			a.Entries = slices.Delete(a.Entries, 0, i+1)
			return
		}
	}
}

func byTime(a, b Entry) int {
	if c := a.At.Compare(b.At); c != 0 {
		return c
	}
	return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Origin, b.Origin), cmp.Compare(a.Seq, b.Seq))
}

// newest returns the newest entries, up to the limit.
func (f Filter) newest(all []Entry) []Entry {
	if f.Limit > 0 && len(all) > f.Limit {
		return all[len(all)-f.Limit:]
	}
	return all
}

// merge adds the entries that another Baton has of the same journal.
func (h *Holding) merge(o Holding) {
	all := append(h.Ranges, o.Ranges...)
	slices.SortFunc(all, func(a, b [2]uint64) int { return cmp.Or(cmp.Compare(a[0], b[0]), cmp.Compare(a[1], b[1])) })
	out := [][2]uint64{}
	for _, r := range all {
		if n := len(out); n > 0 && r[0] <= out[n-1][1]+1 {
			out[n-1][1] = max(out[n-1][1], r[1])
			continue
		}
		out = append(out, r)
	}
	h.Ranges, h.Unwritten = out, cmp.Or(o.Unwritten, h.Unwritten)
	if o.LastAt.After(h.LastAt) {
		h.LastAt = o.LastAt
	}
}

// missing describes the gaps between the first and the last available entry.
func (h *Holding) missing() []string {
	var out []string
	for i := 1; i < len(h.Ranges); i++ {
		out = append(out, fmt.Sprintf("entries %d to %d of the journal %s", h.Ranges[i-1][1]+1, h.Ranges[i][0]-1, h.Origin))
	}
	if h.Unwritten != "" {
		out = append(out, h.Unwritten)
	}
	return out
}
