package server

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"baton/internal/waits"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// errBackend: no broker could answer, or a broker may have executed the request but its response was lost. The
// client's connection is closed then, and the client retries.
var errBackend = errors.New("no response from a broker")

const (
	dialTimeout = 5 * time.Second
	// A request that may be repeated is soon sent to another broker, before the client times out.
	retryableTimeout = waits.BrokerAnswerMS * time.Millisecond
	// Longer than the default timeout of any client. Requests that can take longer are for coordinators and leaders,
	// so a randomly chosen broker rejects them at once.
	otherTimeout = time.Minute
	// maxAttempts is how many brokers a request is sent to at most.
	maxAttempts = 4
)

// backend is a client's connection to a broker. It is not shared, so the broker sees the requests of one client in
// their order.
type backend struct {
	id int32
	nc net.Conn
	rd *timeoutReader
	br *bufio.Reader
	// asClient: it does not have Baton's identity.
	asClient bool
	used     time.Time // when the broker has last answered
}

func (c *conn) dropBackend() {
	if c.backend.nc != nil {
		_ = c.backend.nc.Close()
		c.untrack(c.backend.nc)
		c.backend = backend{}
	}
}

// forward sends a request unchanged to a broker, including its correlation id, and returns the response to the
// client.
func (c *conn) forward(ctx context.Context, h header, frame []byte) error {
	if h.key == kmsg.Produce && !wantsResponse(h, frame) {
		// There is no response to wait for. A broker that does not lead the partition closes the connection too, and
		// the producer then looks for the leader.
		return fmt.Errorf("%w: Produce request with acks=0, but Baton leads no partitions", errBackend)
	}
	return c.exchange(ctx, h.correlation, frame, canRetry(h, frame), (*conn).copyResponse)
}

// receiver reads the rest of a broker's response: n bytes after its size and correlation id, which are in start.
// started means that the client has received a part of it.
type receiver func(c *conn, start []byte, n int64) (started bool, err error)

// exchange sends a request to a broker and passes the response to receive. If no broker answers, it tries others,
// but it repeats a request that a broker may have executed only if retry is true.
func (c *conn) exchange(ctx context.Context, correlation int32, frame []byte, retry bool, receive receiver) error {
	wait := otherTimeout
	if retry {
		wait = retryableTimeout
	}
	avoid := map[int32]bool{}
	var last error
	for range maxAttempts {
		if err := c.connectBackend(ctx, avoid); err != nil {
			return fmt.Errorf("%w: %w", errBackend, errors.Join(err, last))
		}
		id := c.backend.id
		sent, started, err := c.exchangeOnce(correlation, frame, wait, receive)
		if err == nil {
			return nil
		}
		c.dropBackend()
		if started || ctx.Err() != nil || errors.Is(err, errNoResponseMemory) || (sent && !retry) || c.relayed {
			return fmt.Errorf("%w: broker %d: %w", errBackend, id, err)
		}
		avoid[id], last = true, err
	}
	return fmt.Errorf("%w: %w", errBackend, last)
}

// connectBackend makes sure that there is an open connection to a broker that is not in avoid.
func (c *conn) connectBackend(ctx context.Context, avoid map[int32]bool) error {
	if c.relayed {
		if c.backend.nc == nil {
			return errRelayEnded
		}
		return nil
	}
	if c.backend.nc != nil {
		if c.backend.asClient == c.asks && stillOpen(c.backend.nc) {
			return nil
		}
		c.dropBackend()
	}
	dial := c.asBaton
	if c.asks {
		if dial = c.asSender(); dial == nil {
			return errors.New("the client's principal is no longer Baton's own")
		}
	}
	err := errors.New("no live broker with listener " + c.listener)
	for _, e := range c.shuffledBrokers(c.listener) {
		if avoid[e.ID] || e.ID == c.cfg.ID {
			continue
		}
		dctx, cancel := context.WithTimeout(ctx, dialTimeout)
		err = c.dialBackend(dctx, e, dial, c.asks)
		cancel()
		if err == nil || errors.Is(err, errTooManyConnections) {
			return err
		}
		avoid[e.ID] = true
	}
	return err
}

