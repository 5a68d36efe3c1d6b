package sasl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"baton/config"
	"baton/internal/auth/kerberos"
	"baton/internal/auth/oauth"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// exchangeTimeout limits a login whose context has no earlier deadline.
const exchangeTimeout = 30 * time.Second

// LoginError is the error of a login at a broker.
type LoginError struct {
	Broker, User, Mechanism string
	// Rejected: the broker has rejected the login, so another attempt with the same settings fails, too.
	Rejected bool
	Cause    error
}

func (e *LoginError) Error() string {
	if e.Mechanism == OAuthBearer { // the token has the user
		return fmt.Sprintf("cannot log in at broker %s with %s: %v", e.Broker, e.Mechanism, e.Cause)
	}
	return fmt.Sprintf("cannot log in at broker %s as user %q with %s: %v", e.Broker, e.User, e.Mechanism, e.Cause)
}

func (e *LoginError) Unwrap() error { return e.Cause }

// Login authenticates a new connection to a broker. If the session has a lifetime, the returned connection authenticates again after
// 85 % of it, before it sends the next request. Login does not close nc after an error, which is always a *LoginError.
//
// The returned connection has to be used for Kafka requests that all have a response.
func Login(ctx context.Context, nc net.Conn, s config.SASL) (net.Conn, error) {
	return LoginAt(ctx, nc, s, Broker{})
}

// Broker is what a login needs to get a ticket for GSSAPI, or a token for OAUTHBEARER.
type Broker struct {
	Host     string // as the broker advertises it
	Kerberos *kerberos.Client
	OAuth    *oauth.Client
	// Turn may be nil. It is called when the broker has agreed to the mechanism, and can delay or prevent the sending of credentials.
	Turn  func() error
	scram *Proof // of a repeated login
}

// LoginAt is Login for all mechanisms, with GSSAPI and OAUTHBEARER.
func LoginAt(ctx context.Context, nc net.Conn, s config.SASL, broker Broker) (net.Conn, error) {
	l := &login{nc: nc, settings: s, broker: broker}
	l.send = l.sendAlone
	if err := l.run(ctx); err != nil {
		return nil, err
	}
	if l.lifetime > 0 {
		c := newConn(nc, s, l.lifetime)
		c.broker = broker
		c.broker.Turn = nil // it is only for the first login
		return c, nil
	}
	return nc, nil
}

// login authenticates one connection.
type login struct {
	nc          net.Conn
	settings    config.SASL
	broker      Broker
	correlation int32
	lifetime    time.Duration // of the session; 0: it does not end
	// send writes a frame and returns the response without its length.
	send func(frame []byte) ([]byte, error)
}

// run does the whole exchange. No other request may be in progress.
func (l *login) run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	if err := l.nc.SetDeadline(deadline); err != nil {
		return l.failed(err, false)
	}
	stop := context.AfterFunc(ctx, func() { _ = l.nc.SetDeadline(time.Unix(1, 0)) })
	rejected, err := l.exchange(ctx, l.ask)
	if !stop() && err == nil { // the deadline is in the past, or will be
		err = ctx.Err()
	}
	if err != nil && ctx.Err() != nil && !errors.Is(err, kerberos.ErrNoKDC) && !errors.Is(err, oauth.ErrNoToken) {
		err = ctx.Err()
	}
	if err == nil {
		err = l.nc.SetDeadline(time.Time{})
	}
	if err != nil {
		return l.failed(err, rejected)
	}
	return nil
}

func (l *login) failed(err error, rejected bool) error {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		err = fmt.Errorf("the broker did not answer in time: %w", err)
	}
	rejected = rejected && !errors.Is(err, oauth.ErrNoToken) // that says nothing about the broker
	return &LoginError{Broker: l.nc.RemoteAddr().String(), User: l.settings.User, Mechanism: l.settings.Mechanism, Rejected: rejected, Cause: err}
}

// ask sends a request and waits for its response.
func (l *login) ask(req kmsg.Request) (kmsg.Response, error) {
	l.correlation++
	frame, err := wire.AppendRequest(nil, nil, l.correlation, req)
	if err != nil {
		return nil, err
	}
	answer, err := l.send(frame)
	if errors.Is(err, io.EOF) {
		err = errors.New("the broker has closed the connection without a response")
	}
	if err != nil {
		return nil, err
	}
	got, body, err := wire.ParseResponseHeader(answer, req.Key(), req.GetVersion())
	if err != nil {
		return nil, err
	}
	if got != l.correlation {
		return nil, fmt.Errorf("response with correlation id %d to request %d", got, l.correlation)
	}
	return wire.DecodeResponse(req.Key(), req.GetVersion(), body)
}

// sendAlone is send for a connection without other requests.
func (l *login) sendAlone(frame []byte) ([]byte, error) {
	if _, err := l.nc.Write(frame); err != nil {
		return nil, err
	}
	return wire.ReadFrame(l.nc, nil, wire.MaxUnauthenticatedFrame)
}

