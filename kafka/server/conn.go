package server

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"runtime/debug"
	"time"

	"baton/internal/sleep"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"
)

const (
	// chunkTimeout is how long a peer may take to send or receive the next part of a message.
	chunkTimeout = 30 * time.Second
	// maxIdleBuffer is the largest buffer that a connection keeps between requests.
	maxIdleBuffer = 64 << 10
	// minLargeRequestRate is the lowest rate at which a large request has to arrive, in bytes per second, because
	// other requests wait for its memory.
	minLargeRequestRate = 256 << 10
)

// accept accepts connections until the listener is closed.
func (s *Server) accept(ctx context.Context, ln net.Listener, name string) {
	for {
		nc, err := ln.Accept()
		if err != nil {
			if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			// The usual cause is a lack of file descriptors, which is temporary. Closing the listener would cut off
			// all brokers from their controller.
			s.logLimiter.warn(s.log, "cannot accept connections", zap.String("listener", name), zap.Error(err))
			sleep.For(ctx, 50*time.Millisecond)
			continue
		}
		c, err := s.add(nc, 0, s.fileLimits.clients)
		if err == nil {
			s.wg.Go(func() { s.run(ctx, c, name) })
			continue
		}
		select {
		case s.brokerChecks <- struct{}{}:
			s.wg.Go(func() {
				c, berr := s.addBroker(ctx, nc, name)
				<-s.brokerChecks
				if berr != nil {
					s.refuse(ctx, nc, name, err)
					return
				}
				s.run(ctx, c, name)
			})
		default:
			s.refuse(ctx, nc, name, err)
		}
	}
}

func (s *Server) refuse(ctx context.Context, nc net.Conn, listener string, err error) {
	_ = nc.Close()
	if ctx.Err() == nil {
		s.logClosed(nc, listener, "connection limit", err)
	}
}

// run serves an admitted connection.
func (s *Server) run(ctx context.Context, cl *client, listener string) {
	s.cfg.Metrics.Connections(1)
	c := &conn{Server: s, client: cl, nc: cl.nc, sender: s.senderOf(listener, cl.nc.RemoteAddr())}
	c.connection = cl.nc
	ctx, cl.abort = context.WithCancel(ctx)
	defer cl.abort()
	c.run(ctx)
	_ = c.nc.Close()
	_ = cl.nc.Close()
	s.untrack(cl.nc)
	s.cfg.Metrics.Connections(-1)
}

// logClosed logs and counts a connection that the server closes.
func (s *Server) logClosed(nc net.Conn, listener, reason string, err error, more ...zap.Field) {
	s.logClosedWith(&s.logLimiter, nc, listener, reason, err, more...)
}

// logClosedWith is logClosed for a frequent reason, which must not suppress the other warnings.
func (s *Server) logClosedWith(limiter *logLimiter, nc net.Conn, listener, reason string, err error, more ...zap.Field) {
	s.cfg.Metrics.Dropped(reason)
	limiter.warn(s.log, "connection closed", append(more, zap.String("reason", reason),
		zap.String("listener", listener), zap.Stringer("peer", nc.RemoteAddr()), zap.Error(err))...)
}

// conn is one client's connection. Only its own goroutine uses it.
type conn struct {
	*Server
	*client
	nc net.Conn // client.nc, or TLS over it
	sender
	login login
	kind  clientKind
	// facts are those at the beginning of the current request.
	facts BrokerFacts
	// certificate: the client has presented one.
	certificate bool
	// asks: the permissions for the current request come from a broker.
	asks bool
	// backend is zero or in Server.conns. Between two requests it has no unread response, because it is dropped after every error.
	backend backend
	// out is the buffer for responses. Between two requests it has at most maxIdleBuffer bytes.
	out []byte
	// reserved is empty between two requests.
	reserved reservation
}

// run serves requests in their order until the connection ends.
func (c *conn) run(ctx context.Context) {
	// A request that causes a panic must not end the process.
	defer func() {
		if p := recover(); p != nil {
			c.cfg.Metrics.Dropped("panic")
			c.log.Error("request handler panicked", zap.Any("panic", p), zap.ByteString("stack", debug.Stack()))
		}
	}()
	defer c.dropBackend()
	defer func() {
		c.login.end()
		c.login.release()
	}()
	if !c.startLogin(ctx) {
		return
	}
	r := &timeoutReader{nc: c.nc}
	br := bufio.NewReaderSize(r, 4<<10)
	var frame []byte
	for {
		r.deadline = c.login.deadline
		if !c.login.authenticating() && !c.awaitRequest(r, br, &frame) {
			return // closed by the client, or idle for too long
		}
		var err error
		if frame, err = c.serveNext(ctx, r, br, frame); err != nil {
			c.logEnd(ctx, err)
			return
		}
		if cap(frame) > maxIdleBuffer {
			frame = nil
		}
		if cap(c.out) > maxIdleBuffer {
			c.out = nil
		}
	}
}

