// Package journal records on disk what the controller decided and wrote, the requests to brokers and their responses, and keeps copies of
// other Batons' journals. So `baton history` and `baton why` work even if a Baton and its disk are lost. Package entry defines
// the entries.
//
// The controller never waits for the journal: its loop adds items to a bounded queue, and one goroutine writes them. Items that do not fit are
// dropped, and the journal records their number. If the disk is full or fails, the journal logs that once and tries again; the controller
// keeps working.
//
// Entries are written within some hundredths of a second, or half a second while hundreds of partitions change, and synced to the disk within one
// second. kill -9 loses only what was not written yet; a torn last record is removed when the journal is opened. A power failure can lose the last second.
package journal

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"baton/controller/api"
	"baton/controller/journal/entry"
)

// Metrics records the state of a journal. Its methods must not block.
type Metrics interface {
	Written(entries int)
	Dropped(items int)
	Failing(failing bool)
	Size(own, copies int64)
}

// Options configure a Journal.
type Options struct {
	Dir      string // journal.dir
	MaxBytes int64  // journal.max.bytes: half for this Baton's journals, half for copies of other Batons' journals
	Baton    int32
	Log      *zap.Logger
	Metrics  Metrics
	// Sink, if set, receives the records; nothing is written to Dir then.
	Sink io.Writer
}

// Journal is the journal of this process. Its methods may be called from any goroutine; a nil Journal does nothing.
type Journal struct {
	o      Options
	d      *directory
	origin Origin
	q      *queue
	now    func() time.Time

	failure atomic.Pointer[Failure] // nil while writes succeed
	killed  atomic.Bool

	// Only the goroutine of Run uses these fields.
	out     *appender
	seq     uint64
	buf     []byte    // encoded records; reused, and empty between writes
	missing int       // items that were not written, and that no Dropped entry counts yet
	gapFrom time.Time // when the first of them was dropped
	retry   time.Time // after an error: when to open the file again

	mu      sync.Mutex
	changed chan struct{}        // closed and replaced with every write
	busyAt  time.Time            // of the last write of manyRows
	sent    map[uint64]time.Time // when requests without a response were sent, by Request.Seq
}

// New returns a Journal that writes nothing before Run.
func New(o Options) *Journal {
	return &Journal{o: o, d: &directory{path: o.Dir, self: o.Baton, max: o.MaxBytes / 2, active: map[Origin]bool{}, ends: map[Origin]end{}},
		origin: Origin{o.Baton, time.Now().UnixMilli()}, q: &queue{max: maxQueued, signal: make(chan struct{}, 1), filling: make(chan struct{}, 1)}, now: time.Now,
		changed: make(chan struct{}), sent: map[uint64]time.Time{}}
}

// Planned records decisions, and the results of earlier ones.
func (j *Journal) Planned(epoch int32, decided []*api.Decision, learned []api.DecisionResult) {
	if j == nil {
		return
	}
	if len(learned) > 0 {
		j.q.add(item{j.now(), epoch, learned, len(learned)})
	}
	if len(decided) > 0 {
		j.q.add(item{j.now(), epoch, decided, len(decided)})
	}
}

// Sending records a request to a broker.
func (j *Journal) Sending(epoch int32, r api.Request) {
	if j == nil {
		return
	}
	rows := 1
	for _, t := range r.Topics {
		rows += len(t.Partitions)
	}
	at := j.now()
	j.mu.Lock()
	if len(j.sent) > 10_000 { // requests on lost connections get no response
		clear(j.sent)
	}
	j.sent[r.Seq] = at
	j.mu.Unlock()
	j.q.add(item{at, epoch, r, rows})
}

// Answered records a broker's response.
func (j *Journal) Answered(epoch int32, a api.BrokerReplied) {
	if j == nil {
		return
	}
	at := j.now()
	j.mu.Lock()
	took := time.Duration(0)
	if sent, ok := j.sent[a.Seq]; ok {
		took = at.Sub(sent)
		delete(j.sent, a.Seq)
	}
	j.mu.Unlock()
	j.q.add(item{at, epoch, response{a, took}, 1 + len(a.Partitions)})
}

