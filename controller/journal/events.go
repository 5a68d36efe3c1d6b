package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"baton/controller/journal/entry"
)

const (
	// maxGrouped limits the entries that are read for events, because all of them are in memory.
	maxGrouped = 500_000
	// spareEvents are read in addition to those that are wanted: the oldest ones may have begun in a file that was not read.
	spareEvents = 10
	// beforeOutage is how far back the cause of an outage is looked for.
	beforeOutage = time.Hour
)

// Events combines the entries that match a filter, from all journals on this disk. The filter's limit applies to the events. The newest files are
// read first, and only as many as necessary.
func (j *Journal) Events(ctx context.Context, f entry.Filter) (list entry.EventList, err error) {
	if list, err = j.combine(ctx, f); err != nil || f.Since.IsZero() {
		return list, err
	}
	list.Events, err = entry.CompleteOutages(list.Events, func() ([]entry.Event, error) {
		f.Since, f.Limit, f.Important = f.Since.Add(-beforeOutage), 0, true
		earlier, err := j.combine(ctx, f)
		return earlier.Events, err
	})
	return list, err
}

// combine is Events, but knows nothing from before the filter's Since.
func (j *Journal) combine(ctx context.Context, f entry.Filter) (entry.EventList, error) {
	if j == nil || j.o.Sink != nil {
		return entry.EventList{}, ErrOff
	}
	files, err := j.d.newestFirst()
	if err != nil && j.Failure() == nil {
		return entry.EventList{}, fmt.Errorf("journal.dir: %w", err)
	}
	if f.Limit <= 0 || f.Limit > entry.MaxEvents {
		f.Limit = entry.MaxEvents
	}
	var all []entry.Entry
	read := []entry.Answer{j.unwritten(f)}
	var times []time.Time // of the events so far, newest first; a cause in two files counts twice
	for _, file := range files {
		last := f.Limit + spareEvents
		if file.changed.Before(f.Since) || !f.Important && len(times) > last && times[last].After(file.changed) || len(all) >= maxGrouped {
			break
		}
		found, h, err := j.readFile(ctx, file.segment, f)
		if err != nil {
			return entry.EventList{}, fmt.Errorf("cannot read the journal: %w", err)
		}
		read = append(read, entry.Answer{Journals: []entry.Holding{h}})
		all = append(all, found...)
		for _, e := range entry.Events(found) {
			times = append(times, e.Time)
		}
		slices.SortFunc(times, func(a, b time.Time) int { return b.Compare(a) })
	}
	journals := entry.Merge(entry.Filter{}, read...)
	events := f.Cut(entry.Events(all))
	if since := firstOutage(events); f.Topic != "" && !since.IsZero() {
		whole, err := j.combine(ctx, entry.Filter{Since: since.Add(-beforeOutage), Until: f.Until, Important: true})
		if err != nil {
			return entry.EventList{}, err
		}
		events = f.Cut(entry.EventsOfTopic(all, whole.Events))
	}
	list := entry.EventList{Events: events, Journals: journals.Journals, Unreached: []string{}, Missing: journals.Missing,
		Gone: []string{}}
	for _, e := range list.Events {
		if e.Kind == string(entry.Dropped) {
			list.Missing = append(list.Missing, e.Text)
		}
	}
	return list, nil
}

// firstOutage returns the time of the oldest outage among events, zero if there is none.
func firstOutage(newestFirst []entry.Event) (at time.Time) {
	for _, e := range newestFirst {
		if e.Kind == entry.EventOutage {
			at = e.Time
		}
	}
	return at
}

// readFile returns the entries of a segment that match a filter, in a form for entry.Events.
func (j *Journal) readFile(ctx context.Context, s segment, f entry.Filter) (found []entry.Entry, h entry.Holding, err error) {
	h.Origin = s.origin.String()
	f.Tellings = false
	selector := f.Selector()
	parse := entry.ParseBrief
	if f.Topic != "" {
		parse = entry.Parse
	}
	var last []byte
	damaged, err := j.d.scan(s, func(seq uint64, text, _ []byte) bool {
		h.Saw(seq)
		last = append(last[:0], text...)
		if !selector.MayMatch(text) {
			return ctx.Err() == nil
		}
		e, err := parse(text)
		if err != nil { // perhaps written by a later version
			h.Damaged++
			return true
		}
		e.Origin = h.Origin
		if e, ok := selector.Select(e); ok {
			found = append(found, e)
		}
		return ctx.Err() == nil
	})
	h.Damaged += damaged
	if e, err := entry.ParseBrief(last); err == nil {
		h.LastAt = e.At
	}
	return found, h, errors.Join(err, ctx.Err())
}

// changedFile is a segment with the time of its last change, which is not before that of its entries.
type changedFile struct {
	segment
	changed time.Time
}

// newestFirst returns the segments of all journals in the order in which they were changed.
func (d *directory) newestFirst() ([]changedFile, error) {
	all, err := d.segmentsOf(d.isCurrent)
	if err != nil {
		return nil, err
	}
	var out []changedFile
	for _, s := range all {
		if info, err := os.Stat(d.file(s)); err == nil {
			out = append(out, changedFile{s, info.ModTime()})
		}
	}
	slices.SortStableFunc(out, func(a, b changedFile) int {
		return cmp.Or(b.changed.Compare(a.changed), cmp.Compare(b.first, a.first))
	})
	return out, nil
}
