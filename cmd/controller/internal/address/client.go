package address

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.uber.org/zap"

	"baton/admin"
	"baton/config"
	"baton/internal/auth/oauth"
	"baton/internal/connect/clientprops"
	"baton/internal/connect/secure"
	"baton/internal/connect/secure/sasl"
	"baton/wire"
)

// Client is how a command connects to brokers: by the file of --command-config, or with PLAINTEXT.
type Client struct {
	File     string // "" if there is none
	Protocol string
	Secured  *secure.Listeners // nil for PLAINTEXT
}

// ReadClient reads client properties and the stores that they name. file may be empty.
func ReadClient(file string, environ []string) (Client, error) {
	c := Client{File: file, Protocol: config.Plaintext}
	if file == "" {
		return c, nil
	}
	s, err := clientprops.Read(file, environ)
	if err != nil || s.Protocol == config.Plaintext {
		return c, err
	}
	c.Protocol = s.Protocol
	if c.Secured, err = secure.New([]config.ListenerSecurity{s}, zap.NewNop()); err != nil {
		return c, fmt.Errorf("%s: %s", file, secure.Why(err))
	}
	return c, nil
}

// ConnectError explains why no broker accepted a connection.
func (c Client) ConnectError(addrs []string, err error) error {
	if login := c.loginError(err); login != nil {
		return login
	}
	_, asked := errors.AsType[*wire.RequestError](err)
	if c.Secured == nil && (asked || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)) {
		err = fmt.Errorf("%w. If the listener uses TLS or SASL, set --command-config to a client properties file with its "+
			"security.protocol", err)
	}
	return admin.Unreachable("cannot connect to a broker at %s: %w", strings.Join(addrs, ","), err)
}

// loginError returns an error in the terms of the client properties, or nil if err is not about the login.
func (c Client) loginError(err error) error {
	rejected, aboutLogin := errors.AsType[*sasl.LoginError](err)
	token, aboutToken := errors.AsType[*oauth.Error](err)
	switch {
	case aboutToken && token.Kind == oauth.Unreachable:
		return admin.Unreachable("%s: %w", c.File, token)
	case aboutToken:
		return fmt.Errorf("%s: %w", c.File, token)
	case aboutLogin && rejected.Rejected:
		return fmt.Errorf("%s: %w", c.File, loginRejected(rejected))
	}
	return nil
}

// loginRejected names the client properties to correct. The text of a LoginError names settings of Baton.
func loginRejected(e *sasl.LoginError) error {
	if errors.Is(e, kerr.UnsupportedSaslMechanism) {
		return fmt.Errorf("sasl.mechanism=%s: the listener of broker %s does not support this mechanism", e.Mechanism, e.Broker)
	}
	if errors.Is(e, kerr.SaslAuthenticationFailed) && e.Mechanism != sasl.GSSAPI {
		return fmt.Errorf("sasl.jaas.config: broker %s rejected user %q or the password, with sasl.mechanism=%s", e.Broker, e.User, e.Mechanism)
	}
	return fmt.Errorf("broker %s rejected the login of user %q with %s: %w", e.Broker, e.User, e.Mechanism, e.Cause)
}

// connect opens a connection to a broker, and logs in.
func (c Client) connect(ctx context.Context, addr string) (net.Conn, error) {
	tcp := func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	if c.Secured == nil {
		return tcp(ctx, addr)
	}
	return secure.Dial(ctx, addr, tcp, func(nc net.Conn, host string) (net.Conn, error) {
		return c.Secured.Client(ctx, nc, clientprops.Listener, host)
	})
}

// dial is connect for callers that keep only the text of an error.
func (c Client) dial(ctx context.Context, addr string) (net.Conn, error) {
	nc, err := c.connect(ctx, addr)
	if login := c.loginError(err); login != nil {
		return nil, login
	}
	return nc, err
}

// denied says what helps if a broker does not allow an operation on the cluster.
func (c Client) denied(operation string) string {
	if c.File == "" {
		return "a client without a login lacks " + operation + " on the cluster; set --command-config FILE with a user who has it"
	}
	return "the user of --command-config " + c.File + " lacks " + operation + " on the cluster"
}