// awaitRequest waits for the next request. If the client is idle for a while, its buffers are released and its
// connection to a broker is closed, unless that has its login.
func (c *conn) awaitRequest(r *timeoutReader, br *bufio.Reader, frame *[]byte) bool {
	stop := c.watchRelay()
	limit := c.idleTimeout()
	r.timeout = min(c.idleAfter(), limit)
	_, err := br.Peek(1)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		if *frame, c.out = nil, nil; !c.relayed {
			c.dropBackend()
		}
		r.timeout = limit - r.timeout
		_, err = br.Peek(1)
	}
	return stop() && err == nil
}

// idleAfter is the time after which a connection counts as unused.
func (s *Server) idleAfter() time.Duration { return min(s.cfg.IdleTimeout/10, time.Minute) }

// serveNext reads and answers one request. A large request is not read before there is memory for it.
func (c *conn) serveNext(ctx context.Context, r *timeoutReader, br *bufio.Reader, frame []byte) ([]byte, error) {
	r.timeout = chunkTimeout
	if c.login.authenticating() {
		return c.serveUnauthenticated(ctx, br, frame)
	}
	size, key, err := peekRequest(br, c.cfg.MaxFrame)
	if err != nil {
		return frame, err
	}
	c.beginRequest(key, c.cfg.FromBroker)
	defer c.endRequest()
	if size > largeBody && size <= c.cfg.MaxFrame {
		release, err := c.memoryFor(key).frames.acquireWithin(ctx, size, c.cfg.CallTimeout)
		if err != nil {
			return frame, err
		}
		defer release()
		r.deadline = time.Now().Add(chunkTimeout + time.Duration(size/minLargeRequestRate)*time.Second)
	}
	frame, err = wire.ReadFrame(br, frame, c.cfg.MaxFrame)
	r.deadline = time.Time{}
	if err != nil {
		return frame, err
	}
	if a := c.apis[key]; a != nil && a.standby == rejects {
		c.changing.Add(1)
		defer c.changing.Add(-1)
	}
	return frame, c.serve(ctx, frame)
}

// serveUnauthenticated is serveNext for a client that has not authenticated. Such a connection does not count as busy, so it can be closed
// in favour of a broker's.
func (c *conn) serveUnauthenticated(ctx context.Context, br *bufio.Reader, frame []byte) ([]byte, error) {
	frame, err := wire.ReadFrame(br, frame, min(c.login.maxFrame, c.cfg.MaxFrame))
	if err != nil {
		return frame, err
	}
	return frame, c.serve(ctx, frame)
}

// peekRequest returns the size of the next frame and its API key, which is -1 if the frame is too short or too long. It does not
// wait for the key of such a frame, because the size is reason enough to close the connection.
func peekRequest(br *bufio.Reader, maxFrame int) (size int, key kmsg.Key, err error) {
	b, err := br.Peek(4)
	if err != nil {
		return 0, -1, err
	}
	if size = int(int32(binary.BigEndian.Uint32(b))); size < 2 || size > maxFrame {
		return size, -1, nil
	}
	if b, err = br.Peek(6); err != nil {
		return size, -1, err
	}
	return size, kmsg.Key(binary.BigEndian.Uint16(b[4:])), nil
}

// logEnd logs why the connection ends, unless the peer has closed it or the server stops.
func (c *conn) logEnd(ctx context.Context, err error) {
	var op *net.OpError
	var size *wire.FrameSizeError
	switch {
	case ctx.Err() != nil:
	case c.logLoginEnd(err):
	case errors.Is(err, errMalformed), errors.As(err, &size):
		c.logClosed(c.client.nc, c.listener, "malformed", err, c.user()...)
	case errors.Is(err, errUndecided):
		c.logClosedWith(&c.doubtLog, c.client.nc, c.listener, "permission unknown", err)
	case errors.Is(err, errNoResponseMemory):
		c.logClosed(c.client.nc, c.listener, "slow peer", err, c.user()...)
	case errors.Is(err, errBackend):
		c.logClosed(c.client.nc, c.listener, "broker", err, c.user()...)
	case errors.Is(err, context.DeadlineExceeded):
		c.logClosed(c.client.nc, c.listener, "controller busy", err, c.user()...)
	case errors.Is(err, os.ErrDeadlineExceeded):
		c.logClosed(c.client.nc, c.listener, "slow peer", err, c.user()...)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.ErrClosedPipe), errors.As(err, &op):
	default:
		c.logClosed(c.client.nc, c.listener, "failed", err, c.user()...)
	}
}

