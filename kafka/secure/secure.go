// Package secure opens and accepts the connections of listeners with TLS and SASL, by Kafka's settings and with Java's key stores.
//
// Where Go and Java differ, it accepts what Java accepts, because a cluster that works has to work with Baton: certificates with a common
// name instead of a SAN, certificates that are in the trust store themselves, and the format of a store does not depend on its type.
//
// Debugging: if a TLS handshake or a login fails, also read node/internal/security. `baton check` tries both.
package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"baton/config"
	"baton/internal/auth/kerberos"
	"baton/internal/auth/oauth"
	"baton/internal/auth/principal"
	"baton/kafka/sasl"
)

// Anonymous is the principal of clients that have not authenticated.
const Anonymous = "User:ANONYMOUS"

// Metrics counts connections that could not be secured. Its methods are called from several goroutines.
type Metrics interface {
	// HandshakeFailed counts a TLS handshake. from is client if Baton has accepted the connection, and server if it has opened it.
	HandshakeFailed(listener, peer, reason string)
	// LoginFailed counts a login of Baton at a broker.
	LoginFailed(listener string)
}

// Listeners  has the stores of all listeners. Its methods can be called concurrently.
type Listeners struct {
	log         *zap.Logger
	metrics     Metrics // may be nil
	named       map[string]*listener
	kerberos    *kerberos.Logins
	oauth       map[string]*oauth.Client                        // by oauth.Settings.Listener
	connect     func(context.Context, string) (net.Conn, error) // to token endpoints
	legacy      sync.Map                                        // hosts whose certificate has no SAN, which is logged once
	legacyHosts atomic.Int64                                    // counts them
	reloading   sync.Mutex                                      // one reload at a time
}

type listener struct {
	name, protocol string
	turns          turns
	settings       atomic.Pointer[config.ListenerSecurity]
	current        atomic.Pointer[loaded] // nil: no TLS, or the stores could not be read yet
	missing        atomic.Pointer[string] // why they could not be read yet
	failed         string                 // the error of the last reload, as logged; only reload uses it
	warned         time.Time              // when a log line said that the certificate expires; only Watch uses it
}

// loaded are the stores of a listener and what was made of them.
type loaded struct {
	*material
	tls      config.TLS
	stamps   [2]stamp    // of the files, before they were read
	server   *tls.Config // nil: there is no certificate, so connections can only be opened
	sessions tls.ClientSessionCache
}

// New reads the stores of the listeners. An error names the setting, the file, the cause and what helps.
func New(settings []config.ListenerSecurity, log *zap.Logger) (*Listeners, error) {
	return open(settings, log, false)
}

// Start is New for a process that has just started. After a power failure, a file system may not be mounted yet, and the clock may be wrong. So a missing file
// and a certificate that is not valid now are no errors: Watch tries again, and the listener's connections fail until then. The same goes for any problem with
// a listener that only clients use.
func Start(settings []config.ListenerSecurity, log *zap.Logger) (*Listeners, error) {
	return open(settings, log, true)
}

