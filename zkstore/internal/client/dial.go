package client

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"baton/zkstore/jute"
)

const (
	// Offsets in whole frames, the four bytes of length included.
	xidAt            = 4
	requestAt        = 12 // what follows a request's header: length, xid, opcode
	replyHeaderEnd   = 20 // length, xid, zxid, error code
	maxConnectAnswer = 1 << 16
)

// watchesWithin bounds how long replies are held back.
const watchesWithin = 200 * time.Millisecond

var errSessionCrossed = errors.New("zkstore: refusing to open a second session on one connection object")

// openSession does all that comes between the TCP connection and the first request. Every connection to ZooKeeper passes through it, the
// client library's and a SideConn. A *tlsConn makes its handshake before the connect request. The login follows the answer, unless
// the session has expired. limit bounds all of it: a server that is starting may accept a connection and never answer.
func openSession(c net.Conn, server string, connect *jute.ConnectRequest, login *Login, limit time.Duration) (
	r jute.ConnectResponse, err error,
) {
	deadline := time.Now().Add(limit)
	if err := c.SetDeadline(deadline); err != nil {
		return r, err
	}
	var answer []byte
	if _, err = c.Write(jute.AppendFrame(nil, connect)); err == nil {
		answer, err = jute.ReadFrame(c, maxConnectAnswer)
	}
	if t, ok := c.(*tlsConn); ok && err != nil {
		return r, t.explain(err)
	}
	if err == nil {
		err = jute.Unmarshal(answer, &r)
	}
	if err == nil && login != nil && r.SessionID != 0 {
		err = login.login(c, server, deadline)
	}
	if err != nil {
		return r, err
	}
	return r, c.SetDeadline(time.Time{})
}

// libraryConn sits between the client library and a TCP connection to do what the library cannot:
//
//   - It learns the negotiated timeout and keeps a zk.Conn from crossing into a new session.
//   - It repairs SetWatches. The library builds SetWatches with the zxid of the newest reply while replies already come in, so that changes
//     made during the disconnect are silently not reported. The zxid that the library sent when it connected is
//     the right one. Replies are also held back until SetWatches is sent, because the library builds it without a lock against them.
//   - It sends the multis for which the library has create requests (multi.go).
//   - It closes the connection after a failed write, and does not report the error. The library would fail that request twice, and block
//     for ever if it is closed at that moment. It fails all requests once when it cannot read any more.
//
// It relies on what TestClientLibrary checks.
type libraryConn struct {
	net.Conn
	server      string        // the server's address, as in Config.Servers
	handshake   time.Duration // the time limit of openSession
	login       *Login
	multis      *multis
	answered    func(error) // it is called with the result of openSession
	established func(session int64, timeout time.Duration) error
	sawZxid     func(zxid int64)     // it is called with the zxid of each reply, unless it is nil
	resume      func(net.Conn) error // it is called before a session continues on this connection, unless it is nil

	// omitZxid: the connect request has no zxid. A server rejects clients that have seen a later zxid than its own, without telling them
	// whether their session has expired. If all servers were restored from an older backup, that would never end.
	omitZxid bool

	// The connect request sets these fields.
	in      *bufio.Reader // the server's frames; nil before the connect request
	zxid    int64         // the newest zxid that the library had seen when it connected
	watches chan struct{} // it is closed once SetWatches is written; nil for a new session, which has no watches
	once    sync.Once

	// Only the library's reading goroutine uses these fields.
	header   [replyHeaderEnd + 4]byte
	start    []byte // the beginning of the current frame, as far as the library has not read it
	rest     int    // how many bytes of the current frame come after start
	released bool   // replies are not held back any more

	mu         sync.Mutex
	unanswered map[int32]*multi // the multis by xid, from before they are sent until their answer begins
}

// Write is called with one whole frame. It changes frames in place, because the library does not use a frame again.
func (c *libraryConn) Write(b []byte) (int, error) {
	if c.in == nil {
		return len(b), c.connect(b)
	}
	if c.writeRequest(b) != nil {
		c.Close()
	}
	return len(b), nil
}

