package server

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"sync"
	"time"

	"baton/epoch"
	"baton/internal/gcpace"
	"baton/internal/sleep"
	"baton/kafka/sasl"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"
)

// Authentication. The TLS handshake and the SASL exchange of a connection run in its own goroutine. They have limits of their own,
// because unknown peers can open these connections.

const (
	// loginTimeout limits the TLS handshake and the SASL exchange together, and each later SASL exchange.
	loginTimeout = 30 * time.Second
	// slowLogin is how long a connection can authenticate while others wait for their turn.
	slowLogin = 5 * time.Second
	// maxLogins limits how many connections of a listener authenticate at a time. Each of them can occupy
	// sasl.server.max.receive.size bytes.
	maxLogins = 256
	// loginMemory is about what a connection occupies during its login, and for as long as it stays if that is relayed. With TLS, that
	// is two TLS connections and the stack of their handshakes.
	loginMemory = 48 << 10
)

// login is the authentication of a connection.
type login struct {
	session             *sasl.Session // nil: the listener has no SASL
	deadline            time.Time     // of the current exchange; zero after it
	end                 func()        // lets another connection authenticate
	release             func()        // ends the gcpace.Hold for loginMemory
	maxFrame            int           // before the client has authenticated
	newest              epoch.Broker  // BrokerFacts.Newest at the last login
	superUser, everyone outcome       // what the broker of a relayed login has said about these rights
}

// authenticating reports whether the client has to authenticate before other requests.
func (l *login) authenticating() bool { return l.session != nil && !l.session.Authenticated() }