func open(settings []config.ListenerSecurity, log *zap.Logger, starting bool) (*Listeners, error) {
	if log == nil {
		log = zap.NewNop()
	}
	l := &Listeners{log: log, named: map[string]*listener{}, kerberos: kerberos.NewLogins(), oauth: map[string]*oauth.Client{},
		connect: dialTCP}
	var errs []error
	for _, s := range settings {
		x := &listener{name: s.Listener, protocol: s.Protocol, turns: newTurns()}
		x.settings.Store(&s)
		l.named[s.Listener] = x
		if o := s.SASL.OAuth; o != nil && l.oauth[o.Listener] == nil {
			l.oauth[o.Listener] = oauth.NewClient(o, l.dialEndpoint)
		}
		if !x.tls() {
			continue
		}
		read, err := load(s.TLS)
		var invalid *validityError
		if starting && errors.As(err, &invalid) {
			l.log.Error("the certificate of a listener is not valid now", zap.String("listener", s.Listener), zap.Error(err))
			s.TLS.KeyStore.AnyTime = true
			read, err = load(s.TLS)
		}
		switch {
		case err == nil:
			x.current.Store(read)
		case starting && (s.OnlyClients || errors.Is(err, fs.ErrNotExist)):
			text := err.Error()
			x.missing.Store(&text)
			l.log.Error("cannot read the TLS stores of a listener yet, trying again every second", zap.String("listener", s.Listener), zap.Error(err))
		default:
			errs = append(errs, &storesError{s.Listener, err})
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return l, nil
}

// Count passes failures to m from now on. It has to be called before the other methods.
func (l *Listeners) Count(m Metrics) { l.metrics = m }

func (x *listener) tls() bool { return x.protocol == "SSL" || x.protocol == "SASL_SSL" }

func (x *listener) sasl() bool { return x.protocol == "SASL_PLAINTEXT" || x.protocol == "SASL_SSL" }

func load(t config.TLS) (*loaded, error) {
	l := &loaded{tls: t, stamps: stampsOf(t), sessions: tls.NewLRUClientSessionCache(sessions)}
	var err error
	if l.material, err = readStores(t, time.Now()); err != nil {
		return nil, err
	}
	if l.certificate != nil {
		l.server, err = l.material.server(t)
	} else {
		_, err = base(t)
	}
	return l, err
}

func (l *Listeners) listener(name string) (*listener, error) {
	x := l.named[name]
	if x == nil {
		return nil, fmt.Errorf("there is no listener %s", name)
	}
	return x, nil
}

// Client secures a connection that was opened to the listener of a host: first TLS, then SASL. host is the one that the server advertises,
// since its certificate must have this name. On PLAINTEXT, Client returns nc itself. After an error, the caller closes nc.
func (l *Listeners) Client(ctx context.Context, nc net.Conn, listener, host string) (net.Conn, error) {
	x, err := l.listener(listener)
	if err != nil {
		return nil, err
	}
	nc, err = l.ClientAs(ctx, nc, listener, host, x.settings.Load().SASL)
	l.CountLogin(ctx, listener, err)
	return nc, err
}

// ClientAs is Client with a given login. It does not count a failed one, because the caller may have another.
func (l *Listeners) ClientAs(ctx context.Context, nc net.Conn, listener, host string, login config.SASL) (net.Conn, error) {
	nc, err := l.ClientTLS(ctx, nc, listener, host)
	if err != nil || !l.named[listener].sasl() {
		return nc, err
	}
	return sasl.LoginAt(ctx, nc, login, sasl.Broker{Host: host, Kerberos: l.KerberosClient(listener), OAuth: l.OAuthClient(listener)})
}

// CountLogin counts the error of ClientAs if it is that of the login.
func (l *Listeners) CountLogin(ctx context.Context, listener string, err error) {
	if _, failed := errors.AsType[*sasl.LoginError](err); failed && l.metrics != nil && ctx.Err() == nil {
		l.metrics.LoginFailed(listener)
	}
}

// ClientTLS is Client without SASL.
func (l *Listeners) ClientTLS(ctx context.Context, nc net.Conn, listener, host string) (net.Conn, error) {
	x, err := l.listener(listener)
	if err != nil || !x.tls() {
		return nc, err
	}
	return l.clientTLS(ctx, nc, x, host)
}

func (l *Listeners) clientTLS(ctx context.Context, nc net.Conn, x *listener, host string) (net.Conn, error) {
	c, err := l.ClientConfig(x.name, host)
	if err != nil {
		return nil, err
	}
	return l.handshake(ctx, nc, x, host, c, nil)
}

// AnonymousTLS is ClientTLS without Baton's certificate, for a connection on behalf of a client that has none.
func (l *Listeners) AnonymousTLS(ctx context.Context, nc net.Conn, listener, host string) (net.Conn, error) {
	x, err := l.listener(listener)
	if err != nil || !x.tls() {
		return nc, err
	}
	c, err := l.ClientConfig(listener, host)
	if err != nil {
		return nil, err
	}
	// A session of another connection would bring its certificate along.
	c.GetClientCertificate, c.ClientSessionCache = nil, nil
	return l.handshake(ctx, nc, x, host, c, x.turns)
}

func (l *Listeners) handshake(ctx context.Context, nc net.Conn, x *listener, host string, c *tls.Config, wait turns) (net.Conn, error) {
	if c.ClientSessionCache != nil {
		c.ClientSessionCache = peerSessions{c.ClientSessionCache, nc.RemoteAddr().String()}
	}
	socket := &turnConn{Conn: nc}
	below := &batchConn{Conn: socket}
	t := &clientConn{tlsConn: &tlsConn{Conn: tls.Client(below, c), below: below}, l: l, x: x, host: host}
	if err := socket.handshake(ctx, t.Conn, wait); err != nil {
		return nil, t.explain(err)
	}
	return t, nil
}

// clientConn explains the first error of a connection too: with TLS 1.3, a server verifies the client's certificate after the client's side of
// the handshake has ended.
type clientConn struct {
	*tlsConn
	l        *Listeners
	x        *listener
	host     string
	received bool // only Read uses it
}

// Read implements net.Conn.
func (c *clientConn) Read(b []byte) (int, error) {
	n, err := c.tlsConn.Read(b)
	if err != nil && !c.received && alert(err) != "" {
		err = c.explain(err)
	}
	c.received = c.received || n > 0
	return n, err
}

func (c *clientConn) explain(err error) error {
	err = c.x.explainClient(c.host, err)
	c.l.failed(c.x, "server", err)
	return err
}

func (l *Listeners) failed(x *listener, peer string, err error) {
	var h *HandshakeError
	if l.metrics != nil && errors.As(err, &h) {
		l.metrics.HandshakeFailed(x.name, peer, h.Reason)
	}
}

// peerSessions keeps the sessions of servers on one host apart, which crypto/tls does not.
type peerSessions struct {
	tls.ClientSessionCache
	addr string
}

// Get implements tls.ClientSessionCache.
func (p peerSessions) Get(key string) (*tls.ClientSessionState, bool) {
	return p.ClientSessionCache.Get(p.addr + " " + key)
}

// Put implements tls.ClientSessionCache.
func (p peerSessions) Put(key string, s *tls.ClientSessionState) {
	p.ClientSessionCache.Put(p.addr+" "+key, s)
}

// Server secures an accepted connection with TLS, and returns the principal of the client's certificate, or Anonymous. After an error, the
// caller closes nc.
func (l *Listeners) Server(ctx context.Context, nc net.Conn, listener string) (_ net.Conn, user string, _ error) {
	x, err := l.listener(listener)
	if err != nil {
		return nil, "", err
	}
	if !x.tls() {
		return nc, Anonymous, nil
	}
	c, err := l.ServerConfig(listener)
	if err != nil {
		return nil, "", err
	}
	socket := &turnConn{Conn: nc}
	below := &batchConn{Conn: socket}
	t := &tlsConn{Conn: tls.Server(below, c), below: below}
	if err := socket.handshake(ctx, t.Conn, x.turns); err != nil {
		err = x.explainServer(nc.RemoteAddr().String(), err)
		l.failed(x, "client", err)
		return nil, "", err
	}
	chain := t.ConnectionState().PeerCertificates
	if len(chain) == 0 || x.protocol != "SSL" { // SASL decides who the client is
		return t, Anonymous, nil
	}
	if user, err = x.principal(chain[0]); err != nil {
		err = &HandshakeError{nc.RemoteAddr().String(), reasonCertificate, err.Error(), err}
		l.failed(x, "client", err)
		return nil, "", err
	}
	return t, user, nil
}

func (x *listener) principal(c *x509.Certificate) (string, error) {
	dn, err := principal.DistinguishedName(c.RawSubject)
	if err != nil {
		return "", fmt.Errorf("subject of the client's certificate: %w", err)
	}
	name, ok := x.settings.Load().TLS.Principals.Apply(dn)
	if !ok {
		return "", fmt.Errorf("no rule of ssl.principal.mapping.rules matches the certificate of %q", dn)
	}
	return "User:" + name, nil
}

func (x *listener) noStores() error {
	if why := x.missing.Load(); why != nil {
		return fmt.Errorf("listener %s: %s", x.name, *why)
	}
	return fmt.Errorf("listener %s does not use TLS", x.name)
}

// ServerConfig returns the current configuration of a listener for accepted connections. It does not follow renewed stores: call it again for
// each connection.
func (l *Listeners) ServerConfig(listener string) (*tls.Config, error) {
	x, err := l.listener(listener)
	if err != nil {
		return nil, err
	}
	now := x.current.Load()
	switch {
	case now == nil:
		return nil, x.noStores()
	case now.server == nil:
		return nil, fmt.Errorf("listener %s: %s is not set; a listener with TLS needs a certificate",
			listener, setting(now.tls.KeyStore, "keystore.location"))
	}
	return now.server, nil
}

// ClientConfig returns the current configuration of a listener for a connection to a host, for libraries that do the handshake themselves.
func (l *Listeners) ClientConfig(listener, host string) (*tls.Config, error) {
	x, err := l.listener(listener)
	if err != nil {
		return nil, err
	}
	now := x.current.Load()
	if now == nil {
		return nil, x.noStores()
	}
	c, err := now.client(now.tls, host, l.hasNoSAN)
	if err != nil {
		return nil, err
	}
	// In some releases of Java 11, a resumed session has lost the client's certificate, so that the client would be User:ANONYMOUS.
	if x.protocol != "SSL" || now.certificate == nil {
		c.ClientSessionCache = now.sessions
	}
	return c, nil
}

// maxLegacyHosts limits Listeners.legacy in clusters whose brokers start on ever new hosts.
const maxLegacyHosts = 2000

func (l *Listeners) hasNoSAN(host string, c *x509.Certificate) {
	if _, logged := l.legacy.LoadOrStore(host, true); !logged {
		if l.legacyHosts.Add(1)%maxLegacyHosts == 0 {
			l.legacy.Clear()
		}
		l.log.Warn("a certificate has no SAN, so its common name was compared with the host; issue it again with a SAN",
			zap.String("host", host), zap.Stringer("subject", c.Subject))
	}
}

// Certificate returns Baton's own certificate for a listener, nil if there is none.
func (l *Listeners) Certificate(listener string) *x509.Certificate {
	if x := l.named[listener]; x != nil {
		if now := x.current.Load(); now != nil && now.certificate != nil {
			return now.certificate.Leaf
		}
	}
	return nil
}

// Chain returns Baton's certificate for a listener and those of its CAs, as far as the key store has them.
func (l *Listeners) Chain(listener string) [][]byte {
	if x := l.named[listener]; x != nil {
		if now := x.current.Load(); now != nil && now.certificate != nil {
			return now.certificate.Certificate
		}
	}
	return nil
}

// Expiry returns when Baton's own certificates expire, by listener.
func (l *Listeners) Expiry() map[string]time.Time {
	out := map[string]time.Time{}
	for name := range l.named {
		if c := l.Certificate(name); c != nil {
			out[name] = c.NotAfter
		}
	}
	return out
}

// Dial opens a connection, and lets upgrade do TLS and SASL on it with the host of the address. After an error, the connection is closed.
func Dial(ctx context.Context, addr string, dial func(context.Context, string) (net.Conn, error), upgrade func(nc net.Conn, host string) (net.Conn, error)) (net.Conn, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	nc, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	secured, err := upgrade(nc, host)
	if err != nil {
		_ = nc.Close()
		return nil, err
	}
	return secured, nil
}