// Note records a line of the controller's log, unless other entries have the same information.
func (j *Journal) Note(epoch int32, n api.Note) {
	if j == nil {
		return
	}
	if note, ok := entry.OfNote(n); ok {
		j.q.add(item{j.now(), epoch, note, 1})
	}
}

// Add records an entry that does not come from the planner: a Role, a Command or a comparison.
func (j *Journal) Add(epoch int32, e entry.Entry) {
	if j != nil {
		j.q.add(item{j.now(), epoch, e, 1})
	}
}

// AddAt is Add for something that has happened at an earlier time.
func (j *Journal) AddAt(at time.Time, epoch int32, e entry.Entry) {
	if j != nil {
		j.q.add(item{at, epoch, e, 1})
	}
}

// Origin identifies this journal.
func (j *Journal) Origin() Origin { return j.origin }

// Run writes the queued items. When ctx is cancelled, it writes those that are left and closes the file.
func (j *Journal) Run(ctx context.Context) {
	if j == nil {
		return
	}
	var buf []item
	var dropped int
	flush := time.NewTimer(syncAfter)
	flush.Stop()
	defer flush.Stop()
	alive := time.NewTicker(touchEvery)
	defer alive.Stop()
	j.tellOfLastLife()
	defer j.endLife()
	armed := false
	for stopping := false; !stopping; {
		select {
		case <-ctx.Done():
			stopping = true
		case <-j.q.signal:
		case <-alive.C:
			if j.touch(); j.missing == 0 {
				continue
			}
		case <-flush.C:
			armed = false
			j.flush()
			continue
		}
		buf, dropped = j.q.take(buf)
		delay := batchDelay
		if rowsOf(buf) >= manyRows {
			delay = largeBatchDelay
			j.mu.Lock()
			j.busyAt = time.Now()
			j.mu.Unlock()
		}
		if j.write(buf, dropped) && !armed {
			armed = true
			flush.Reset(syncAfter)
		}
		select {
		case <-ctx.Done():
		case <-j.q.filling:
		case <-time.After(delay):
		}
	}
	if j.out != nil {
		if err := j.out.close(); err != nil {
			j.fail(err)
		}
	}
}

// batchDelay is the pause after each write, in which more items can arrive. A broker failure causes hundreds of steps, and a write for each
// of them would slow down the rest of the machine.
const batchDelay = 10 * time.Millisecond

// After a write of manyRows or more, the pause is largeBatchDelay, unless the queue fills up. That is about the time in which a large change elects its
// leaders, and writing the journal would take a tenth of Baton's processor time from that.
const (
	manyRows        = 250
	largeBatchDelay = 400 * time.Millisecond
)

func (j *Journal) flush() {
	if j.out == nil {
		return
	}
	if err := j.out.sync(); err != nil {
		j.fail(err)
	}
	if own, copies, err := j.d.sizes(); err == nil {
		j.o.Metrics.Size(own, copies)
	}
}

// maxWrite limits the size of one write to the file, in bytes.
const maxWrite = 1 << 20

// write converts items to entries and writes them. It reports whether there are written records to sync.
func (j *Journal) write(items []item, dropped int) bool {
	j.countDropped(dropped)
	if len(items) == 0 && j.missing == 0 || j.killed.Load() || !j.ensureOpen(len(items)) {
		return false
	}
	gap := j.missing
	if gap > 0 {
		items = append([]item{{at: j.now(), what: entry.OfGap(gap, j.gapFrom, j.now())}}, items...)
	}
	w := batch{j: j, frames: j.buf, first: j.seq + 1, limit: maxWrite}
	defer func() {
		if j.buf = w.frames[:0]; cap(j.buf) > 2*maxWrite { // do not keep the buffer of a huge entry
			j.buf = nil
		}
	}()
	if j.out != nil {
		w.limit = min(w.limit, int(j.out.segment))
	}
	for n, i := range items {
		w.item = n
		for _, e := range i.entries() {
			e.At = i.at.UTC()
			w.add(e)
		}
		if n+1 == len(items) {
			w.put()
		}
		if w.err != nil {
			j.seq = w.first - 1
			j.fail(w.err)
			j.countDropped(len(items) - max(w.firstItem, min(gap, 1)))
			return false
		}
	}
	j.missing = 0
	j.recovered()
	return true
}

