package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"baton/zkstore/jute"
)

// rawSession is a session with ZooKeeper without the client library, which has no multiRead and is slow with transactions.
type rawSession struct {
	conn  net.Conn
	frame []byte
	stop  func() bool
}

// dialRaw opens a session, which fails when ctx ends.
func dialRaw(ctx context.Context, addr string) (*rawSession, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &rawSession{conn: conn, stop: context.AfterFunc(ctx, func() { _ = conn.Close() })}
	if _, err := c.ask(&jute.ConnectRequest{Timeout: 60_000, Password: make([]byte, 16)}); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *rawSession) close() {
	_, _ = c.ask(&jute.RequestHeader{Op: jute.OpCloseSession})
	c.stop()
	_ = c.conn.Close()
}

// ask returns the answer to a request. It is valid until the next one.
func (c *rawSession) ask(records ...jute.Record) ([]byte, error) {
	if _, err := c.conn.Write(jute.AppendFrame(nil, records...)); err != nil {
		return nil, err
	}
	return c.receive()
}

func (c *rawSession) receive() (frame []byte, err error) {
	c.frame, err = jute.ReadFrameInto(c.frame, c.conn, 16<<20)
	return c.frame, err
}

// commit sends transactions, width at a time, and returns when all are answered.
func (c *rawSession) commit(frames [][]byte) error {
	sent := 0
	for answered := range frames {
		for ; sent < min(len(frames), answered+width); sent++ {
			if _, err := c.conn.Write(frames[sent]); err != nil {
				return err
			}
		}
		frame, err := c.receive()
		if err != nil {
			return err
		}
		d, header, first := jute.NewDecoder(frame), &jute.ReplyHeader{}, &jute.MultiHeader{}
		header.Decode(d)
		if first.Decode(d); d.Err() != nil || first.Op == jute.OpError { // all operations of a failed transaction are errors
			return errors.Join(fmt.Errorf("a transaction has failed: %v", header.Err), d.Err())
		}
	}
	return nil
}

// warmUpZooKeeper writes the states that a lost broker changes, new leaders first, as fast as ZooKeeper takes them. No process watches
// them, and the controller does nothing meanwhile.
func (r *rig) warmUpZooKeeper(ctx context.Context) error {
	const statesOfTransaction = 250 // as Baton has it
	if err := r.stopStandby(ctx); err != nil {
		return err
	}
	r.dirty = true
	gone := r.toLose().id
	var leaders, others []jute.MultiOp
	for i := range r.partitions {
		s, ops := r.inOrder(i), &others
		if !slices.Contains(s.ISR, gone) {
			continue
		}
		if s.ISR = slices.DeleteFunc(s.ISR, func(id int32) bool { return id == gone }); s.Leader == gone {
			s.Leader, ops = s.ISR[0], &leaders
		}
		*ops = append(*ops, jute.MultiOp{Op: jute.OpSetData, Request: &jute.SetDataRequest{Path: statePath(r.layout.partition(i)), Data: s.json(), Version: -1}})
	}
	fence := []jute.MultiOp{{Op: jute.OpCheck, Request: &jute.PathVersionRequest{Path: "/controller_epoch", Version: -1}}}
	var frames [][]byte
	for ops := range slices.Chunk(slices.Concat(leaders, others), statesOfTransaction) {
		frames = append(frames, jute.AppendFrame(nil, &jute.RequestHeader{Xid: 1, Op: jute.OpMulti}, &jute.MultiRequest{Ops: slices.Concat(fence, ops)}))
	}
	c, err := dialRaw(ctx, r.zooKeeper.addrs[0])
	if err != nil {
		return err
	}
	defer c.close()
	return c.commit(frames)
}
