package admin

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"baton/kafka/secure"
)

// TLS secures admin.listener.
type TLS struct {
	// Accept does the TLS handshake of a connection. It returns the principal of the client's certificate, User:ANONYMOUS without a certificate.
	// If it fails, it does not close the connection.
	Accept func(ctx context.Context, nc net.Conn) (_ net.Conn, principal string, _ error)
	// Principals returns the principals with access. It is called for each request.
	Principals func() Principals
}

// handshakeTime is how long a client may take for the TLS handshake.
const handshakeTime = 10 * time.Second

// tlsListener returns connections after their TLS handshake. It also returns those that begin with a request of HTTP instead, because the
// probes of Kubernetes and of load balancers use no TLS by default.
type tlsListener struct {
	net.Listener
	accept func(context.Context, net.Conn) (net.Conn, string, error)
	log    *zap.Logger
	ready  chan net.Conn
	errs   chan error
	closed context.Context
	cancel context.CancelFunc
}

// clientConn is a connection whose client has a principal.
type clientConn struct {
	net.Conn
	principal string
}

// CloseWrite lets http.Server end a response before it has read the whole request.
func (c clientConn) CloseWrite() error { return closeWrite(c.Conn) }

// rawConn is a connection without TLS, whose first bytes can be looked at before they are read.
type rawConn struct {
	net.Conn
	ahead *bufio.Reader
}

// Read implements net.Conn.
func (c rawConn) Read(p []byte) (int, error) { return c.ahead.Read(p) }

// CloseWrite is as for a clientConn.
func (c rawConn) CloseWrite() error { return closeWrite(c.Conn) }

// isHTTP waits for the first byte until ctx ends. That of HTTP is a capital letter, which is no type of a TLS record.
func (c rawConn) isHTTP(ctx context.Context) bool {
	defer context.AfterFunc(ctx, func() { _ = c.SetReadDeadline(time.Now()) })()
	first, err := c.ahead.Peek(1)
	return err == nil && 'A' <= first[0] && first[0] <= 'Z'
}

func closeWrite(nc net.Conn) error {
	if c, ok := nc.(interface{ CloseWrite() error }); ok {
		return c.CloseWrite()
	}
	return errors.ErrUnsupported
}

func listenTLS(l net.Listener, accept func(context.Context, net.Conn) (net.Conn, string, error), log *zap.Logger) *tlsListener {
	closed, cancel := context.WithCancel(context.Background())
	t := &tlsListener{l, accept, log, make(chan net.Conn), make(chan error), closed, cancel}
	go t.run()
	return t
}

// run accepts connections until the listener is closed. Each handshake has its own goroutine, so that a slow client delays no other.
func (l *tlsListener) run() {
	for {
		nc, err := l.Listener.Accept()
		if err == nil {
			go l.handshake(nc)
			continue
		}
		select {
		case l.errs <- err: // http.Server waits after a temporary error, such as too many open files
		case <-l.closed.Done():
			return
		}
	}
}

func (l *tlsListener) handshake(nc net.Conn) {
	c, err := l.open(rawConn{nc, bufio.NewReaderSize(nc, 16)})
	if err != nil {
		level := l.log.Info
		if errors.Is(err, io.EOF) { // a check whether the port is open
			level = l.log.Debug
		}
		level("TLS handshake failed", zap.Stringer("from", nc.RemoteAddr()), zap.Error(err))
		reject(nc)
		return
	}
	select {
	case l.ready <- c:
	case <-l.closed.Done():
		_ = c.Close()
	}
}

// open returns a clientConn, or the same connection if its client uses no TLS.
func (l *tlsListener) open(raw rawConn) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(l.closed, handshakeTime)
	defer cancel()
	if raw.isHTTP(ctx) {
		return raw, nil
	}
	c, principal, err := l.accept(ctx, raw)
	return clientConn{c, principal}, err
}

// Accept implements net.Listener.
func (l *tlsListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.ready:
		return c, nil
	case err := <-l.errs:
		return nil, err
	case <-l.closed.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *tlsListener) Close() error {
	l.cancel()
	return l.Listener.Close()
}

// withClient is the http.Server's ConnContext.
func withClient(ctx context.Context, c net.Conn) context.Context {
	switch c := c.(type) {
	case clientConn:
		return context.WithValue(ctx, principalKey{}, c.principal)
	case rawConn:
		return context.WithValue(ctx, lacksTLSKey{}, true)
	}
	return ctx
}

