package liveness

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/auth/oauth"
	"baton/internal/base/sleep"
	"baton/internal/connect/secure/sasl"
	"baton/wire"
)

// heartbeatPause is the time between two requests on a heartbeat connection. No broker closes idle connections so soon.
const heartbeatPause = 5 * time.Second

// heartbeat is a connection to a broker or to another Baton, with a small request every few seconds. While the process runs, it has no
// reason to close the connection. When it ends, its host closes the connection in order, which a firewall cannot do: it can only block or
// reset connections.
type heartbeat struct {
	nc   net.Conn
	send chan struct{} // one slot: sends the next request at once

	mu       sync.Mutex
	waiting  bool          // a request has no response yet; there is at most one
	last     time.Time     // when the last response came; zero: none has yet
	answered chan struct{} // closed and replaced with each response
	over     chan struct{} // closed when the connection has ended
	// end is how the connection has ended: Closed or Reset if it was in use, else Unclear. It is set before over is closed.
	end Sign
}

func newHeartbeat(nc net.Conn) *heartbeat {
	return &heartbeat{nc: nc, send: make(chan struct{}, 1), answered: make(chan struct{}), over: make(chan struct{})}
}

// run uses the connection until it or ctx ends, and returns how it has ended.
func (h *heartbeat) run(ctx context.Context, id int32) Sign {
	ctx, cancel := context.WithCancel(ctx)
	var requests sync.WaitGroup
	requests.Go(func() { h.request(ctx, id) })
	stop := context.AfterFunc(ctx, func() { _ = h.nc.Close() })
	err := h.receive()
	h.mu.Lock()
	switch inUse := !h.last.IsZero() && time.Since(h.last) < 2*heartbeatPause && ctx.Err() == nil; {
	case inUse && errors.Is(err, io.EOF) && !h.waiting: // a broker also closes a connection after a request whose login has expired
		h.end = Closed
	case inUse && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)):
		h.end = Reset
	default:
		h.end = Unclear
	}
	h.mu.Unlock()
	close(h.over)
	cancel()
	stop()
	_ = h.nc.Close()
	requests.Wait()
	return h.ending()
}

// ending returns how the connection has ended, or Silent while it is open.
func (h *heartbeat) ending() Sign {
	h.mu.Lock()
	defer h.mu.Unlock()
	return cmp.Or(h.end, Silent)
}

// request sends a request after each pause. While one has no response, it sends no other.
func (h *heartbeat) request(ctx context.Context, id int32) {
	client, req := strconv.Itoa(int(id)), kmsg.NewPtrApiVersionsRequest()
	for number := int32(1); ctx.Err() == nil; number++ {
		frame, err := wire.AppendRequest(nil, &client, number, req)
		if err != nil {
			return
		}
		h.mu.Lock()
		free := !h.waiting
		h.waiting = true
		h.mu.Unlock()
		if free {
			_, err := h.nc.Write(frame)
			_, noLogin := errors.AsType[*sasl.LoginError](err)
			switch {
			case noLogin: // the connection is open, but takes no more requests
				_ = h.nc.Close()
				return
			case errors.Is(err, oauth.ErrNoToken): // nothing was sent, and the connection works again with the next token
				h.mu.Lock()
				h.waiting = false
				h.mu.Unlock()
			case err != nil:
				return // receive notices it, too
			}
		}
		select {
		case <-h.send:
		case <-ctx.Done():
		case <-time.After(heartbeatPause):
		}
	}
}

func (h *heartbeat) receive() error {
	in := bufio.NewReader(h.nc)
	for {
		if _, err := wire.ReadFrame(in, nil, wire.MaxFrame); err != nil {
			return err
		}
		h.mu.Lock()
		h.waiting, h.last = false, time.Now()
		close(h.answered)
		h.answered = make(chan struct{})
		h.mu.Unlock()
	}
}

// noticeTime is how long the end of a connection may take to be noticed on a busy host.
const noticeTime = 5 * time.Millisecond

// answers reports whether the process responds now. A request to a process that has just ended would hide why the connection ends, so it
// first waits for the end.
func (h *heartbeat) answers(ctx context.Context) bool {
	select {
	case <-h.over:
		return false
	case <-time.After(noticeTime):
	}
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

// worked reports whether the process has responded at all.
func (h *heartbeat) worked() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.last.IsZero()
}
