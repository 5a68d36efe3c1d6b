package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"baton/internal/parallel"
	"baton/zkstore/jute"

	"go.uber.org/zap"
)

const (
	// ManyReads is the number of znodes from which a SideConn is faster than single reads.
	ManyReads = 64
	// readBytes limits the size of a request. Larger ones are not faster.
	readBytes = 256 << 10
	// BatchesAhead is how many requests are in progress, so that the server never waits for the next one.
	BatchesAhead = 4
)

var (
	errNoMultiRead = errors.New("the server does not support multiRead (ZooKeeper 3.6)")
	errNotAnswered = errors.New("expected an answer to every read of a multiRead")
)

// BulkReader reads many znodes by multiRead (ZooKeeper 3.6). It opens a SideConn when it first needs one, and keeps it until Close.
// Its methods may be called from any goroutine.
type BulkReader struct {
	s     *Session
	least int           // fewer znodes are read one by one
	turn  chan struct{} // it has one slot, whose holder may use conn
	conn  *SideConn     // it is nil before the first read and after a failure
}

// NewBulkReader returns a reader that reads fewer than least znodes one by one.
func (s *Session) NewBulkReader(least int) *BulkReader {
	return &BulkReader{s: s, least: least, turn: make(chan struct{}, 1)}
}

// Close closes the connection. No read may be in progress.
func (r *BulkReader) Close() {
	if r.conn != nil {
		r.conn.Close()
		r.conn = nil
	}
}

// ReadMany is BulkReader.Read for a single use.
func (s *Session) ReadMany(ctx context.Context, paths []string, perRequest int, take func(i int, n jute.Znode)) error {
	r := s.NewBulkReader(ManyReads)
	defer r.Close()
	return r.Read(ctx, paths, perRequest, take)
}

// Read reads znodes, at most perRequest of them by one request. It calls take with each znode and its index, in any order, and perhaps
// twice (the newer content last). Calls for different indexes may be concurrent. The data is valid until take returns. Some znodes may
// be refused: Read itself fails only if ctx is done or the session has ended.
//
// A multiRead follows a sync, so it includes all that this session has written or read before the call. If it fails, the remaining
// znodes are read one by one over the library's connection.
func (r *BulkReader) Read(ctx context.Context, paths []string, perRequest int, take func(i int, n jute.Znode)) error {
	s, done := r.s, 0
	if len(paths) >= r.least && !s.noMultiRead.Load() {
		var err error
		if done, err = r.multiRead(ctx, paths, perRequest, take); errors.Is(err, errNoMultiRead) {
			s.noMultiRead.Store(true)
		}
		if err != nil && ctx.Err() == nil {
			s.log.Info("multiRead failed, falling back to single reads", zap.Int("znodes", len(paths)-done), zap.Error(err))
		}
	}
	return parallel.Do(ctx, len(paths)-done, s.cfg.Reads, func(ctx context.Context, i int) error {
		n, err := OrRefused(s.Read(ctx, paths[done+i]))
		if err == nil {
			take(done+i, n)
		}
		return err
	})
}

// multiRead reads from the first path on, and returns how many znodes it has passed to take.
func (r *BulkReader) multiRead(ctx context.Context, paths []string, perRequest int, take func(i int, n jute.Znode)) (done int, err error) {
	err = r.use(ctx, func(c *SideConn) (err error) {
		done, err = c.readAll(paths, perRequest, take)
		return err
	})
	return done, err
}

// use gives read a connection whose server has caught up.
func (r *BulkReader) use(ctx context.Context, read func(*SideConn) error) (err error) {
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if r.conn != nil && r.conn.sync() != nil {
		r.Close() // its session may have expired while it was idle
	}
	if r.conn == nil {
		if r.conn, err = r.s.DialSide(ctx); err != nil {
			return err
		}
	}
	if err = read(r.conn); err != nil {
		r.Close()
	}
	return err
}

// readAll sends the requests from another goroutine, because a server may not read more of them until its answers are read.
func (c *SideConn) readAll(paths []string, perRequest int, take func(i int, n jute.Znode)) (done int, err error) {
	sizes := make(chan int, BatchesAhead) // the number of znodes of each request in progress
	var sendErr error
	go func() {
		defer close(sizes)
		for rest := paths; len(rest) > 0 && sendErr == nil; {
			n := c.requestSize(rest[:min(len(rest), perRequest)])
			sizes <- n
			sendErr = c.Send(jute.OpMultiRead, c.s.MultiRead(rest[:n]))
			rest = rest[n:]
		}
	}()
	for n := range sizes {
		_, d, err := c.reply()
		if err == nil {
			err = ReadAnswers(d, paths[done:done+n], func(i int, n jute.Znode) { take(done+i, n) })
		}
		if err != nil {
			_ = c.conn.Close() // the sender's write fails
			for range sizes {  // waits until the sender has returned
			}
			return done, err
		}
		done += n
	}
	return done, sendErr
}

// requestSize returns how many of the paths fit into one request.
func (c *SideConn) requestSize(paths []string) (n int) {
	for size := 0; n < len(paths) && (n == 0 || size+len(paths[n]) < readBytes); n++ {
		size += len(c.s.cfg.Chroot) + len(paths[n]) + 16
	}
	return n
}

// Znodes is Read for znodes whose data is kept.
func (r *BulkReader) Znodes(ctx context.Context, paths []string, perRequest int) ([]jute.Znode, error) {
	znodes := make([]jute.Znode, len(paths))
	err := r.Read(ctx, paths, perRequest, func(i int, n jute.Znode) {
		n.Data = bytes.Clone(n.Data)
		znodes[i] = n
	})
	return znodes, err
}

// MultiRead returns the request that reads the contents of znodes. ReadAnswers decodes its answer.
func (s *Session) MultiRead(paths []string) jute.Record {
	return &reads{chroot: string(s.cfg.Chroot), paths: paths}
}

// reads is a multiRead of znodes' contents, encoded without a record for each znode.
type reads struct {
	jute.Record // only Append is used
	chroot      string
	paths       []string
}

// Append writes the record.
func (r *reads) Append(b []byte) []byte {
	for _, path := range r.paths {
		b = (&jute.MultiHeader{Op: jute.OpGetData, Err: -1}).Append(b)
		b = append(append(jute.AppendInt(b, int32(len(r.chroot)+len(path))), r.chroot...), path...)
		b = jute.AppendBool(b, false) // no watch
	}
	return (&jute.MultiHeader{Op: jute.OpError, Done: true, Err: -1}).Append(b)
}

// ReadAnswers calls take with each znode of a multiRead's answer.
func ReadAnswers(d *jute.Decoder, paths []string, take func(i int, n jute.Znode)) error {
	for i := range paths {
		var h jute.MultiHeader
		h.Decode(d)
		switch {
		case d.Err() != nil:
			return d.Err()
		case h.Done:
			return errNotAnswered
		case h.Op == jute.OpError:
			switch code := jute.Code(d.Int()); code {
			case jute.NoNode:
				take(i, jute.Znode{})
			default:
				take(i, jute.Znode{Exists: true, Refused: fmt.Errorf("get %s: %w", paths[i], codeError(code))})
			}
			continue
		case h.Op != jute.OpGetData:
			return fmt.Errorf("%w, found %v", errNotAnswered, h.Op)
		}
		var r jute.DataResponse
		if r.Decode(d); d.Err() != nil {
			return d.Err()
		}
		take(i, jute.Znode{Data: r.Data, Stat: r.Stat, Exists: true})
	}
	return nil
}