type lacksTLSKey struct{}

// lacksTLS reports whether a request came without TLS to a listener that has it.
func lacksTLS(r *http.Request) bool { return r.Context().Value(lacksTLSKey{}) != nil }

// reject ends a connection whose handshake has failed. Unread data would make TCP reset it, and the client could lose the TLS alert.
func reject(nc net.Conn) {
	defer nc.Close() //nolint:errcheck // it has failed already
	_ = nc.SetDeadline(time.Now().Add(handshakeTime))
	if closeWrite(nc) == nil {
		_, _ = io.CopyN(io.Discard, nc, 64<<10)
	}
}

// HandshakeError is a TLS handshake with another Baton that has failed. Its text says what to do.
type HandshakeError struct {
	Baton string // its address
	Err   error
}

// Unwrap returns the cause.
func (e *HandshakeError) Unwrap() error { return e.Err }

func (e *HandshakeError) Error() string {
	var plain tls.RecordHeaderError
	switch {
	case errors.As(e.Err, &plain):
		return fmt.Sprintf("the Baton at %s does not use TLS (its admin.security.protocol is PLAINTEXT)", e.Baton)
	case errors.Is(e.Err, io.EOF):
		return fmt.Sprintf("the Baton at %s has closed the connection instead of responding; its log has the reason", e.Baton)
	}
	return fmt.Sprintf("cannot connect to the Baton at %s: %v", e.Baton, e.Err)
}

// isAlert reports whether the other side has ended a TLS connection with an alert.
func isAlert(err error) bool {
	remote := (*net.OpError)(nil)
	return errors.As(err, &remote) && remote.Op == "remote error"
}

// Secure does the TLS handshake of a connection to a host.
type Secure func(ctx context.Context, nc net.Conn, host string) (net.Conn, error)

// DialTLS opens a connection to the admin.listener of another Baton. Errors of the handshake are of type HandshakeError.
func DialTLS(ctx context.Context, addr string, dial func(ctx context.Context, addr string) (net.Conn, error), handshake Secure) (net.Conn, error) {
	return secure.Dial(ctx, addr, dial, func(nc net.Conn, host string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, handshakeTime)
		defer cancel()
		c, err := handshake(ctx, nc, host)
		if err != nil {
			return nil, &HandshakeError{addr, err}
		}
		return &freshConn{Conn: c, addr: addr}, nil
	})
}

// freshConn is a connection whose handshake can still fail: with TLS 1.3, a client sends its certificate last, and learns only from the first
// response whether it was accepted.
type freshConn struct {
	net.Conn
	addr     string
	accepted atomic.Bool
	failed   atomic.Pointer[HandshakeError]
}

// Read implements net.Conn.
func (c *freshConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.accepted.Store(true)
	} else if err != nil && !c.accepted.Load() && (isAlert(err) || errors.Is(err, io.EOF)) {
		c.failed.Store(&HandshakeError{c.addr, err})
		err = c.failed.Load()
	}
	return n, err
}

// Write implements net.Conn. http.Transport closes the connection when Read fails, and may then report the error of a concurrent Write.
func (c *freshConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if failed := c.failed.Load(); err != nil && failed != nil {
		err = failed
	}
	return n, err
}

// NewRemoteClient returns a Client for the admin.listener of a Baton, https://host:port or http://host:port. The default port is 9190.
func NewRemoteClient(address string, handshake Secure) (*Client, error) {
	scheme, addr, err := parseAddress(address)
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		d := net.Dialer{Timeout: 5 * time.Second}
		return d.DialContext(ctx, "tcp", addr)
	}
	return &Client{socket: addr, base: scheme + "://" + addr, http: &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx, addr) },
		DialTLSContext:    func(ctx context.Context, _, _ string) (net.Conn, error) { return DialTLS(ctx, addr, dial, handshake) },
	}}}, nil
}

func parseAddress(address string) (scheme, addr string, err error) {
	scheme, addr, ok := strings.Cut(strings.TrimSuffix(address, "/"), "://")
	host, port, noPort := net.SplitHostPort(addr)
	switch {
	case !ok, scheme != "https" && scheme != "http", addr == "", strings.ContainsAny(addr, "/?#@"), noPort == nil && (host == "" || port == ""):
		return "", "", Usage("address %q: expected https://host:port", address)
	case noPort != nil:
		addr = net.JoinHostPort(strings.Trim(addr, "[]"), "9190")
	}
	return scheme, addr, nil
}
