package journal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"baton/internal/sleep"
)

// Copies wait while many partitions change, so that they take no time from that: until there was no write of manyRows for quietFor, and for
// maxCopyWait at most.
const (
	quietFor    = 2 * largeBatchDelay
	maxCopyWait = 10 * time.Second
)

// Stream writes a journal's records to w, starting with number from. It returns after the last record, except for this
// process's journal: there it waits for new records until ctx is cancelled. It calls flush after the records available so far.
func (j *Journal) Stream(ctx context.Context, w io.Writer, flush func() error, origin string, from uint64) error {
	o, err := ParseOrigin(origin)
	if err != nil {
		return err
	}
	if j == nil || j.o.Sink != nil {
		return ErrOff
	}
	if !j.d.isCurrent(o) {
		return fmt.Errorf("%s is a journal of another cluster", o)
	}
	at := position{seq: from}
	for {
		j.mu.Lock()
		changed := j.changed
		j.mu.Unlock()
		err := j.d.copyFrom(ctx, w, o, &at)
		if err == nil {
			err = flush()
		}
		if err != nil || o != j.origin || ctx.Err() != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
		if !j.awaitQuiet(ctx) {
			return nil
		}
	}
}

// awaitQuiet returns false if ctx has ended.
func (j *Journal) awaitQuiet(ctx context.Context) bool {
	for limit := time.Now().Add(maxCopyWait); ; {
		j.mu.Lock()
		wait := min(time.Until(j.busyAt.Add(quietFor)), time.Until(limit))
		j.mu.Unlock()
		if wait <= 0 {
			return true
		}
		if !sleep.For(ctx, wait) {
			return false
		}
	}
}

// position is where a stream continues.
type position struct {
	seq uint64 // of the next record
	// All records before offset in the segment that begins with record segment have lower numbers.
	segment uint64
	offset  int64
}

// copyFrom writes the records from a position on, and advances it. It skips segments that are removed meanwhile.
func (d *directory) copyFrom(ctx context.Context, w io.Writer, o Origin, at *position) error {
	ss, err := d.segments(o)
	for i := 0; i < len(ss) && err == nil && ctx.Err() == nil; i++ {
		if i+1 == len(ss) || ss[i+1].first > at.seq {
			err = d.copySegment(ctx, w, ss[i], at)
		}
	}
	return err
}

func (d *directory) copySegment(ctx context.Context, w io.Writer, s segment, at *position) error {
	if at.segment != s.first || at.offset > s.size { // a failed write may have been removed
		at.segment, at.offset = s.first, 0
	}
	file, err := os.Open(d.file(s))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // read only
	if _, err := file.Seek(at.offset, io.SeekStart); err != nil {
		return err
	}
	var werr error
	end, _, err := scan(file, func(seq uint64, _, line []byte) bool {
		if seq >= at.seq {
			at.seq = seq + 1
			_, werr = w.Write(line)
		}
		return werr == nil && ctx.Err() == nil
	})
	at.offset += end
	return errors.Join(err, werr)
}