// startLogin does the TLS handshake. The SASL exchange follows with the first requests. It returns false if the connection has to be
// closed.
func (c *conn) startLogin(ctx context.Context) bool {
	c.login.end, c.login.release = func() {}, func() {}
	var server *sasl.Server
	if c.cfg.SASL != nil {
		server = c.cfg.SASL(c.listener)
	}
	if c.cfg.Secure == nil && server == nil {
		return true
	}
	peer, err := awaitFirstByte(c.client.nc)
	if err != nil {
		return false // the peer only wanted to see whether the port is open, as port scanners, load balancers and standbys do
	}
	if c.nc = peer; server != nil {
		c.login.release = gcpace.Hold(loginMemory)
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	end, err := c.logins[c.listener].begin(ctx, c.client)
	if err != nil {
		c.logClosed(c.nc, c.listener, "too many logins", err)
		return false
	}
	c.login.end = end
	if c.cfg.Secure != nil {
		nc, principal, err := c.cfg.Secure(ctx, peer, c.listener)
		if err != nil {
			c.tlsFailed(ctx, err)
			return false
		}
		if nc != peer {
			c.nc, c.protocol, c.certificate = nc, ssl, hasCertificate(nc)
			c.identify(principal)
			c.readFacts()
			c.login.newest = c.facts.Newest
		}
	}
	if server == nil {
		if c.protocol == ssl {
			c.countLogin(false)
		}
		end()
		return true
	}
	c.protocol = saslOver + c.protocol
	c.login.deadline, _ = ctx.Deadline()
	var up sasl.Upstream = upstream{c}
	if c.cfg.BrokerFacts != nil {
		up = judge{upstream{c}}
	}
	c.login.session, c.login.maxFrame = server.NewRelayingSession(up), server.MaxFrame()
	return true
}

// identify sets the principal of the client's login or certificate.
func (c *conn) identify(principal string) {
	c.loggedIn, c.principal = principal, c.cfg.MapPrincipal(c.listener, principal)
}

// awaitFirstByte waits until the peer sends something, and returns a connection that begins with it.
func awaitFirstByte(nc net.Conn) (net.Conn, error) {
	if err := nc.SetReadDeadline(time.Now().Add(loginTimeout)); err != nil {
		return nil, err
	}
	first := make([]byte, 1)
	if _, err := io.ReadFull(nc, first); err != nil {
		return nil, err
	}
	return &begun{Conn: nc, first: first}, nc.SetReadDeadline(time.Time{})
}

// begun is a connection whose first byte has been read.
type begun struct {
	net.Conn
	first []byte
}

func (b *begun) Read(p []byte) (int, error) {
	if len(b.first) == 0 || len(p) == 0 {
		return b.Conn.Read(p)
	}
	n := copy(p, b.first)
	b.first = b.first[n:]
	return n, nil
}

// tlsFailed logs and counts a failed handshake, unless the peer has just closed the connection, as port scanners and load balancers do.
func (c *conn) tlsFailed(ctx context.Context, err error) {
	var op *net.OpError
	switch {
	case errors.Is(ctx.Err(), context.Canceled), errors.Is(err, io.EOF):
	case errors.As(err, &op) && op.Op != "remote error" && op.Op != "local error" && !op.Timeout():
	default:
		c.countFailure(false)
		c.logFailure("TLS handshake failed", err)
	}
}

func (c *conn) logFailure(reason string, err error) {
	c.logClosedWith(&c.loginLog, c.client.nc, c.listener, reason, err)
}

// user returns the client's principal for the log, if it has authenticated.
func (c *conn) user() []zap.Field {
	if c.protocol == plaintext || c.login.session != nil && c.login.session.Logins() == 0 {
		return nil
	}
	return []zap.Field{zap.String("principal", c.principal)}
}

func (c *conn) countLogin(again bool) {
	c.cfg.Metrics.Authenticated(c.listener, again)
}

func (c *conn) countFailure(again bool) {
	c.cfg.Metrics.AuthenticationFailed(c.listener, again)
}

// serveLogin processes a frame of a client on a listener with SASL. done is false if it is another request, which the client is allowed
// to send.
func (c *conn) serveLogin(ctx context.Context, frame []byte) (done bool, err error) {
	s := c.login.session
	if err := c.confirmLogin(ctx, frame); err != nil {
		return true, err
	}
	before, was := s.Logins(), s.Authenticated()
	wait, cancel := c.loginContext(ctx)
	r, ok := s.Handle(wait, frame)
	cancel()
	switch retired := c.checkRetired(); {
	case !ok:
		return false, nil
	case retired != nil:
		return true, retired
	case was && !s.Authenticated():
		c.login.deadline = time.Now().Add(loginTimeout)
	case s.Logins() > before:
		c.identify(s.Principal())
		c.login.release()
		c.loginSucceeded()
	}
	if r.Err == nil {
		if r.Frame != nil {
			if err := c.write(r.Frame); err != nil {
				return true, err
			}
		}
		return true, c.confirmLogin(ctx, nil)
	}
	c.loginFailed(r.Err)
	if r.Delay > 0 {
		c.failures.wait(ctx, c.host, r.Delay)
	}
	if r.Frame != nil {
		_ = c.write(r.Frame)
	}
	return true, r.Err
}

// loginContext ends with the time for the current login.
func (c *conn) loginContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithDeadline(ctx, cmp.Or(c.login.deadline, time.Now().Add(loginTimeout)))
}

// confirmLogin gets the proof for a relayed login that seems to be complete. next is the client's next frame, or nil.
func (c *conn) confirmLogin(ctx context.Context, next []byte) error {
	s := c.login.session
	if !s.Unconfirmed(next) {
		return nil
	}
	ctx, cancel := c.loginContext(ctx)
	defer cancel()
	if err := s.Confirm(ctx); err != nil {
		c.loginFailed(err)
		return err
	}
	c.relayed, c.loggedIn, c.principal = true, "", s.Principal() // the broker's principal builder has made it
	c.countRelayed("ok")
	c.loginSucceeded()
	return nil
}

func (c *conn) loginSucceeded() {
	c.login.deadline, c.login.newest = time.Time{}, c.facts.Newest
	c.countLogin(c.login.session.Logins() > 1)
	c.login.end()
}

