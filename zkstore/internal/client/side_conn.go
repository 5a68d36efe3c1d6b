package client

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"baton/zkstore/jute"
)

const (
	// readAnswer limits an answer. A thousand states have a sixth of a megabyte.
	readAnswer = 16 << 20
	// sideDialWait limits the wait for the TCP connection to one server, as there are others.
	sideDialWait = 2 * time.Second
)

// SyncTries is how often a server that is behind is synced.
const SyncTries = 5

// ErrLags says that a server has not applied all writes that the session knows of.
var ErrLags = errors.New("the server lags behind this session")

// SideConn is a connection with a session of its own, for the requests that the client library lacks: multiRead and addWatch. It never
// writes znodes and never reconnects. One goroutine may send while another one receives.
//
// It may lead to another server than the library's connection. DialSide returns it only after that server has caught up with all that
// the library's connection has seen, which includes the session's claim of the controller role.
type SideConn struct {
	s       *Session
	conn    net.Conn
	timeout time.Duration // the timeout of its session, which limits each read and write
	stop    func() bool   // it keeps the context of DialSide from closing conn

	xid int32 // the xid of the last request; answers come in the order of the requests
	out []byte

	in    io.Reader
	frame []byte // the last frame that was received; the next one overwrites it
}

// DialSide opens a session with any server. The connection fails when ctx is done.
func (s *Session) DialSide(ctx context.Context) (c *SideConn, err error) {
	for _, server := range s.reachableFirst() {
		if c, err = s.openSide(ctx, server); err == nil {
			break
		}
		if err = fmt.Errorf("connecting to %s for multiRead: %w", server, err); ctx.Err() != nil {
			break
		}
	}
	return c, err
}

// openSide is DialSide for one server. It records whether that can be reached.
func (s *Session) openSide(ctx context.Context, server string) (*SideConn, error) {
	conn, err := s.dialServer("tcp", server, min(s.cfg.SessionTimeout/2, sideDialWait))
	if err != nil {
		return nil, err
	}
	c := &SideConn{s: s, conn: conn, in: bufio.NewReaderSize(conn, 256<<10), stop: context.AfterFunc(ctx, func() { _ = conn.Close() })}
	if err = c.begin(server); err == nil || ctx.Err() == nil {
		s.noteAttempt(server, err)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *SideConn) begin(server string) error {
	cfg := &c.s.cfg
	request := &jute.ConnectRequest{Timeout: int32(cfg.SessionTimeout.Milliseconds()), Password: make([]byte, 16)}
	r, err := openSession(c.conn, server, request, cfg.Login, c.s.handshake())
	switch {
	case err != nil:
		return err
	case r.SessionID == 0:
		return errors.New("the server rejected the session")
	}
	c.timeout = cmp.Or(time.Duration(max(r.Timeout, 0))*time.Millisecond, cfg.SessionTimeout)
	return c.sync()
}

// sync makes the server catch up with all that the library's connection has seen. No other request may be in progress. One sync is not
// always enough: the ensemble's leader answers it without waiting for the writes of other sessions, which a follower may have acknowledged.
func (c *SideConn) sync() error {
	needed := c.s.seen.Load()
	for try := 1; ; try++ {
		if err := c.Send(jute.OpSync, &jute.PathRequest{Path: c.s.cfg.Chroot.Abs("/")}); err != nil {
			return err
		}
		h, _, err := c.reply()
		if err != nil {
			return err
		}
		if err := CheckLag(h.Zxid, needed); err == nil || try == SyncTries {
			return err
		}
		time.Sleep(time.Duration(try) * time.Millisecond)
	}
}

// CheckLag compares the zxid in the answer to a sync with the one that the server must have reached.
func CheckLag(server, needed int64) error {
	if server < needed {
		return fmt.Errorf("%w: server zxid 0x%x, needed zxid 0x%x", ErrLags, server, needed)
	}
	return nil
}

// Timeout returns the timeout of the connection's session. An idle connection needs a Ping well within it.
func (c *SideConn) Timeout() time.Duration { return c.timeout }

// NextXid returns the xid that the next Send uses.
func (c *SideConn) NextXid() int32 { return c.xid + 1 }

// Ping keeps the session alive. The answer has the xid jute.XidPing.
func (c *SideConn) Ping() error {
	return c.write(&jute.RequestHeader{Xid: jute.XidPing, Op: jute.OpPing}, nil)
}

// LastSize returns the size in bytes of the frame that Receive has returned last.
func (c *SideConn) LastSize() int { return len(c.frame) }

// Close ends the session and closes the connection.
func (c *SideConn) Close() {
	c.stop()
	_ = c.Send(jute.OpCloseSession, nil) // otherwise the server keeps the session until it expires
	_ = c.conn.Close()
}

// Send sends a request without waiting for its answer.
func (c *SideConn) Send(op jute.Op, r jute.Record) error {
	c.xid++
	return c.write(&jute.RequestHeader{Xid: c.xid, Op: op}, r)
}

func (c *SideConn) write(records ...jute.Record) error {
	if err := c.conn.SetWriteDeadline(time.Now().Add(c.timeout)); err != nil {
		return err
	}
	c.out = jute.AppendFrame(c.out[:0], records...)
	_, err := c.conn.Write(c.out)
	return err
}

// Receive reads the next answer or event. What the decoder returns is valid until the next call.
func (c *SideConn) Receive() (h jute.ReplyHeader, d *jute.Decoder, err error) {
	if err = c.conn.SetReadDeadline(time.Now().Add(c.timeout)); err == nil {
		c.frame, err = jute.ReadFrameInto(c.frame, c.in, readAnswer)
	}
	return decodeReply(c.frame, err)
}

// decodeReply decodes the header of a frame, if that was read without an error.
func decodeReply(frame []byte, err error) (h jute.ReplyHeader, d *jute.Decoder, _ error) {
	d = jute.NewDecoder(frame)
	h.Decode(d)
	return h, d, cmp.Or(err, d.Err())
}

// reply is Receive for a connection without watches, and for requests that must succeed.
func (c *SideConn) reply() (jute.ReplyHeader, *jute.Decoder, error) {
	h, d, err := c.Receive()
	switch {
	case err != nil, h.Err == jute.OK:
		return h, d, err
	case h.Err == jute.Unimplemented:
		return h, d, errNoMultiRead
	}
	return h, d, fmt.Errorf("server error: %v", h.Err)
}
