package channel

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"baton/controller/api"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// apiKeys are the API keys by kind of request.
var apiKeys = [...]int16{
	api.LeaderAndISR: wire.LeaderAndIsr, api.UpdateMetadata: wire.UpdateMetadata, api.StopReplica: wire.StopReplica,
}

var (
	errGate        = errors.New("ZooKeeper session not confirmed, request not sent")
	errTimeout     = errors.New("request timed out")
	errUnsolicited = errors.New("unexpected frame from the broker")
	errClosed      = errors.New("channel closed")
	errIdle        = errors.New("the broker closed the idle connection")
	errNotZK       = errors.New("the broker does not support the requests of a ZooKeeper controller: it may run in KRaft mode, or belong to another cluster")
)

// session is one connection. The channel's goroutine writes to it. Another goroutine reads from it, so that a closed connection is noticed
// without a request.
type session struct {
	c    *channel
	net  net.Conn
	conn uint64 // the number by which events name this connection
	// requests has one slot, because at most one request is in flight.
	requests     chan queued
	versions     [len(apiKeys)]int16 // the broker's highest version, by kind of request
	strictMinISR bool                // see api.ChannelUp

	frames  chan []byte // the responses that the reader has read; closed when it has ended and readErr is set
	readErr error
	done    chan struct{} // closed to end the reader
	once    sync.Once
	unhook  func()
	aborted atomic.Pointer[string]

	correlation int32
	head        []byte // the beginning of the request that is being written
	answered    bool
	timer       *time.Timer
}

// newSession starts the reader of a connection. The caller must call close.
func newSession(c *channel, nc net.Conn) *session {
	s := &session{
		c: c, net: nc, requests: make(chan queued, 1),
		frames: make(chan []byte), done: make(chan struct{}), timer: time.NewTimer(0),
	}
	s.timer.Stop()
	// Closing the connection ends a write to a broker that hangs.
	hooked := make(chan struct{})
	unhook := context.AfterFunc(c.ctx, func() { nc.Close(); close(hooked) })
	s.unhook = func() {
		if !unhook() {
			<-hooked
		}
	}
	go s.read()
	return s
}

// close closes the connection, ends the reader and waits for it.
func (s *session) close() {
	s.once.Do(func() {
		s.unhook()
		s.timer.Stop()
		s.net.Close()
		close(s.done)
		for range s.frames { // until the reader closes it
		}
	})
}

// abort ends the session with a reason.
func (s *session) abort(reason string) {
	s.aborted.CompareAndSwap(nil, &reason)
	// Not Close: with TLS it may wait for a broker that hangs, and the caller must not block.
	_ = s.net.SetDeadline(time.Unix(1, 0))
}

// read passes the broker's frames to s.frames until the connection or the session ends.
func (s *session) read() {
	defer close(s.frames)
	r := bufio.NewReader(s.net)
	for {
		frame, err := wire.ReadFrame(r, nil, wire.MaxFrame)
		if err != nil {
			s.readErr = err
			return
		}
		select {
		case s.frames <- frame:
		case <-s.done:
			s.readErr = errClosed
			return
		}
	}
}

// failure returns why the session ended. Internal reasons come first, because reads and writes also fail after the connection is closed.
func (s *session) failure(err error) error {
	if s.c.ctx.Err() != nil {
		return errClosed
	}
	if r := s.aborted.Load(); r != nil {
		return errors.New(*r)
	}
	return err
}

// handshake reads the broker's API versions. Every broker supports ApiVersions v0. An older broker closes the connection without an error when
// it receives a version that it does not support.
func (s *session) handshake() error {
	req := kmsg.NewPtrApiVersionsRequest()
	s.correlation++
	frame, err := wire.AppendRequest(nil, &s.c.m.clientID, s.correlation, req)
	if err != nil {
		return err
	}
	body, err := s.roundTrip(net.Buffers{frame}, req.Key(), req.GetVersion(), nil)
	if err != nil {
		return s.failure(err)
	}
	m, err := wire.DecodeResponse(req.Key(), req.GetVersion(), body)
	if err != nil {
		return err
	}
	resp := m.(*kmsg.ApiVersionsResponse)
	if resp.ErrorCode != 0 {
		return fmt.Errorf("ApiVersions failed with error %d", resp.ErrorCode)
	}
	keys := make(map[int16][2]int16, len(resp.ApiKeys))
	for _, k := range resp.ApiKeys {
		keys[k.ApiKey] = [2]int16{k.MinVersion, k.MaxVersion}
	}
	if err := s.agree(keys); err != nil {
		return err
	}
	s.strictMinISR = wire.StrictMinISR(keys[kmsg.Fetch.Int16()][1])
	s.c.m.cfg.OnVersions(s.c.broker.ID, keys)
	return nil
}

