package liveness

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/auth/oauth"
	"baton/internal/refusal"
	"baton/internal/sleep"
	"baton/kafka/wire"
)

const (
	// heartbeatPause is the average time between an answer and the next request.
	heartbeatPause = 400 * time.Millisecond
	// bothEnd is how long a host may take to close the second connection of a process that has ended.
	bothEnd = 500 * time.Millisecond
)

// heartbeat sends a broker or another Baton a small request again and again. It shows whether the process answers, how fast, and whether
// it has ended.
//
// When a process ends, its host closes its idle connections in order, which a firewall cannot do. But it resets one with an unread request,
// as a firewall does. So a heartbeat has two connections and uses them in turn, and one of them is always idle.
type heartbeat struct {
	conns   [2]net.Conn
	proxied bool          // they may end at a proxy
	send    chan struct{} // one slot: sends the next request at once

	mu       sync.Mutex
	waiting  net.Conn      // the connection whose request has no response yet; nil: none
	asked    time.Time     // when that request was sent
	quiet    time.Time     // since when the process has owed an answer without an error; zero: it owes none
	failing  bool          // its last answer had an error
	last     time.Time     // when the last answer came; zero: none has yet
	answered chan struct{} // closed and replaced with each answer
	ending   bool          // a connection has ended, so the other one is left idle
	// end is how the heartbeat has ended: Closed, Reset or Unclear. It is set before over is closed.
	end     Sign
	endedAt time.Time
	over    chan struct{}
}

// pulse is how a heartbeat runs.
type pulse struct {
	clientID string
	pause    func() time.Duration
	took     func(time.Duration) // gets each answer time; it may be nil
}

// dialHeartbeat opens the connections of a heartbeat.
func dialHeartbeat(dial func() (net.Conn, error)) (*heartbeat, error) {
	first, err := dial()
	if err != nil {
		return nil, err
	}
	second, err := dial()
	if err != nil {
		_ = first.Close()
		return nil, err
	}
	return &heartbeat{conns: [2]net.Conn{first, second}, send: make(chan struct{}, 1), answered: make(chan struct{}),
		over: make(chan struct{}), proxied: refusal.MayBeProxy(first) || refusal.MayBeProxy(second)}, nil
}

// run uses the connections until one of them or ctx ends, and returns how the heartbeat has ended.
func (h *heartbeat) run(ctx context.Context, p pulse) Sign {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	ends := make(chan Sign, len(h.conns))
	for _, nc := range h.conns {
		running.Go(func() { ends <- h.receive(nc, p.took) })
		running.Go(func() { <-ctx.Done(); _ = nc.Close() })
	}
	running.Go(func() { h.request(ctx, p) })
	first, second := <-ends, Unclear
	select {
	case second = <-ends:
	case <-time.After(bothEnd):
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.last.IsZero() || ctx.Err() != nil:
		h.end = Unclear
	case first == Closed && second != Unclear || second == Closed && first != Unclear:
		h.end = Closed
	case first == Reset:
		h.end = Reset
	default:
		h.end = Unclear
	}
	h.endedAt = time.Now()
	close(h.over)
	return h.end
}

// request sends a request after each answer and a pause.
func (h *heartbeat) request(ctx context.Context, p pulse) {
	req := kmsg.NewPtrApiVersionsRequest()
	for number := int32(1); ctx.Err() == nil; number = max(number+1, 1) {
		frame, err := wire.AppendRequest(nil, &p.clientID, number, req)
		nc := h.conns[number%2]
		answered, open := h.asking(nc)
		if err != nil || !open {
			return
		}
		switch _, err = nc.Write(frame); {
		case errors.Is(err, oauth.ErrNoToken): // nothing was sent, and the connection works again with the next token
			h.mu.Lock()
			h.waiting = nil
			h.mu.Unlock()
		case err != nil: // after a failed login, the connection is open, but takes no more requests
			_ = nc.Close()
			return
		default:
			select {
			case <-answered:
			case <-ctx.Done():
			}
		}
		// The pauses differ, because equal ones could meet a process that is stopped at regular intervals only while it runs.
		pause := p.pause()
		select {
		case <-h.send:
		case <-ctx.Done():
		case <-time.After(pause/2 + pause*time.Duration(number%100*61%100)/100):
		}
	}
}

// asking notes a request before it is sent, and returns the channel that its answer closes.
func (h *heartbeat) asking(nc net.Conn) (answered <-chan struct{}, open bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.ending {
		h.waiting, h.asked = nc, time.Now()
		h.quiet = cmp.Or(h.quiet, h.asked)
	}
	return h.answered, !h.ending
}

// receive reads the answers on a connection, and returns how it has ended.
func (h *heartbeat) receive(nc net.Conn, took func(time.Duration)) Sign {
	in, frame := bufio.NewReaderSize(nc, 1024), []byte(nil)
	for {
		var err error
		if frame, err = wire.ReadFrame(in, frame[:0], wire.MaxFrame); err != nil {
			return h.ended(nc, err)
		}
		const errorAt = 4 // after the correlation id
		if d := h.heard(len(frame) >= errorAt+2 && binary.BigEndian.Uint16(frame[errorAt:]) != 0); took != nil {
			took(d)
		}
	}
}

// heard notes an answer, and returns how long it has taken.
func (h *heartbeat) heard(failing bool) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.waiting, h.last, h.failing = nil, time.Now(), failing; !failing {
		h.quiet = time.Time{}
	}
	close(h.answered)
	h.answered = make(chan struct{})
	return h.last.Sub(h.asked)
}

// ended notes the end of a connection, and returns what it shows.
func (h *heartbeat) ended(nc net.Conn, err error) Sign {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ending, h.quiet = true, cmp.Or(h.quiet, time.Now())
	switch {
	case errors.Is(err, io.EOF) && h.waiting != nc: // a broker also closes a connection after a request whose login has expired
		return Closed
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, net.ErrClosed):
		return Reset
	}
	return Unclear
}

// sign returns how the heartbeat has ended, or Silent while it is open.
func (h *heartbeat) sign() Sign {
	h.mu.Lock()
	defer h.mu.Unlock()
	return cmp.Or(h.end, Silent)
}

// hasEndedWith reports whether the heartbeat has ended right after one that had ended before it was opened.
func (h *heartbeat) hasEndedWith(earlier *heartbeat) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.end != Unchecked && h.endedAt.Sub(earlier.endedAt) <= bothEnd
}

// state returns since when the process has owed an answer without an error, whether it answers with errors, and when it last answered.
func (h *heartbeat) state() (quiet time.Time, failing bool, last time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.quiet, h.failing, h.last
}

// answers reports whether the process responds now.
func (h *heartbeat) answers(ctx context.Context) bool {
	h.mu.Lock()
	answered := h.answered
	h.mu.Unlock()
	sleep.Wake(h.send)
	select {
	case <-answered:
		return true
	case <-h.over:
	case <-ctx.Done():
	}
	return false
}

// dropIfStuck ends a heartbeat whose request has had no answer for long. Call it when the process has shown in another way that it works.
// A firewall may have forgotten the connection, and TCP repeats a lost packet only every two minutes in the end.
func (h *heartbeat) dropIfStuck() {
	h.mu.Lock()
	stuck := h.waiting
	if time.Since(h.asked) < answerLimit {
		stuck = nil
	}
	h.mu.Unlock()
	if stuck != nil {
		go func() { _ = stuck.Close() }() // TLS waits until it has sent its last message
	}
}

// worked reports whether the process has responded at all.
func (h *heartbeat) worked() bool {
	_, _, last := h.state()
	return !last.IsZero()
}
