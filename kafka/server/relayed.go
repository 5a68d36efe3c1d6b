package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"baton/internal/waits"
	"baton/kafka/sasl"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Relayed logins. A login that Baton cannot verify is passed on to the same listener of a broker (sasl/relay.go). That connection then has
// the client's identity. It is the client's backend for as long as the client stays: it is never replaced or shared, and when it ends,
// the client's connection is closed.

const (
	// quickAnswer is how long a login waits for a broker while there are others to try. A broker that starts or hangs accepts
	// connections, but answers nothing.
	quickAnswer = waits.RelayedLoginMS * time.Millisecond
	// optionalWait is how long a login that Baton can verify itself waits for brokers. Baton may not reach their advertised addresses.
	optionalWait = 2 * quickAnswer
	// silentFor is how long a broker that has not answered in time is tried last.
	silentFor = 30 * time.Second
	// maxOpenings limits how many connections to brokers are being opened for the logins of a listener. More TLS handshakes at a time
	// would take more memory, and make brokers seem silent that are only busy with them.
	maxOpenings = 16
	// maxLoginResponse limits a broker's response during a login, as sasl.server.max.receive.size does by default for requests.
	maxLoginResponse = 512 << 10
	// ownClientID is in the requests that Baton itself sends on a client's connection to a broker.
	ownClientID = "baton-relayed-login"
)

var (
	errRelayEnded   = errors.New("the connection that has the client's login has ended")
	errBrokerSilent = errors.New("the broker has not answered in time")
)

func (c *conn) countRelayed(result string) {
	c.cfg.Metrics.LoginRelayed(c.listener, result)
}

// upstream implements sasl.Upstream with the backend of a connection.
type upstream struct{ *conn }

// Open implements sasl.Upstream.
func (u upstream) Open(ctx context.Context, handshake *kmsg.SASLHandshakeRequest, need sasl.Need) error {
	if need.Optional {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, optionalWait)
		defer cancel()
	}
	release, err := u.openings[u.listener].acquire(ctx, 1)
	if err == nil {
		defer release()
		err = u.openAny(ctx, handshake, need)
	}
	if err != nil {
		u.countRelayed("no_broker")
		return fmt.Errorf("no broker accepts the login: %w", err)
	}
	return nil
}

// openAny tries all brokers, which is safe because none has seen credentials yet: first each for a moment, and then those that were too
// slow for longer.
func (u upstream) openAny(ctx context.Context, handshake *kmsg.SASLHandshakeRequest, need sasl.Need) error {
	brokers, silent := u.silent.split(slices.DeleteFunc(u.shuffledBrokers(u.listener), func(e Endpoint) bool {
		host, _, _ := net.SplitHostPort(e.Addr)
		return e.ID == u.cfg.ID || need.OwnHostOnly && !u.cfg.OnOwnHost(u.listener, host)
	}))
	if !need.Optional {
		brokers = append(brokers, silent...)
	}
	err := errors.New("no live broker with listener " + u.listener)
	if need.OwnHostOnly {
		err = fmt.Errorf("%w on Baton's host, which alone has the key for the ticket", err)
	}
	for i, untried := 0, len(brokers); i < len(brokers) && ctx.Err() == nil; i++ {
		e, wait := brokers[i], dialTimeout
		if i < untried && i+1 < len(brokers) {
			wait = quickAnswer
		}
		begun := time.Now()
		if err = u.openAt(ctx, e, handshake, wait); err == nil {
			return nil
		}
		u.dropBackend()
		err = fmt.Errorf("broker %d at %s: %w", e.ID, e.Addr, err)
		if time.Since(begun) >= quickAnswer {
			if u.silent.note(e.Addr); wait == quickAnswer {
				brokers = append(brokers, e)
			}
		}
	}
	return err
}

func (u upstream) openAt(ctx context.Context, e Endpoint, handshake *kmsg.SASLHandshakeRequest, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if err := u.dialBackend(ctx, e, u.beforeLogin, true); err != nil {
		return err
	}
	resp, err := u.Ask(ctx, handshake)
	if r, ok := resp.(*kmsg.SASLHandshakeResponse); ok && err == nil {
		return kerr.ErrorForCode(r.ErrorCode)
	}
	return err
}