// batch collects records and writes them in parts of at most limit bytes. A larger record is a part of its own.
type batch struct {
	j      *Journal
	frames []byte
	first  uint64
	limit  int
	// item is the index of the one that is being added, and firstItem that of the first one which may not be written.
	item, firstItem int
	err             error // the first error; nothing is written after it
}

func (w *batch) add(e entry.Entry) {
	if w.err != nil {
		return
	}
	w.j.seq++
	e.Seq = w.j.seq
	before := len(w.frames)
	w.frames = appendFrame(w.frames, e.Append)
	if before > 0 && len(w.frames) > w.limit {
		frame := w.frames[before:]
		w.frames = w.frames[:before]
		w.j.seq--
		w.put()
		w.j.seq++
		w.frames = append(w.frames, frame...) // moves it to the front of the same buffer
	}
}

func (w *batch) put() {
	if w.err != nil || len(w.frames) == 0 {
		return
	}
	if w.err = w.j.put(w.frames, w.first); w.err == nil {
		w.j.o.Metrics.Written(int(w.j.seq - w.first + 1))
		w.frames, w.first, w.firstItem = w.frames[:0], w.j.seq+1, w.item
	}
}

func (j *Journal) put(frames []byte, first uint64) error {
	if j.o.Sink != nil {
		_, err := j.o.Sink.Write(frames)
		return err
	}
	if err := j.out.write(frames, first, j.seq); err != nil {
		return err
	}
	j.mu.Lock()
	close(j.changed)
	j.changed = make(chan struct{})
	j.mu.Unlock()
	return nil
}

// retryAfter is the time between an error and the next attempt to open the journal.
const retryAfter = 5 * time.Second

// ensureOpen opens the journal if it is not open. If that fails, it counts the items as dropped and returns false.
func (j *Journal) ensureOpen(items int) bool {
	if j.o.Sink != nil {
		return true
	}
	if j.now().Before(j.retry) {
		j.countDropped(items)
		return false
	}
	if j.out == nil {
		err := j.d.prepare()
		if err == nil {
			j.out, err = j.d.open(j.origin)
		}
		if err != nil {
			j.fail(err)
			j.countDropped(items)
			return false
		}
		j.seq = max(j.seq, j.out.last)
	}
	return true
}

// countDropped counts items for the metric and for the next Dropped entry.
func (j *Journal) countDropped(items int) {
	if items == 0 {
		return
	}
	if j.missing == 0 {
		j.gapFrom = j.now()
	}
	j.missing += items
	j.o.Metrics.Dropped(items)
	if j.Failure() != nil {
		j.markGap()
	}
}

func (j *Journal) recovered() {
	if j.failure.Swap(nil) != nil {
		j.o.Metrics.Failing(false)
		j.o.Log.Info("writing to the journal again")
		j.touch()
	}
}

// fail closes the file after an error, so that ensureOpen opens it again later. It logs only the first error of a series.
func (j *Journal) fail(err error) {
	if j.out != nil {
		_ = j.out.close() // opening it again removes a torn record
		j.out = nil
	}
	j.retry = j.now().Add(retryAfter)
	if j.failure.CompareAndSwap(nil, &Failure{Since: j.now(), Why: err.Error()}) {
		j.o.Metrics.Failing(true)
		j.o.Log.Error("cannot write the journal; the controller keeps working and will retry", zap.String("journal.dir", j.o.Dir), zap.Error(err))
	}
}
