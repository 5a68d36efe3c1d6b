package sasl

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"baton/config"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// conn is a connection whose session has a lifetime. It authenticates again within a call of Write, before the next request. There can be
// requests in progress then. Brokers answer in order, so the place of a response tells which request it belongs to.
type conn struct {
	net.Conn
	settings config.SASL
	broker   Broker
	lifetime time.Duration

	writing  sync.Mutex
	out      frames
	start    time.Time // of the session
	earliest time.Time // when the broker accepts the next login
	failed   error     // of the last login: the connection cannot be used any more

	reading  chan struct{} // full while a goroutine reads from Conn; it guards the next three fields
	in       frames
	answer   []byte // the received part of a response to a login
	received []byte // other responses that came during a login

	answers chan []byte // complete responses to a login

	mu                          sync.Mutex
	requests, responses         int64 // how many of them have begun and ended
	expected                    int64 // the number of the response to a login
	login                       bool  // a login reads from Conn, so its read deadline is not the caller's
	readDeadline, writeDeadline time.Time
}

const (
	// A session of a second, the shortest one, can be renewed within its last 50 ms.
	reauthAfter, reauthLatest = 0.85, 0.95
	reauthMargin              = 5 * time.Millisecond
)

func newConn(nc net.Conn, s config.SASL, lifetime time.Duration) *conn {
	return &conn{Conn: nc, settings: s, lifetime: lifetime, start: time.Now(), reading: make(chan struct{}, 1), answers: make(chan []byte, 1), expected: -1}
}

// NetConn returns the connection below.
func (c *conn) NetConn() net.Conn { return c.Conn }

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	if c.failed != nil {
		return 0, c.failed
	}
	if c.out.between() && c.due() {
		if err := c.renewIfPossible(); err != nil {
			return 0, err
		}
	}
	begun := int64(0)
	for rest := b; len(rest) > 0; {
		if c.out.between() {
			begun++
		}
		n, _ := c.out.next(rest)
		rest = rest[n:]
	}
	c.mu.Lock()
	c.requests += begun
	c.mu.Unlock()
	return c.Conn.Write(b)
}

// due reports whether the session has to be renewed before the next request. It waits if the session ends before the broker accepts a
// login.
func (c *conn) due() bool {
	after := func(part float64) time.Time { return c.start.Add(time.Duration(part * float64(c.lifetime))) }
	now := time.Now()
	switch {
	case now.Before(after(reauthAfter)):
		return false
	case !now.Before(c.earliest):
		return true
	case now.Before(after(reauthLatest)):
		return false
	}
	time.Sleep(c.earliest.Sub(now))
	return true
}

// renewIfPossible returns nil if a request can be sent. If only a token is missing, nothing was sent, and a later Write may succeed.
func (c *conn) renewIfPossible() error {
	if c.broker.OAuth != nil {
		if helps, err := c.tokenHelps(); !helps {
			return err
		}
	}
	c.failed = c.renew()
	return c.failed
}

func (c *conn) loginDeadline() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	deadline := time.Now().Add(exchangeTimeout)
	if !c.writeDeadline.IsZero() && c.writeDeadline.Before(deadline) {
		return c.writeDeadline
	}
	return deadline
}