func (c *conn) loginFailed(err error) {
	c.login.end()
	s, rejected := c.login.session, errors.Is(err, sasl.ErrRejected) || errors.Is(err, sasl.ErrProtocol)
	if rejected {
		c.countFailure(s.Logins() > 0)
	}
	switch {
	case s.Relayed() && rejected:
		c.countRelayed("failed")
	case s.Relayed() && errors.Is(err, sasl.ErrUnverified):
		c.countRelayed("broken")
	}
}

// logLoginEnd logs the end of a connection because of its authentication. It returns false for another cause.
func (c *conn) logLoginEnd(err error) bool {
	switch {
	case errors.Is(err, sasl.ErrRejected), errors.Is(err, sasl.ErrProtocol):
		c.logFailure("authentication failed", err)
	case errors.Is(err, sasl.ErrUnverified):
		c.logFailure("credentials not verified", err)
	case errors.Is(err, sasl.ErrExpired):
		c.cfg.Metrics.SessionExpired(c.listener)
		c.logFailure("session expired", err)
	default:
		return false
	}
	return true
}

// versionsAnswered tells the session that the client has learnt the supported versions.
func (c *conn) versionsAnswered(resp any) {
	if v, ok := resp.(*kmsg.ApiVersionsResponse); ok && v.ErrorCode == 0 && c.login.authenticating() {
		c.login.session.VersionsSent()
	}
}

// loginLimit limits how many connections of a listener authenticate at a time.
type loginLimit struct {
	slots *budget
	mu    sync.Mutex
	// since has when each connection got its slot. A slow one is removed when it is closed, but keeps the slot until its goroutine ends.
	since map[*client]time.Time
}

func newLoginLimit(n int) *loginLimit {
	return &loginLimit{slots: newBudget(n), since: map[*client]time.Time{}}
}

// begin waits until a connection may authenticate. Peers that open connections and send nothing cannot keep others waiting: if there
// are too many connections, slow ones are closed.
func (l *loginLimit) begin(ctx context.Context, c *client) (end func(), err error) {
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(slowLogin/10, func() { l.closeSlowUntil(waiting) }).Stop()
	release, err := l.slots.acquire(ctx, 1)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.since[c] = time.Now()
	return func() {
		l.mu.Lock()
		delete(l.since, c)
		l.mu.Unlock()
		release()
	}, nil
}

func (l *loginLimit) closeSlowUntil(ctx context.Context) {
	for ctx.Err() == nil {
		l.closeSlow()
		sleep.For(ctx, slowLogin/10)
	}
}

// closeSlow closes the connection that has authenticated for the longest time, if that is too long.
func (l *loginLimit) closeSlow() {
	l.mu.Lock()
	defer l.mu.Unlock()
	var slowest *client
	for c, since := range l.since {
		if slowest == nil || since.Before(l.since[slowest]) {
			slowest = c
		}
	}
	if slowest != nil && time.Since(l.since[slowest]) >= slowLogin {
		delete(l.since, slowest)
		_ = slowest.nc.Close() // its goroutine then ends
		if slowest.abort != nil {
			slowest.abort()
		}
	}
}

// failures delays the responses to failed logins. Those of one address wait for each other, so that a client cannot try many passwords at
// a time.
type failures struct {
	mu   sync.Mutex
	next map[string]time.Time // by IP address: when the last delay ends
}

func (f *failures) wait(ctx context.Context, host string, delay time.Duration) {
	now := time.Now()
	f.mu.Lock()
	if f.next == nil {
		f.next = map[string]time.Time{}
	}
	maps.DeleteFunc(f.next, func(_ string, at time.Time) bool { return at.Before(now) })
	wait := min(cmp.Or(f.next[host], now).Sub(now)+delay, max(loginTimeout, delay))
	f.next[host] = now.Add(wait)
	f.mu.Unlock()
	sleep.For(ctx, wait)
}