func (c *libraryConn) writeRequest(b []byte) error {
	if len(b) >= requestAt+8 {
		switch jute.Op(binary.BigEndian.Uint32(b[8:])) {
		case jute.OpSetWatches:
			binary.BigEndian.PutUint64(b[requestAt:], uint64(c.zxid))
			if c.watches != nil {
				c.once.Do(func() { close(c.watches) })
			}
		case jute.OpCreate:
			if m := c.multis.of(b); m != nil {
				return c.writeMulti(m, b[xidAt:requestAt])
			}
		}
	}
	_, err := c.Conn.Write(b)
	return err
}

// writeMulti sends a multi with the xid of its create request.
func (c *libraryConn) writeMulti(m *multi, xid []byte) error {
	copy(m.frame[xidAt:], xid[:4])
	c.mu.Lock()
	if c.unanswered == nil {
		c.unanswered = map[int32]*multi{}
	}
	c.unanswered[int32(binary.BigEndian.Uint32(xid))] = m
	c.mu.Unlock()
	_, err := c.Conn.Write(m.frame)
	m.sent.Store(err == nil)
	return err
}

// connect opens the session with the library's connect request.
func (c *libraryConn) connect(frame []byte) error {
	var request jute.ConnectRequest
	if err := jute.Unmarshal(frame[4:], &request); err != nil {
		return fmt.Errorf("the client library's connect request: %w", err)
	}
	if c.omitZxid {
		request.LastZxidSeen = 0
	}
	c.zxid = request.LastZxidSeen
	if request.SessionID != 0 {
		c.watches = make(chan struct{})
	}
	r, err := openSession(c.Conn, c.server, &request, c.login, c.handshake)
	if err == nil && r.SessionID != 0 && r.SessionID == request.SessionID && c.resume != nil {
		err = c.resume(c.Conn)
	}
	c.answered(err)
	if err != nil {
		return err
	}
	c.in, c.start = bufio.NewReader(c.Conn), jute.AppendFrame(nil, &r)
	return c.established(r.SessionID, time.Duration(r.Timeout)*time.Millisecond)
}

// Read returns at most the rest of one frame.
func (c *libraryConn) Read(b []byte) (int, error) {
	if len(c.start)+c.rest == 0 {
		if err := c.next(); err != nil {
			return 0, err
		}
	}
	if len(c.start) > 0 {
		n := copy(b, c.start)
		c.start = c.start[n:]
		return n, nil
	}
	n, err := c.in.Read(b[:min(len(b), c.rest)])
	c.rest -= n
	return n, err
}

// next reads the header of the next frame.
func (c *libraryConn) next() error {
	if c.in == nil {
		return errors.New("the client library reads before it has sent a connect request")
	}
	h := c.header[:replyHeaderEnd]
	if _, err := io.ReadFull(c.in, h); err != nil {
		return err
	}
	c.awaitWatches()
	size := int(binary.BigEndian.Uint32(h))
	if size < replyHeaderEnd-4 {
		return fmt.Errorf("expected a reply, found a frame of %d bytes", size)
	}
	c.rest = size - (replyHeaderEnd - 4)
	if c.sawZxid != nil {
		c.sawZxid(int64(binary.BigEndian.Uint64(h[8:])))
	}
	xid := int32(binary.BigEndian.Uint32(h[xidAt:]))
	code := binary.BigEndian.Uint32(h[replyHeaderEnd-4:])
	c.mu.Lock()
	m := c.unanswered[xid]
	delete(c.unanswered, xid)
	c.mu.Unlock()
	if m != nil && code == 0 {
		if err := c.readAnswer(m); err != nil {
			return err
		}
		// The library expects the answer to a create request: the path, here an empty string.
		binary.BigEndian.PutUint32(h, replyHeaderEnd)
		h = binary.BigEndian.AppendUint32(h, 0)
	}
	c.start = h
	return nil
}

// readAnswer reads the rest of the current frame, which is the answer to a multi.
func (c *libraryConn) readAnswer(m *multi) error {
	if c.rest > receiveLimit {
		return fmt.Errorf("the answer to a multi has %d bytes, more than %d", c.rest, receiveLimit)
	}
	m.answer = slices.Grow(m.answer[:0], c.rest)[:c.rest]
	_, err := io.ReadFull(c.in, m.answer)
	c.rest = 0
	return err
}

// awaitWatches waits for SetWatches in a resumed session, but not for ever: there is none if nothing is watched.
func (c *libraryConn) awaitWatches() {
	if c.released {
		return
	}
	c.released = true
	if c.watches == nil {
		return
	}
	select {
	case <-c.watches:
	case <-time.After(watchesWithin):
	}
}