// agree stores the broker's highest request versions, unless it lacks those that it would be sent.
func (s *session) agree(keys map[int16][2]int16) error {
	for kind, key := range apiKeys {
		rng, ok := keys[key]
		if !ok {
			return errNotZK
		}
		v := s.c.m.cfg.version(api.RequestKind(kind), rng[1])
		if v < rng[0] {
			return fmt.Errorf("%v version %d is lower than the broker's minimum %d", api.RequestKind(kind), v, rng[0])
		}
		s.versions[kind] = rng[1]
	}
	return nil
}

// queued is a request, and when the channel was given it.
type queued struct {
	api.Request
	at time.Time
}

// serve sends requests one at a time until the connection or the channel ends.
func (s *session) serve() error {
	for {
		select {
		case <-s.c.ctx.Done():
			return errClosed
		case _, ok := <-s.frames:
			if ok {
				return errUnsolicited
			}
			if errors.Is(s.readErr, io.EOF) || errors.Is(s.readErr, syscall.ECONNRESET) {
				return s.failure(fmt.Errorf("%w: %w", errIdle, s.readErr))
			}
			return s.failure(s.readErr)
		case r := <-s.requests:
			if err := s.request(&r.Request, r.at); err != nil {
				return s.failure(err)
			}
		}
	}
}

// request sends one request and reports the response.
func (s *session) request(r *api.Request, queuedAt time.Time) error {
	version := s.c.m.cfg.version(r.Kind, s.versions[r.Kind])
	start := time.Now()
	s.c.m.cfg.Metrics.Sending(s.c.broker.ID, r.Kind, start.Sub(queuedAt), s.c.failed[r.Kind])
	s.c.failed[r.Kind] = true
	body, err := s.encodeAndSend(r, version)
	if err != nil {
		return err
	}
	reply, err := answer(r, version, body)
	if err != nil {
		return err
	}
	s.answered, s.c.failed[r.Kind] = true, reply.Code != 0
	s.c.m.cfg.Metrics.RoundTrip(s.c.broker.ID, r.Kind, time.Since(start))
	s.c.m.sink(reply)
	return nil
}

// encodeAndSend uses an encoder, or bytes that several channels share, only while they are written.
func (s *session) encodeAndSend(r *api.Request, version int16) ([]byte, error) {
	m := s.c.m
	s.correlation++
	if r.Body != 0 && r.Kind == api.UpdateMetadata {
		tail := m.shared(r, version)
		s.head = appendHead(s.head[:0], r, version, &m.clientID, s.correlation, tail)
		return s.roundTrip(net.Buffers{s.head, tail}, apiKeys[r.Kind], version, nil)
	}
	e := m.encoders.Get().(*encoder)
	frame, err := e.encode(r, version, m.cfg.InterBrokerListener, &m.clientID, s.correlation)
	if err != nil {
		m.encoders.Put(e)
		return nil, err
	}
	return s.roundTrip(net.Buffers{frame}, apiKeys[r.Kind], version, func() { m.encoders.Put(e) })
}

// roundTrip writes a frame, if the gate is open, and returns the body of the response. It calls written when the frame was written and is not
// needed any more. After a failed write, the garbage collector frees the frame.
func (s *session) roundTrip(frame net.Buffers, key, version int16, written func()) ([]byte, error) {
	if s.c.ctx.Err() != nil {
		return nil, errClosed
	}
	timeout := s.c.m.cfg.RequestTimeout
	if err := s.net.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	s.timer.Reset(timeout)
	defer s.timer.Stop()
	if !s.c.m.cfg.Gate() {
		return nil, errGate
	}
	if _, err := frame.WriteTo(s.net); err != nil { // WriteTo empties frame
		return nil, err
	}
	if written != nil {
		written()
	}
	select {
	case <-s.c.ctx.Done():
		return nil, errClosed
	case <-s.timer.C:
		return nil, errTimeout
	case in, ok := <-s.frames:
		if !ok {
			return nil, s.readErr
		}
		id, body, err := wire.ParseResponseHeader(in, key, version)
		if err == nil && id != s.correlation {
			err = fmt.Errorf("response has correlation id %d, want %d", id, s.correlation)
		}
		return body, err
	}
}
