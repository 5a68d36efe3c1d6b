package entry

import (
	"time"

	"baton/partition"
)

// Filter selects entries. Fields with the zero value do not limit the selection, except Tellings and Compared.
type Filter struct {
	Topic     string
	Partition *int32 // of Topic
	Since     time.Time
	Until     time.Time
	Limit     int  // maximum number of entries, the newest ones
	Tellings  bool // include requests to brokers and their responses
	Compared  bool // the entries of this kind instead of all others
	Important bool // for events: Limit leaves out the least important ones, instead of the oldest
}

// Of returns the filter for all entries about one partition.
func Of(id partition.ID) Filter {
	return Filter{Topic: id.Topic, Partition: &id.Number, Tellings: true}
}

// Selector applies a Filter to the entries of one journal, in their order. It keeps the selected requests, because the entry of a response
// does not have the partitions.
type Selector struct {
	f    Filter
	sent map[[2]uint64]bool // selected requests without a response yet, by controller epoch and ID
}

// Selector returns a new Selector. Each journal needs its own.
func (f Filter) Selector() *Selector {
	return &Selector{f: f, sent: map[[2]uint64]bool{}}
}

// MayMatch reports whether Select could select the entry with this text. It saves parsing most entries.
func (s *Selector) MayMatch(text []byte) bool {
	at, kind, ok := head(text)
	switch {
	case !ok: // written by another version
		return true
	case kind == Dropped: // only its duration says whether it began early enough
		return !s.f.Compared && !at.Before(s.f.Since)
	case (kind == Compared) != s.f.Compared, at.Before(s.f.Since), !s.f.Until.IsZero() && at.After(s.f.Until):
		return false
	case kind == Answered:
		return s.f.Tellings && (s.f.Topic == "" || len(s.sent) > 0)
	case kind == Sent && !s.f.Tellings:
		return false
	}
	return s.f.Topic == "" || kind != Role && kind != Command && mentions(text, kind, s.f.Topic, s.f.Partition)
}

// Select removes the parts of an entry that the filter does not select. ok is false if nothing is left.
func (s *Selector) Select(e Entry) (_ Entry, ok bool) {
	from := e.At
	if e.Kind == Dropped { // the gap may have had entries about any topic
		from = e.At.Add(-time.Duration(e.MS) * time.Millisecond)
	}
	if (e.Kind == Compared) != s.f.Compared || e.At.Before(s.f.Since) || !s.f.Until.IsZero() && from.After(s.f.Until) {
		return e, false
	}
	if !s.f.Tellings && (e.Kind == Sent || e.Kind == Answered) {
		return e, false
	}
	if s.f.Topic == "" || e.Kind == Dropped {
		return e, true
	}
	key := [2]uint64{uint64(uint32(e.Epoch)), e.ID}
	switch e.Kind {
	case Decided:
		e.Decisions = filtered(e.Decisions, func(d Decision) bool { return s.matches(d.Partition) })
		return e, len(e.Decisions) > 0
	case Learned:
		e.Outcomes = filtered(e.Outcomes, func(o Outcome) bool { return s.matches(o.Partition) })
		return e, len(e.Outcomes) > 0
	case Noted:
		e.Notes = filtered(e.Notes, func(n Note) bool { return s.matches(n.Partition) })
		return e, len(e.Notes) > 0
	case Sent:
		parts, ok := e.Partitions[s.f.Topic]
		if ok = ok && (s.f.Partition == nil || containsNumber(parts, *s.f.Partition)); ok {
			e.Partitions = map[string]string{s.f.Topic: parts}
			s.sent[key] = true
		}
		return e, ok
	case Answered:
		if !s.sent[key] {
			return e, false
		}
		delete(s.sent, key)
		refused := map[string]int16{}
		for p, code := range e.Refused {
			if s.matches(p) {
				refused[p] = code
			}
		}
		e.Refused = refused
		return e, true
	}
	return e, false
}

func (s *Selector) matches(p string) bool {
	id, err := ParseID(p)
	return err == nil && id.Topic == s.f.Topic && (s.f.Partition == nil || id.Number == *s.f.Partition)
}

func filtered[T any](all []T, want func(T) bool) []T {
	var out []T
	for _, x := range all {
		if want(x) {
			out = append(out, x)
		}
	}
	return out
}