// Ask implements sasl.Upstream. It waits until ctx ends, because a callback handler may wait for a directory.
func (u upstream) Ask(ctx context.Context, req kmsg.Request) (resp kmsg.Response, err error) {
	nc := u.backend.nc
	if nc == nil {
		return nil, errRelayEnded
	}
	frame, err := ownFrame(req)
	if err != nil {
		return nil, err
	}
	wait := loginTimeout
	if u.isBroker.Load() && req.Key() == kmsg.SASLHandshake.Int16() {
		wait = quickAnswer // a broker that renews its login has a request waiting, and can log in through another broker
	}
	stop := context.AfterFunc(ctx, func() { _ = nc.Close() })
	_, _, err = u.exchangeOnce(ownCorrelation, frame, wait, func(c *conn, start []byte, n int64) (bool, error) {
		if n > maxLoginResponse {
			return false, fmt.Errorf("response of %d bytes during a login", n)
		}
		resp, _, err = c.readDecoded(req.Key(), req.GetVersion(), start, n)
		return false, err
	})
	if !stop() {
		err = errBrokerSilent
	}
	if err != nil {
		u.dropBackend()
	}
	return resp, err
}

// ownCorrelation is the correlation id of Baton's own requests on a backend, which has one request in flight at most.
const ownCorrelation = 0x6261746f

// ownFrame returns the frame of a request of Baton itself, without its length.
func ownFrame(req kmsg.Request) ([]byte, error) {
	frame, err := wire.AppendRequest(nil, new(ownClientID), ownCorrelation, req)
	if err != nil {
		return nil, err
	}
	return frame[4:], nil
}

// readDecoded reads a response of n bytes after start, which has its size and correlation id. It returns it decoded and as a frame.
func (c *conn) readDecoded(key, version int16, start []byte, n int64) (kmsg.Response, []byte, error) {
	frame := append(make([]byte, 0, 8+n), start...)[:8+n]
	if _, err := io.ReadFull(c.backend.br, frame[8:]); err != nil {
		return nil, nil, err
	}
	resp, err := decodeResponse(frame[4:], key, version)
	return resp, frame, err
}

// hasCertificate reports whether the client has presented a certificate, which the TLS handshake has verified.
func hasCertificate(nc net.Conn) bool {
	secured, ok := nc.(interface{ ConnectionState() tls.ConnectionState })
	return ok && len(secured.ConnectionState().PeerCertificates) > 0
}

// watchRelay closes the client's connection if the broker ends the one with its login, until stop is called. Between two requests, a broker
// sends nothing else. A broker's connection to its controller stays open: its session is proven, and its requests need no other broker.
func (c *conn) watchRelay() (stop func() (open bool)) {
	if !c.relayed || c.isBroker.Load() {
		return func() bool { return true }
	}
	nc := c.backend.nc
	if nc == nil || c.backend.br.Buffered() > 0 || nc.SetReadDeadline(time.Time{}) != nil {
		_ = c.client.nc.Close()
		return func() bool { return false }
	}
	open := make(chan bool, 1)
	go func() {
		_, err := nc.Read(make([]byte, 1))
		stopped := errors.Is(err, os.ErrDeadlineExceeded)
		if !stopped {
			_ = c.client.nc.Close()
		}
		open <- stopped
	}()
	return func() bool {
		if nc.SetReadDeadline(time.Unix(1, 0)) != nil {
			_ = nc.Close()
		}
		return <-open
	}
}

// keepRelay asks the broker for the principal again if its connection has been unused for a while. Otherwise the broker would close it as
// idle while Baton answers the client's requests itself. On a connection that watchRelay leaves open, it asks before each request that is
// not a broker's, because any client can send one that is.
func (c *conn) keepRelay(ctx context.Context, key kmsg.Key) error {
	needed := time.Since(c.backend.used) >= c.idleAfter()
	if c.isBroker.Load() {
		needed = !c.ofBroker(key) && key != kmsg.ApiVersions
	}
	if !c.relayed || !needed {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, retryableTimeout)
	defer cancel()
	_, err := sasl.AskPrincipal(ctx, upstream{c})
	return err
}

// silentBrokers remembers the brokers that have not answered the beginning of a login in time, so that not each login waits for them.
type silentBrokers struct {
	mu    sync.Mutex
	since map[string]time.Time // by address
}

func (s *silentBrokers) note(addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since == nil {
		s.since = map[string]time.Time{}
	}
	maps.DeleteFunc(s.since, func(_ string, at time.Time) bool { return time.Since(at) >= silentFor })
	s.since[addr] = time.Now()
}

// split returns the brokers that are not silent, and those that are.
func (s *silentBrokers) split(brokers []Endpoint) (others, silent []Endpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range brokers {
		if time.Since(s.since[e.Addr]) < silentFor {
			silent = append(silent, e)
		} else {
			others = append(others, e)
		}
	}
	return others, silent
}
