package admin

import (
	"bytes"
	"fmt"
	"net/http"
	"time"
)

// A reader decides how long its answer stays in memory. So the large answers on admin.listener share a budget, and a reader that makes no
// progress is disconnected.

const (
	smallAnswer  = 32 << 10 // it needs no budget, because the socket takes it at once
	answerBudget = 32 << 20
	// A reader has answerPartWait for each answerPart.
	answerPart, answerPartWait = 256 << 10, 30 * time.Second
)

var errNoRoom = kindf(KindBusy, "slow readers occupy the memory for answers; try again")

// answer is the response to a reader. It holds the status back until the first bytes show whether there is room for them.
type answer struct {
	http.ResponseWriter
	s        *Server
	limited  bool // by the budget
	begun    time.Time
	status   int       // that is not sent yet; 0: none
	sent     bool      // the status
	deadline time.Time // of the whole answer; zero: none
}

func (a *answer) WriteHeader(status int) { a.status = status }

// sendStatus also tells a page how long Baton has worked. The page asks less often if that is long, whatever the network adds.
func (a *answer) sendStatus() {
	if !a.sent && a.status != 0 {
		a.sent = true
		a.Header().Set("Server-Timing", fmt.Sprint("work;dur=", time.Since(a.begun).Milliseconds()))
		a.ResponseWriter.WriteHeader(a.status)
	}
}

func (a *answer) Write(p []byte) (written int, err error) {
	if n := int64(min(len(p), answerBudget)); a.limited && !a.sent && n > smallAnswer {
		if !a.s.answerMemory.TryAcquire(n) {
			a.Header().Del("Content-Encoding")
			a.Header().Del("Content-Length")
			writeError(a, http.StatusServiceUnavailable, errNoRoom)
			return 0, errNoRoom
		}
		defer a.s.answerMemory.Release(n)
	}
	a.status = max(a.status, http.StatusOK)
	a.sendStatus()
	conn := http.NewResponseController(a.ResponseWriter)
	for written < len(p) && err == nil {
		a.awaitPart(conn)
		var n int
		n, err = a.ResponseWriter.Write(p[written:min(len(p), written+answerPart)])
		written += n
	}
	return written, err
}

func (a *answer) awaitPart(conn *http.ResponseController) {
	limit := time.Now().Add(answerPartWait)
	if !a.deadline.IsZero() && a.deadline.Before(limit) {
		limit = a.deadline
	}
	_ = conn.SetWriteDeadline(limit) // a request that came through ZooKeeper has no connection
}

// SetWriteDeadline is for http.ResponseController.
func (a *answer) SetWriteDeadline(t time.Time) error {
	a.deadline = t
	return nil
}

// FlushError is for http.ResponseController.
func (a *answer) FlushError() error {
	a.status = max(a.status, http.StatusOK)
	a.sendStatus()
	conn := http.NewResponseController(a.ResponseWriter)
	a.awaitPart(conn)
	return conn.Flush()
}

// Unwrap is for http.ResponseController.
func (a *answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// atOnce lets a handler write into memory, so that a slow reader holds only the bytes, and not what they were made from.
func atOnce(h http.Handler, w http.ResponseWriter, r *http.Request) {
	all := &buffered{ResponseWriter: w}
	h.ServeHTTP(all, r)
	_, _ = w.Write(all.body.Bytes()) // an error means that the client has disconnected
}

type buffered struct {
	http.ResponseWriter
	body bytes.Buffer
}

func (b *buffered) Write(p []byte) (int, error) { return b.body.Write(p) }