// renew authenticates again.
func (c *conn) renew() error {
	deadline := c.loginDeadline()
	l := &login{nc: c.Conn, settings: c.settings, broker: c.broker}
	l.send = func(frame []byte) ([]byte, error) {
		c.mu.Lock()
		c.expected = c.requests
		c.requests++
		c.mu.Unlock()
		if _, err := c.Conn.Write(frame); err != nil {
			return nil, err
		}
		return c.receive(deadline)
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	rejected, err := l.exchange(ctx, func(req kmsg.Request) (kmsg.Response, error) {
		resp, err := l.ask(req)
		if req.Key() == keyHandshake {
			c.earliest = time.Now().Add(minReauthInterval + reauthMargin)
		}
		return resp, err
	})
	if err != nil {
		return l.failed(err, rejected)
	}
	// Without a lifetime, the session does not end. The broker's settings have changed then.
	c.start, c.lifetime = time.Now(), l.lifetime
	if l.lifetime == 0 {
		c.lifetime = 1 << 62
	}
	return nil
}

// receive waits for the response to a login. If no other goroutine reads from the connection, it does so itself.
func (c *conn) receive(deadline time.Time) ([]byte, error) {
	timeout := time.NewTimer(time.Until(deadline))
	defer timeout.Stop()
	buf := make([]byte, 4<<10)
	for {
		select {
		case answer := <-c.answers:
			return answer, nil
		case c.reading <- struct{}{}:
		case <-timeout.C:
			return nil, os.ErrDeadlineExceeded
		}
		var err error
		if len(c.answers) == 0 {
			c.setLogin(true, deadline)
			var n int
			n, err = c.Conn.Read(buf)
			c.setLogin(false, time.Time{})
			c.received = append(c.received, buf[:c.sort(buf[:n])]...)
		}
		<-c.reading
		if err != nil && len(c.answers) == 0 {
			return nil, err
		}
	}
}

// setLogin sets the read deadline of a login, or that of the caller again.
func (c *conn) setLogin(login bool, deadline time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !login {
		deadline = c.readDeadline
	}
	c.login = login
	_ = c.Conn.SetReadDeadline(deadline)
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	if err := c.beginRead(); err != nil {
		return 0, err
	}
	defer func() { <-c.reading }()
	if len(c.received) > 0 {
		n := copy(b, c.received)
		if c.received = c.received[n:]; len(c.received) == 0 {
			c.received = nil
		}
		return n, nil
	}
	for {
		n, err := c.Conn.Read(b)
		if n = c.sort(b[:n]); n > 0 || err != nil || len(b) == 0 {
			return n, err
		}
	}
}

// beginRead waits while a login reads, at most until the read deadline.
func (c *conn) beginRead() error {
	select {
	case c.reading <- struct{}{}:
		return nil
	default:
	}
	c.mu.Lock()
	deadline := c.readDeadline
	c.mu.Unlock()
	var timeout <-chan time.Time
	if !deadline.IsZero() {
		t := time.NewTimer(time.Until(deadline))
		defer t.Stop()
		timeout = t.C
	}
	select {
	case c.reading <- struct{}{}:
		return nil
	case <-timeout:
		return os.ErrDeadlineExceeded
	}
}

// sort moves the response to a login from b to answers, and returns the size of the rest, which it keeps in b. Only one goroutine can
// call it at a time.
func (c *conn) sort(b []byte) (size int) {
	for rest := b; len(rest) > 0; {
		c.mu.Lock()
		ours := c.responses == c.expected
		c.mu.Unlock()
		n, end := c.in.next(rest)
		if ours {
			c.answer = append(c.answer, rest[:n]...)
		} else {
			size += copy(b[size:], rest[:n])
		}
		rest = rest[n:]
		if !end {
			continue
		}
		c.mu.Lock()
		c.responses++
		c.mu.Unlock()
		if ours {
			c.answers <- c.answer[4:]
			c.answer = nil
		}
	}
	return size
}

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readDeadline = t
	if c.login {
		return nil
	}
	return c.Conn.SetReadDeadline(t)
}

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writeDeadline = t
	return c.Conn.SetWriteDeadline(t)
}

// frames is a position in a stream of frames.
type frames struct {
	prefix [4]byte
	have   int // bytes of prefix
	left   int // bytes after prefix
}

// between reports whether the next byte begins a frame.
func (f *frames) between() bool { return f.have == 0 }

// next skips bytes of the current frame. It returns their number, and whether they end the frame.
func (f *frames) next(b []byte) (n int, end bool) {
	if f.have < len(f.prefix) {
		n = copy(f.prefix[f.have:], b)
		if f.have += n; f.have < len(f.prefix) {
			return n, false
		}
		f.left = int(max(int32(binary.BigEndian.Uint32(f.prefix[:])), 0))
	} else {
		n = min(f.left, len(b))
		f.left -= n
	}
	if f.left == 0 {
		f.have = 0
	}
	return n, f.left == 0
}
