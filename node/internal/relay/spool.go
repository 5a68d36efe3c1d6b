package relay

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"sync"

	"baton/internal/units"
	"baton/node/internal/process"
)

var errTooLarge = fmt.Errorf("the response is larger than the %s that may pass through ZooKeeper: "+
	"run the command on the host of the active Baton, or let Batons reach each other's admin.listener", units.Size(maxResponse))

// spool compresses a response and keeps it until it is sent, so that a command never waits for a standby. Nothing is sent before Flush or
// close, so a query whose response is too large writes none of it to ZooKeeper.
type spool struct {
	changed process.Signal

	mu      sync.Mutex
	packer  *gzip.Writer
	unsent  bytes.Buffer
	sent    int
	flushed bool // unsent is due
	closed  bool
}

func newSpool() *spool {
	s := &spool{}
	s.packer, _ = gzip.NewWriterLevel(&s.unsent, gzip.BestSpeed) // the level is valid
	return s
}

func (s *spool) tooLarge() bool { return s.sent+s.unsent.Len() > maxResponse }

func (s *spool) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tooLarge() {
		return 0, errTooLarge
	}
	return s.packer.Write(p)
}

// Flush sends what was written so far.
func (s *spool) Flush() error {
	defer s.changed.Notify()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.flushed = true
	return s.packer.Flush()
}

func (s *spool) close() {
	defer s.changed.Notify()
	s.mu.Lock()
	defer s.mu.Unlock()
	_ = s.packer.Close() // a bytes.Buffer returns no errors
	s.closed = true
}

// take waits for the next message.
func (s *spool) take(ctx context.Context) (word string, content []byte, _ error) {
	err := process.Env{}.Await(ctx, &s.changed, func() bool {
		word, content = s.due()
		return word != ""
	})
	return word, content, err
}

// due returns the next message, or no word if there is none yet.
func (s *spool) due() (word string, content []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !s.flushed && !s.closed:
		return "", nil
	case s.tooLarge():
		return wordFailed, []byte(errTooLarge.Error())
	}
	content = bytes.Clone(s.unsent.Next(maxContent))
	s.sent, s.flushed = s.sent+len(content), s.unsent.Len() > 0
	if s.closed && !s.flushed {
		return wordLast, content
	}
	return wordPart, content
}