// serve answers one request, or forwards it to a broker.
func (c *conn) serve(ctx context.Context, frame []byte) error {
	start := time.Now()
	defer c.reserved.shrink(0)
	c.readFacts()
	if c.login.session != nil {
		if done, err := c.serveLogin(ctx, frame); done {
			return err
		}
	}
	who, err := c.admit(ctx, frame)
	if err != nil {
		return err
	}
	h, resp, err := c.answer(ctx, who, frame, &c.reserved)
	c.kind = c.kind.after(h, frame[h.body:])
	if errors.Is(err, errForward) && !c.relayed {
		if token, terr := tokenResponse(who, h, frame); token != nil || terr != nil {
			resp, err = token, terr
		}
	}
	if errors.Is(err, errForward) {
		proxied := true
		c.reserved.shrink(0)
		// A broker authorizes a request itself on a connection with the client's identity.
		if who.acls == nil || c.relayed && isAboutTokens(h.key) || c.asks && forwardHandlers[h.key] != nil {
			err = c.forward(ctx, h, frame)
		} else {
			proxied, err = c.forwardAuthorized(ctx, who, h, frame)
		}
		if err == nil {
			c.cfg.Metrics.Request(h.key.Int16(), proxied, time.Since(start))
		}
		return err
	}
	if err != nil {
		return err
	}
	c.out = wire.AppendResponse(c.out[:0], h.correlation, resp)
	c.versionsAnswered(resp)
	pause := throttleTime(resp) // the last use of resp, which is several times as large as its encoding
	if err := c.respond(h.key, c.out); err != nil {
		return err
	}
	c.reserved.shrink(0)
	c.cfg.Metrics.Request(h.key.Int16(), false, time.Since(start))
	c.throttle(ctx, h.key, pause)
	return nil
}

// admit returns what the client may do in a request, or an error if its login has ended.
func (c *conn) admit(ctx context.Context, frame []byte) (access, error) {
	key := kmsg.Key(-1)
	if len(frame) >= 2 {
		key = kmsg.Key(binary.BigEndian.Uint16(frame))
	}
	if err := c.keepRelay(ctx, key); err != nil {
		return access{}, err
	}
	if key == kmsg.ApiVersions { // it needs no login, and is the heartbeat of standbys
		return c.accessOf(c.sender), nil
	}
	if err := c.checkLogin(ctx, key); err != nil {
		return access{}, err
	}
	who := c.accessOf(c.sender)
	if c.asks = false; who.acls != nil {
		demoted := c.checkSuperUser(ctx, &who, key)
		c.checkEveryone(ctx, &who, key)
		if c.asks = c.asksBroker(who.acls, demoted); c.asks {
			who.question = c.newQuestion(ctx)
		}
	}
	return who, nil
}

// write sends b in parts, so a large response may take longer than the timeout as long as the peer keeps reading.
func (c *conn) write(b []byte) error { return writeAll(c.nc, b, chunkTimeout) }

func writeAll(nc net.Conn, b []byte, wait time.Duration) error {
	for len(b) > 0 {
		n := min(len(b), 256<<10)
		if err := nc.SetWriteDeadline(time.Now().Add(wait)); err != nil {
			return err
		}
		if _, err := nc.Write(b[:n]); err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

// timeoutReader is a reader with a timeout for each read.
type timeoutReader struct {
	nc       net.Conn
	timeout  time.Duration
	deadline time.Time // upper bound of all deadlines, unless it is zero
}

func (p *timeoutReader) Read(b []byte) (int, error) {
	deadline := time.Now().Add(p.timeout)
	if !p.deadline.IsZero() && p.deadline.Before(deadline) {
		deadline = p.deadline
	}
	if err := p.nc.SetReadDeadline(deadline); err != nil {
		return 0, err
	}
	return p.nc.Read(b)
}
