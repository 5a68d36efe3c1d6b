package servertest

import (
	"bufio"
	"net"
	"sync"

	"baton/kafka/server"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// FakeBroker answers every request with a default response, or with the result of Answer. It records all request
// frames.
type FakeBroker struct {
	ID int32
	// Answer returns a whole response frame. nil closes the connection without a response.
	Answer func(key, version int16, correlation int32, frame []byte) []byte

	ln     net.Listener
	wg     sync.WaitGroup
	mu     sync.Mutex
	frames [][]byte
	conns  map[net.Conn]struct{}
	closed bool
}

// StartBroker listens on a free port of the loopback interface.
func StartBroker(id int32) (*FakeBroker, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	b := &FakeBroker{ID: id, ln: ln, conns: map[net.Conn]struct{}{}}
	b.wg.Go(b.accept)
	return b, nil
}

// Endpoint returns the address on which it listens.
func (b *FakeBroker) Endpoint() server.Endpoint {
	return server.Endpoint{ID: b.ID, Addr: b.ln.Addr().String()}
}

// Port returns the port on which it listens.
func (b *FakeBroker) Port() int32 {
	a, _ := b.ln.Addr().(*net.TCPAddr)
	return int32(a.Port)
}

// Frames returns all request frames so far.
func (b *FakeBroker) Frames() [][]byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return append([][]byte(nil), b.frames...)
}

// Connections returns the number of open connections.
func (b *FakeBroker) Connections() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.conns)
}

// DropConnections closes all connections and continues to listen.
func (b *FakeBroker) DropConnections() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for nc := range b.conns {
		_ = nc.Close()
	}
}

// Close stops it and waits for its goroutines.
func (b *FakeBroker) Close() {
	b.mu.Lock()
	b.closed = true
	b.mu.Unlock()
	_ = b.ln.Close()
	b.DropConnections()
	b.wg.Wait()
}

func (b *FakeBroker) accept() {
	for {
		nc, err := b.ln.Accept()
		if err != nil {
			return
		}
		b.mu.Lock()
		b.conns[nc] = struct{}{}
		gone := b.closed
		b.mu.Unlock()
		if gone {
			_ = nc.Close()
		}
		b.wg.Go(func() {
			b.serve(nc)
			_ = nc.Close()
			b.mu.Lock()
			delete(b.conns, nc)
			b.mu.Unlock()
		})
	}
}

func (b *FakeBroker) serve(nc net.Conn) {
	br := bufio.NewReader(nc)
	for {
		frame, err := wire.ReadFrame(br, nil, wire.MaxFrame)
		if err != nil {
			return
		}
		b.mu.Lock()
		b.frames = append(b.frames, frame)
		b.mu.Unlock()
		h, _, err := wire.ParseRequestHeader(frame)
		if err != nil {
			return
		}
		answer := DefaultAnswer
		if b.Answer != nil {
			answer = b.Answer
		}
		out := answer(h.Key, h.Version, h.CorrelationID, frame)
		if out == nil {
			return
		}
		if _, err := nc.Write(out); err != nil {
			return
		}
	}
}

// DefaultAnswer returns a response with default values. An ApiVersions response has all APIs of the message library.
func DefaultAnswer(key, version int16, correlation int32, _ []byte) []byte {
	resp := kmsg.ResponseForKey(key)
	resp.SetVersion(version)
	if v, ok := resp.(*kmsg.ApiVersionsResponse); ok {
		for k := range int16(70) {
			if r := kmsg.ResponseForKey(k); r != nil {
				v.ApiKeys = append(v.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: k, MaxVersion: r.MaxVersion()})
			}
		}
	}
	return wire.AppendResponse(nil, correlation, resp)
}

// Brokers is a fixed list of endpoints, the same on every listener.
type Brokers []server.Endpoint

// Endpoints implements server.Brokers.
func (b Brokers) Endpoints(string) []server.Endpoint { return append([]server.Endpoint(nil), b...) }
