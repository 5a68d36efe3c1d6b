package journal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"baton/controller/journal/entry"
)

// ErrOff is returned if there are no journal files, because journal.dir is empty.
var ErrOff = errors.New("the journal is off: journal.dir is empty")

// Journals lists the journals on this disk that have entries, oldest first.
func (j *Journal) Journals() ([]entry.Info, error) {
	if j == nil || j.o.Sink != nil {
		return nil, ErrOff
	}
	origins, err := j.d.currentOrigins()
	if err != nil {
		return nil, fmt.Errorf("journal.dir: %w", err)
	}
	var out []entry.Info
	for _, o := range origins {
		first, last, err := j.d.bounds(o)
		if err != nil {
			return nil, fmt.Errorf("journal.dir: %w", err)
		}
		ss, err := j.d.segments(o)
		if err != nil {
			return nil, fmt.Errorf("journal.dir: %w", err)
		}
		i := entry.Info{Origin: o.String(), First: first, Last: last, Live: o == j.origin}
		for _, s := range ss {
			i.Bytes += s.size
		}
		if last > 0 {
			out = append(out, i)
		}
	}
	return out, nil
}

// maxSelected is one more entry than an answer has room for, so that it says if it is cut. A filter can have a lower limit.
const maxSelected = entry.MaxRows + 1

// Select returns the entries that match a filter, from all journals on this disk.
func (j *Journal) Select(ctx context.Context, f entry.Filter) (entry.Answer, error) {
	if j == nil || j.o.Sink != nil {
		return entry.Answer{}, ErrOff
	}
	origins, err := j.d.currentOrigins()
	if err != nil && j.Failure() == nil {
		return entry.Answer{}, fmt.Errorf("journal.dir: %w", err)
	}
	if f.Limit <= 0 || f.Limit > maxSelected {
		f.Limit = maxSelected
	}
	a := j.unwritten(f)
	for _, o := range origins {
		one, err := j.selectFrom(ctx, o, f)
		if err != nil {
			return a, err
		}
		a = entry.Merge(f, a, one)
	}
	return entry.Merge(f, a), nil
}

func (j *Journal) selectFrom(ctx context.Context, o Origin, f entry.Filter) (found entry.Answer, _ error) {
	h := entry.Holding{Origin: o.String()}
	s := f.Selector()
	texts := newest{max: f.Limit, anySize: f.Compared} // entries that are parsed in the end, as most are replaced by newer ones
	var last []byte
	rows := 0
	parse := func(text []byte) {
		e, err := entry.Parse(text)
		if err != nil { // perhaps written by a later version
			h.Damaged++
			return
		}
		e.Origin = h.Origin
		if e, ok := s.Select(e); ok {
			found.Entries, rows = append(found.Entries, e), rows+e.Rows()
		}
	}
	damaged, err := j.d.read(o, 0, func(seq uint64, text, _ []byte) bool {
		h.Saw(seq)
		last = append(last[:0], text...)
		switch {
		case !s.MayMatch(text):
		case f.Topic == "": // the whole entry counts, and no earlier one
			texts.add(text)
		default:
			if parse(text); rows > entry.MaxRows {
				found.FitRows()
				rows = 0
			}
		}
		return ctx.Err() == nil
	})
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return entry.Answer{}, fmt.Errorf("cannot read the journal: %w", err)
	}
	if len(texts.texts) > 0 {
		for i := len(texts.texts) - 1; i >= 0 && rows <= entry.MaxRows; i-- {
			parse(texts.texts[i])
		}
		slices.Reverse(found.Entries)
		found.Cut(texts.cutAt)
	}
	h.Damaged += damaged
	if e, err := entry.Parse(last); err == nil {
		h.LastAt = e.At
	}
	if len(h.Ranges) > 0 || h.Damaged > 0 {
		found.Journals = []entry.Holding{h}
	}
	return found, nil
}

// maxTexts limits the bytes in newest. That many have more than entry.MaxRows, unless they are requests for very many topics.
const maxTexts = 16 << 20

// newest keeps the last texts that were added.
type newest struct {
	max     int
	anySize bool
	texts   [][]byte
	bytes   int
	cutAt   time.Time // of the last one that was removed for its size
}

func (n *newest) add(text []byte) {
	n.texts, n.bytes = append(n.texts, slices.Clone(text)), n.bytes+len(text)
	for len(n.texts) > n.max || n.bytes > maxTexts && len(n.texts) > 1 && !n.anySize {
		if len(n.texts) <= n.max {
			n.cutAt = entry.TimeOf(n.texts[0])
		}
		n.bytes -= len(n.texts[0])
		n.texts[0], n.texts = nil, n.texts[1:]
	}
}

// Copy is the copy of another process's journal on this disk. The latest entries may be missing.
type Copy struct {
	a      *appender
	synced time.Time
}

// Copy opens the copy of a journal for appending. Each copy may be open only once at a time.
func (j *Journal) Copy(origin string) (*Copy, error) {
	o, err := ParseOrigin(origin)
	switch {
	case err != nil:
		return nil, err
	case j == nil || j.o.Sink != nil:
		return nil, ErrOff
	case o == j.origin:
		return nil, fmt.Errorf("%s is the journal of this process", origin)
	}
	if err := j.d.prepare(); err != nil {
		return nil, err
	}
	a, err := j.d.open(o)
	if err != nil {
		return nil, err
	}
	return &Copy{a: a}, nil
}

// Last returns the number of the last copied entry, 0 if there is none.
func (c *Copy) Last() uint64 { return c.a.last }

// Add reads records until r ends or fails, and appends those with higher numbers than Last. It skips damaged ones.
func (c *Copy) Add(r io.Reader) error {
	var frames []byte
	var first uint64
	var werr error
	src := &flushingReader{r: r, flush: func() {
		if len(frames) > 0 && werr == nil {
			werr = c.a.write(frames, first, c.a.last)
			frames = frames[:0]
		}
		if werr == nil && time.Since(c.synced) >= syncAfter {
			werr, c.synced = c.a.sync(), time.Now()
		}
	}}
	_, _, err := scan(src, func(seq uint64, _, line []byte) bool {
		if seq <= c.a.last {
			return true
		}
		if int64(len(frames)+len(line)) > c.a.segment {
			src.flush()
		}
		if len(frames) == 0 {
			first = seq
		}
		frames, c.a.last = append(frames, line...), seq
		return werr == nil
	})
	src.flush()
	return errors.Join(werr, err, c.a.sync())
}

// flushingReader calls flush before each read. By then, scan has processed all complete records that were read so far.
type flushingReader struct {
	r     io.Reader
	flush func()
}

// Read implements io.Reader.
func (p *flushingReader) Read(b []byte) (int, error) {
	p.flush()
	return p.r.Read(b)
}

// Close syncs and closes the copy.
func (c *Copy) Close() error { return c.a.close() }

// Room returns the space for copies, in bytes.
func (j *Journal) Room() int64 { return j.d.max }

// Read calls f with each entry in the records that a Sink received, and returns the number of damaged ones.
func Read(r io.Reader, f func(entry.Entry)) (damaged int, err error) {
	bad := 0
	_, damaged, err = scan(r, func(_ uint64, text, _ []byte) bool {
		e, err := entry.Parse(text)
		if err != nil {
			bad++
			return true
		}
		f(e)
		return true
	})
	return damaged + bad, err
}
