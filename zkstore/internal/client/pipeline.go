package client

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"time"

	"baton/zkstore/jute"
)

// This file sends many requests of a kind that multiRead does not have, without waiting for each answer.

// pipeline sends a request for each path, and passes the answers to take. No other request may be in progress on the connection, which
// has no watches. After an error, the connection is closed.
func (c *SideConn) pipeline(op jute.Op, paths []string, take func(i int, h jute.ReplyHeader, d *jute.Decoder) error) error {
	c.out = c.out[:0]
	for _, path := range paths {
		var r jute.Record = &jute.PathWatchRequest{Path: c.s.cfg.Chroot.Abs(path)}
		if op == jute.OpGetACL {
			r = &jute.PathRequest{Path: c.s.cfg.Chroot.Abs(path)}
		}
		c.xid++
		c.out = jute.AppendFrame(c.out, &jute.RequestHeader{Xid: c.xid, Op: op}, r)
	}
	sent := make(chan error, 1)
	go func() { // a server may not read more requests until its answers are read
		err := c.conn.SetWriteDeadline(time.Now().Add(c.timeout))
		if err == nil {
			_, err = c.conn.Write(c.out)
		}
		sent <- err
	}()
	for i, path := range paths {
		h, d, err := c.Receive()
		if err == nil {
			err = cmp.Or(take(i, h, d), d.Err())
		}
		if err != nil {
			_ = c.conn.Close()
			<-sent //nolint:errcheck // the error of the answer is the cause
			return fmt.Errorf("%v %s: %w", op, path, err)
		}
	}
	return <-sent
}

// each is pipeline for answers that have to succeed. It skips the znodes that do not exist.
func (r *BulkReader) each(ctx context.Context, op jute.Op, paths []string, take func(i int, d *jute.Decoder)) error {
	if len(paths) == 0 {
		return nil
	}
	return r.use(ctx, func(c *SideConn) error {
		return c.pipeline(op, paths, func(i int, h jute.ReplyHeader, d *jute.Decoder) error {
			if h.Err == jute.OK {
				take(i, d)
			}
			return Unless(NoNode, codeError(h.Err))
		})
	})
}

// ACLs reads the ACLs of znodes. That of a missing one is nil.
func (r *BulkReader) ACLs(ctx context.Context, paths []string) ([][]jute.ACL, error) {
	acls := make([][]jute.ACL, len(paths))
	return acls, r.each(ctx, jute.OpGetACL, paths, func(i int, d *jute.Decoder) {
		var answer jute.ACLResponse
		answer.Decode(d)
		acls[i] = answer.ACL
	})
}

// Lists reads the names of the children of znodes.
func (r *BulkReader) Lists(ctx context.Context, paths []string) ([][]string, error) {
	names := make([][]string, len(paths))
	return names, r.each(ctx, jute.OpGetChildren2, paths, func(i int, d *jute.Decoder) {
		var answer jute.ChildrenResponse
		answer.Decode(d)
		names[i] = answer.Children
	})
}

// Probe reads from a server on which a session is about to continue, before that sends any other request.
type Probe struct{ c *SideConn }

// Stats reads znodes without their content. It also returns the server's zxid.
func (p Probe) Stats(paths []string) (znodes []jute.Znode, zxid int64, err error) {
	znodes = make([]jute.Znode, len(paths))
	err = p.c.pipeline(jute.OpExists, paths, func(i int, h jute.ReplyHeader, d *jute.Decoder) error {
		zxid = max(zxid, h.Zxid)
		if znodes[i] = (jute.Znode{Exists: h.Err != jute.NoNode, Refused: Unless(NoNode, codeError(h.Err))}); h.Err == jute.OK {
			znodes[i].Stat.Decode(d)
		}
		return nil
	})
	return znodes, zxid, err
}

// CatchUp makes the server catch up with the leader of the ensemble.
func (p Probe) CatchUp() error {
	if err := p.c.Send(jute.OpSync, &jute.PathRequest{Path: "/"}); err != nil {
		return err
	}
	_, _, err := p.c.reply()
	return err
}

// resume lets Config.Resume decide whether the session continues on a new connection.
func (s *Session) resume(conn net.Conn) error {
	if s.cfg.Resume == nil {
		return nil
	}
	c := &SideConn{s: s, conn: conn, in: conn, timeout: s.handshake()}
	why, err := s.cfg.Resume(Probe{c})
	if err != nil || why == "" {
		return cmp.Or(err, conn.SetDeadline(time.Time{}))
	}
	if c.Send(jute.OpCloseSession, nil) == nil { // otherwise its ephemeral znodes stay until it expires
		_, _, _ = c.Receive()
	}
	s.end(why)
	go s.closeConn()
	return s.Err()
}
