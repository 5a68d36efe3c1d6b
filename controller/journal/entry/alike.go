package entry

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"baton/partition"
)

// A broker failure can cause tens of thousands of decisions and as many outcomes, of which only some tens differ in more than partition and
// write. So an entry on disk has only the first of several equal rows in full; the others refer to it. Parse restores the full rows, so that
// readers do not see this form.

// Alike has the partitions of a topic whose decisions or outcomes equal earlier ones in the same entry, except for the number of the write.
// Rows has one row for each partition, in the order of the writes and separated by spaces: NUMBER:INDEX+GAP. INDEX is the position of the
// equal row in the entry's Decisions, or in its Outcomes. It is omitted if it is the same as in the previous row, or 0 in the first row. GAP
// is the number of writes between this row and the previous one, omitted if it is 0.
type Alike struct {
	Topic string `json:"topic"`
	Write uint64 `json:"write"` // of the first row
	Rows  string `json:"rows"`
}

// alikeBuilder collects the rows of an entry.
type alikeBuilder struct {
	list  []Alike
	rows  strings.Builder // Alike.Rows of the whole list, without separators
	from  int             // start of the last Alike's rows
	index int             // INDEX of the previous row
	next  uint64          // the write after that of the previous row
}

func (a *alikeBuilder) add(id partition.ID, write uint64, index int) {
	if n := len(a.list); n == 0 || a.list[n-1].Topic != id.Topic || write < a.next {
		a.finish()
		a.list = append(a.list, Alike{Topic: id.Topic, Write: write})
		a.from, a.index, a.next = a.rows.Len(), 0, write
	} else {
		a.rows.WriteByte(' ')
	}
	var number [20]byte
	a.rows.Write(strconv.AppendInt(number[:0], int64(id.Number), 10))
	if index != a.index {
		a.rows.Write(strconv.AppendInt(append(number[:0], ':'), int64(index), 10))
	}
	if gap := write - a.next; gap > 0 {
		a.rows.Write(strconv.AppendUint(append(number[:0], '+'), gap, 10))
	}
	a.index, a.next = index, write+1
}

// finish returns the collected rows.
func (a *alikeBuilder) finish() []Alike {
	if n := len(a.list); n > 0 {
		a.list[n-1].Rows = a.rows.String()[a.from:]
	}
	return a.list
}

// each calls f for every row.
func (a *Alike) each(f func(partition string, write uint64, index int) error) error {
	index, next := 0, a.Write
	for row := range strings.SplitSeq(a.Rows, " ") {
		rest, gap, hasGap := strings.Cut(row, "+")
		number, indexText, hasIndex := strings.Cut(rest, ":")
		_, err := strconv.ParseInt(number, 10, 32)
		if hasIndex && err == nil {
			index, err = strconv.Atoi(indexText)
		}
		if hasGap && err == nil {
			var n uint64
			n, err = strconv.ParseUint(gap, 10, 64)
			next += n
		}
		if err == nil {
			err = f(a.Topic+"-"+number, next, index)
		}
		if err != nil {
			return fmt.Errorf("%s: %q: %w", a.Topic, row, err)
		}
		next++
	}
	return nil
}

// Parse is the inverse of Append. The result has no Alike, but all Decisions and Outcomes in full.
func Parse(text []byte) (Entry, error) {
	var e Entry
	if err := json.Unmarshal(text, &e); err != nil {
		return e, err
	}
	decisions, outcomes := len(e.Decisions), len(e.Outcomes)
	for i := range e.Alike {
		err := e.Alike[i].each(func(partition string, write uint64, index int) error {
			switch {
			case index >= 0 && index < decisions:
				d := e.Decisions[index]
				d.Partition, d.Write = partition, write
				e.Decisions = append(e.Decisions, d)
			case index >= 0 && index < outcomes:
				o := e.Outcomes[index]
				o.Partition, o.Write = partition, write
				e.Outcomes = append(e.Outcomes, o)
			default:
				return fmt.Errorf("row %d, which it refers to, is missing", index)
			}
			return nil
		})
		if err != nil {
			return e, err
		}
	}
	if len(e.Alike) > 0 { // restores the order of the decisions, which have ascending Writes
		slices.SortStableFunc(e.Decisions, func(a, b Decision) int { return cmp.Compare(a.Write, b.Write) })
		slices.SortStableFunc(e.Outcomes, func(a, b Outcome) int { return cmp.Compare(a.Write, b.Write) })
		e.Alike = nil
	}
	return e, nil
}
