package statelog

import (
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"baton/controller/api"
)

// Writer appends lines to state.change.log in the layout of Kafka's log4j file. The zero value and nil write nothing. It is safe for
// concurrent use. It keeps the first error (Err) and continues, so that a full disk neither stops the controller nor fills its log.
//
// A goroutine writes the lines in order, many at a time, and ends when there are none. So the controller's loop waits for the disk only
// if maxBuffered bytes are buffered. (zapcore.BufferedWriteSyncer writes in the caller's goroutine when its buffer is full.)
type Writer struct {
	mu   sync.Mutex
	path string
	out  io.WriteCloser
	now  func() time.Time
	err  error

	lines   []byte        // buffered lines
	spare   []byte        // the previous buffer, for reuse
	writing chan struct{} // closed when the goroutine has written the buffered lines; nil: no goroutine is running
}

// maxBuffered limits the size of the buffered lines, in bytes.
const maxBuffered = 1 << 20

// Open opens the file at path for appending. With path "", the Writer writes nothing.
func Open(path string) (*Writer, error) {
	w := &Writer{path: path, now: time.Now}
	if path == "" {
		return w, nil
	}
	return w, w.Reopen()
}

// Reopen opens the file again, after a log rotation. If that fails, the old file stays in use.
func (w *Writer) Reopen() error {
	if w == nil || w.path == "" {
		return nil
	}
	f, err := os.OpenFile(w.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o640)
	if err != nil {
		return fmt.Errorf("state.change.log: %w", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waitAll()
	if w.out != nil {
		_ = w.out.Close()
	}
	w.out, w.err = f, nil
	return nil
}

// Note writes a note's line, if it has one.
func (w *Writer) Note(i Identity, n api.Note) {
	w.write("INFO", func(b []byte) []byte { return AppendNote(b, i, &n) })
}

// Sending writes a control request's line.
func (w *Writer) Sending(i Identity, r api.Request) {
	w.write("INFO", func(b []byte) []byte { return append(b, Sending(i, r)...) })
}

// Answered writes the line of a broker's response.
func (w *Writer) Answered(i Identity, kind api.RequestKind, a api.BrokerReplied) {
	w.write("TRACE", func(b []byte) []byte { return append(b, Answered(i, kind, a)...) })
}

// write buffers a line. text appends its text; it is not called if the Writer is off, because formatting a request with 10,000 partitions
// is slow.
func (w *Writer) write(level string, text func([]byte) []byte) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.out != nil && len(w.lines) >= maxBuffered {
		w.wait()
	}
	if w.out == nil {
		return
	}
	start := len(w.lines)
	b := w.now().AppendFormat(append(w.lines, '['), "2006-01-02 15:04:05,000")
	b = append(append(append(b, "] "...), level...), ' ')
	head := len(b)
	if b = text(b); len(b) == head {
		w.lines = b[:start]
		return
	}
	w.lines = append(b, " (state.change.logger)\n"...)
	if w.writing == nil {
		w.writing = make(chan struct{})
		go w.writeAll()
	}
}

// writeAll writes the buffered lines until there are none.
func (w *Writer) writeAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.lines) > 0 {
		lines, out := w.lines, w.out
		w.lines = w.spare[:0]
		w.mu.Unlock()
		_, err := out.Write(lines)
		w.mu.Lock()
		w.spare = lines
		if err != nil && w.err == nil {
			w.err = fmt.Errorf("state.change.log: %w", err)
		}
		close(w.writing)
		w.writing = make(chan struct{})
	}
	w.writing = nil
}

// wait waits until the goroutine has written the lines buffered so far. It releases the lock meanwhile.
func (w *Writer) wait() {
	written := w.writing
	w.mu.Unlock()
	<-written
	w.mu.Lock()
}

// waitAll waits until all lines are written. The lock must be held.
func (w *Writer) waitAll() {
	for w.writing != nil {
		w.wait()
	}
}

// Close writes the buffered lines and closes the file.
func (w *Writer) Close() error {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waitAll()
	if w.out == nil {
		return nil
	}
	err := w.out.Close()
	w.out = nil
	return err
}
