package simzk

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"baton/zkstore/jute"
)

// conn is one client connection. Only the server's loop uses its fields, except for netConn and out.
type conn struct {
	srv     *Server
	netConn net.Conn
	host    string
	out     *outbox

	session    *session
	identities []identity
	login      login
	view       *tree // the tree that it reads and watches: the leader's, or a lagging follower's
	follower   *follower

	pending      []segment // output that the outbox does not have yet
	flushQueued  bool
	closing      bool // no more requests are served; the connection is closed when pending is written
	ended        bool
	dropsReplies bool        // the client receives nothing more
	holds        int         // number of faults that delay its requests
	backlog      []heldFrame // the delayed requests
}

func newConn(s *Server, nc net.Conn) *conn {
	c := &conn{srv: s, netConn: nc, host: "127.0.0.1", out: newOutbox(), view: s.tree}
	if host, _, err := net.SplitHostPort(nc.RemoteAddr().String()); err == nil {
		c.host = host
	}
	c.identify(identity{"ip", c.host})
	return c
}

// readLoop passes frames to the server's loop until the connection ends.
func (c *conn) readLoop() {
	defer func() {
		c.out.close()
		_ = c.netConn.Close()
		c.deliver(message{c: c})
	}()
	if t, ok := c.netConn.(*tls.Conn); ok && !c.handshake(t) {
		return
	}
	r := bufio.NewReaderSize(c.netConn, 64<<10)
	first := true
	for {
		var head [4]byte
		if _, err := io.ReadFull(r, head[:]); err != nil {
			return
		}
		if first && c.fourLetterWord(string(head[:])) {
			return
		}
		first = false
		frame, err := jute.ReadPayload(r, int32(binary.BigEndian.Uint32(head[:])), c.srv.o.MaxBuffer)
		if err != nil {
			if errors.Is(err, jute.ErrTooLarge) {
				c.srv.o.Log.Warn("request too large", "client", c.netConn.RemoteAddr(), "err", err)
			}
			return
		}
		if !c.out.awaitSpace() || !c.deliver(message{c: c, frame: frame}) {
			return
		}
	}
}

// handshake identifies the client by its certificate.
func (c *conn) handshake(t *tls.Conn) bool {
	if err := t.Handshake(); err != nil {
		c.srv.o.Log.Info("TLS handshake failed", "client", c.netConn.RemoteAddr(), "err", err)
		return false
	}
	certificates, name := t.ConnectionState().PeerCertificates, c.srv.o.CertificateID
	if len(certificates) == 0 || name == nil {
		return true
	}
	id := identity{"x509", name(certificates[0])}
	return c.deliver(message{c: c, query: func() { c.identify(id) }})
}

// deliver passes a message to the server's loop. It returns false after Close.
func (c *conn) deliver(m message) bool {
	select {
	case c.srv.messages <- m:
		return true
	case <-c.srv.done:
		return false
	}
}

// writeLoop writes the content of the outbox to the connection.
func (c *conn) writeLoop() {
	defer func() { _ = c.netConn.Close() }()
	for {
		segs, last := c.out.take()
		for _, s := range segs {
			if s.wait > 0 && !c.pause(s.wait) {
				return
			}
			if _, err := c.netConn.Write(s.b); err != nil {
				c.out.close()
				return
			}
		}
		if last {
			return
		}
	}
}

// pause waits for the delay of a fault. It returns false if the connection ends first.
func (c *conn) pause(d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-c.out.done:
		return false
	}
}

// send appends a frame to the pending output.
func (c *conn) send(records ...jute.Record) {
	if c.dropsReplies || c.closing || c.ended {
		return
	}
	if n := len(c.pending); n == 0 {
		c.pending = append(c.pending, segment{})
	}
	last := &c.pending[len(c.pending)-1]
	last.b = jute.AppendFrame(last.b, records...)
	c.srv.sent++
	c.queueFlush()
}

// queueFlush has the loop pass the pending output to the outbox.
func (c *conn) queueFlush() {
	if !c.flushQueued {
		c.flushQueued = true
		c.srv.toFlush = append(c.srv.toFlush, c)
	}
}

// reply sends the response to a request, with the zxid of the tree that the client reads.
func (c *conn) reply(xid int32, code jute.Code, r jute.Record) {
	h := &jute.ReplyHeader{Xid: xid, Zxid: c.view.zxid, Err: code}
	if _, partial := r.(*jute.MultiResponse); r == nil || code != jute.OK && !partial {
		c.send(h)
		return
	}
	c.send(h, r)
}

func (c *conn) notify(ev jute.EventType, path string) {
	c.send(&jute.ReplyHeader{Xid: jute.XidNotification, Zxid: -1},
		&jute.WatcherEvent{Type: ev, State: jute.StateConnected, Path: path})
}

// close closes the connection after the pending output is written.
func (c *conn) close() {
	if !c.closing {
		c.closing = true
		c.queueFlush()
	}
	c.srv.detach(c)
}

// segment is a part of the output. A fault can delay it.
type segment struct {
	wait time.Duration
	b    []byte
}

// outboxLimit is the size of the outbox, in bytes, from which on no requests are read until the client has received replies.
const outboxLimit = 4 << 20

// outbox is the output queue of a connection. The server's loop appends to it without waiting, and the connection's writer empties it.
type outbox struct {
	mu     sync.Mutex
	cond   *sync.Cond
	segs   []segment
	size   int
	last   bool // the connection is closed after these segments
	closed bool
	done   chan struct{}
}

func newOutbox() *outbox {
	o := &outbox{done: make(chan struct{})}
	o.cond = sync.NewCond(&o.mu)
	return o
}

func (o *outbox) put(segs []segment, last bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.segs = append(o.segs, segs...)
	for _, s := range segs {
		o.size += len(s.b)
	}
	o.last = o.last || last
	o.cond.Broadcast()
}

// take waits for output and removes it from the outbox. last: the connection has to be closed after it.
func (o *outbox) take() (segs []segment, last bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.segs) == 0 && !o.last && !o.closed {
		o.cond.Wait()
	}
	if o.closed {
		return nil, true
	}
	segs, o.segs, o.size = o.segs, nil, 0
	o.cond.Broadcast()
	return segs, o.last
}

// awaitSpace waits until the outbox is not too large. It returns false if the connection has ended.
func (o *outbox) awaitSpace() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.size > outboxLimit && !o.closed {
		o.cond.Wait()
	}
	return !o.closed
}

func (o *outbox) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.closed {
		o.closed = true
		close(o.done)
	}
	o.cond.Broadcast()
}