// dialBackend connects to a broker. asClient says that dial does so for the client, and not with Baton's identity.
func (c *conn) dialBackend(ctx context.Context, e Endpoint, dial dialer, asClient bool) error {
	buffer := 16 << 10
	if asClient {
		buffer = 1 << 10 // each such client keeps its backend, and large responses are read past the buffer
	}
	nc, err := dial(ctx, e.Addr)
	if err != nil {
		return err
	}
	if err := c.trackBackend(nc); err != nil {
		_ = nc.Close()
		return err
	}
	rd := &timeoutReader{nc: nc}
	c.backend = backend{id: e.ID, nc: nc, rd: rd, br: bufio.NewReaderSize(rd, buffer), asClient: asClient}
	return nil
}

// exchangeOnce sends a request to the connected broker and passes its response to receive. sent means that the broker
// may have received the whole request, and started that the client has received a part of the response.
func (c *conn) exchangeOnce(correlation int32, frame []byte, wait time.Duration, receive receiver) (sent, started bool, err error) {
	var size [4]byte
	binary.BigEndian.PutUint32(size[:], uint32(len(frame)))
	if err := writeAll(c.backend.nc, size[:], chunkTimeout); err != nil {
		return false, false, err
	}
	// A broker cannot execute a request that was not sent completely.
	if err := writeAll(c.backend.nc, frame, chunkTimeout); err != nil {
		return false, false, err
	}
	c.backend.rd.timeout = wait
	var start [8]byte
	if _, err := io.ReadFull(c.backend.br, start[:]); err != nil {
		return true, false, err
	}
	c.backend.rd.timeout, c.backend.used = chunkTimeout, time.Now()
	n := int64(int32(binary.BigEndian.Uint32(start[:]))) - 4
	if got := int32(binary.BigEndian.Uint32(start[4:])); n < 0 || got != correlation {
		return true, false, fmt.Errorf("response with correlation id %d and %d bytes to request %d", got, n, correlation)
	}
	started, err = receive(c, start[:], n)
	return true, started, err
}

// copyResponse sends a broker's response to the client. It is copied in parts, because a Fetch response has no
// maximum size.
func (c *conn) copyResponse(start []byte, n int64) (started bool, err error) {
	if err := c.write(start); err != nil {
		return true, err
	}
	buf := c.copyBuffer()
	for n > 0 {
		piece := buf[:min(n, int64(len(buf)))]
		if _, err := io.ReadFull(c.backend.br, piece); err != nil {
			return true, err
		}
		if err := c.write(piece); err != nil {
			return true, err
		}
		n -= int64(len(piece))
	}
	return true, nil
}

func (c *conn) copyBuffer() []byte {
	if cap(c.out) < 32<<10 {
		c.out = make([]byte, 0, 32<<10)
	}
	return c.out[:cap(c.out)]
}

// canRetry reports whether a request may be sent to another broker although the first one may have executed it.
// Allocating a second producer id wastes one id only. With a transactional id it would fence another producer.
func canRetry(h header, frame []byte) bool {
	if h.key == kmsg.InitProducerID {
		id, _, ok := firstString(frame[h.body:], h.version >= 2)
		return ok && id < 0
	}
	return forwardedAPIs[h.key].retryable
}

// wantsResponse reports whether a Produce request has acks other than 0. It parses only the start of the request. If
// that is malformed, the broker has to reject it.
func wantsResponse(h header, frame []byte) bool {
	b := frame[h.body:]
	at := 0
	if h.version >= 3 { // after the transactional id
		var ok bool
		if _, at, ok = firstString(b, h.version >= 9); !ok {
			return true
		}
	}
	return len(b) < at+2 || binary.BigEndian.Uint16(b[at:]) != 0
}

// firstString returns the length of the nullable string at the start of b, or -1 for null, and the offset of its end.
func firstString(b []byte, compact bool) (size, end int, ok bool) {
	if compact {
		n, at := binary.Uvarint(b)
		if at <= 0 || n > uint64(len(b)) {
			return 0, 0, false
		}
		return int(n) - 1, at + max(int(n)-1, 0), true
	}
	if len(b) < 2 {
		return 0, 0, false
	}
	n := int(int16(binary.BigEndian.Uint16(b)))
	return n, 2 + max(n, 0), true
}