// exchange sends SaslHandshake and SaslAuthenticate requests with ask. Version 1 has the session's lifetime, and all brokers from
// 2.4 on support it.
func (l *login) exchange(ctx context.Context, ask func(kmsg.Request) (kmsg.Response, error)) (rejected bool, err error) {
	s := &l.settings
	client, err := l.clientSide(ctx)
	if err != nil {
		return s.Mechanism != GSSAPI, err // a missing ticket says nothing about the broker
	}
	token := client.first
	hello := kmsg.NewPtrSASLHandshakeRequest()
	hello.Version, hello.Mechanism = 1, s.Mechanism
	resp, err := ask(hello)
	if err != nil {
		return false, err
	}
	if r, ok := resp.(*kmsg.SASLHandshakeResponse); !ok || r.ErrorCode != 0 {
		return true, handshakeError(r)
	}
	if l.broker.Turn != nil {
		if err := l.broker.Turn(); err != nil {
			return false, err
		}
	}
	for {
		auth := kmsg.NewPtrSASLAuthenticateRequest()
		auth.Version, auth.SASLAuthBytes = 1, token
		resp, err := ask(auth)
		if err != nil {
			return false, err
		}
		r, ok := resp.(*kmsg.SASLAuthenticateResponse)
		if !ok || r.ErrorCode != 0 {
			return true, authenticateError(r, client.rejected)
		}
		answer, done, err := client.next(r.SASLAuthBytes)
		if err != nil {
			return true, err
		}
		if done {
			l.lifetime = time.Duration(max(r.SessionLifetimeMillis, 0)) * time.Millisecond
			return false, nil
		}
		token = answer
	}
}

// clientSide is Baton's side of one login.
type clientSide struct {
	first []byte
	// next returns the answer to a message of the broker.
	next func([]byte) (answer []byte, done bool, err error)
	// rejected is called if the broker does not accept the credentials. It adds what an operator can do to the broker's error.
	rejected func(error) error
}

func withHint(hint func() string) func(error) error {
	return func(err error) error { return fmt.Errorf("%s: %w", hint(), err) }
}

func (l *login) clientSide(ctx context.Context) (c clientSide, err error) {
	if l.settings.Mechanism == GSSAPI {
		return gssapiClient(ctx, l.broker)
	}
	if l.settings.Mechanism == OAuthBearer {
		return oauthClient(ctx, l.broker.OAuth)
	}
	if l.broker.scram != nil {
		return l.broker.scram.scramClient(), nil
	}
	c.first, c.next, err = clientMechanism(&l.settings)
	c.rejected = withHint(func() string {
		if l.settings.Token {
			return "check that the delegation token has not expired"
		}
		return "compare username and password in the listener's JAAS entry with those of the brokers"
	})
	return c, err
}

// clientMechanism is for mechanisms with a password. It returns the first message of the login, and a function that returns the answer to each message of the broker.
func clientMechanism(s *config.SASL) (first []byte, next func([]byte) (answer []byte, done bool, err error), err error) {
	if s.User == "" {
		return nil, nil, fmt.Errorf("no user name is configured: set username and password in the listener's JAAS entry for %s", s.Mechanism)
	}
	if scramHash(s.Mechanism) != nil {
		return scramClient(s)
	}
	if s.Mechanism != Plain {
		return nil, nil, fmt.Errorf("Baton does not support this mechanism: set sasl.mechanism.inter.broker.protocol to one of %v", //nolint:staticcheck // a name
			append(Mechanisms(), GSSAPI, OAuthBearer))
	}
	return []byte("\x00" + s.User + "\x00" + s.Password.Reveal()), func([]byte) ([]byte, bool, error) { return nil, true, nil }, nil
}

func handshakeError(r *kmsg.SASLHandshakeResponse) error {
	if r == nil {
		return errors.New("unexpected response to SaslHandshake")
	}
	err := kerr.ErrorForCode(r.ErrorCode)
	if errors.Is(err, kerr.UnsupportedSaslMechanism) {
		return fmt.Errorf("the broker's listener supports only %v: set sasl.mechanism.inter.broker.protocol to one of them: %w", r.SupportedMechanisms, err)
	}
	return err
}

func authenticateError(r *kmsg.SASLAuthenticateResponse, rejected func(error) error) error {
	if r == nil {
		return errors.New("unexpected response to SaslAuthenticate")
	}
	err := kerr.ErrorForCode(r.ErrorCode)
	if r.ErrorMessage != nil {
		err = fmt.Errorf("%w (%s)", err, *r.ErrorMessage)
	}
	if !errors.Is(err, kerr.SaslAuthenticationFailed) {
		return err
	}
	return rejected(err)
}
