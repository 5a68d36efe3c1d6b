package address

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"go.uber.org/zap"

	"baton/config"
	"baton/config/clientprops"
	"baton/kafka/sasl"
	"baton/kafka/secure"
)

// Client is how a command connects to brokers: by the file of --command-config, or with PLAINTEXT. Its copies share what they know about
// the login.
type Client struct {
	File     string // "" if there is none
	Protocol string
	Network  func(ctx context.Context, network, addr string) (net.Conn, error) // nil: that of this host

	settings clientprops.File
	secured  *secure.Listeners // nil for PLAINTEXT
	logins   *logins
}

// ReadClient reads client properties and the files that they name, as clientprops.Read does. file may be empty.
func ReadClient(file string, environ []string, jaasFile func() (string, error)) (c Client, err error) {
	c = Client{File: file, Protocol: config.Plaintext, logins: &logins{listeners: map[string]string{}, gates: map[string]*gate{}}}
	if file == "" {
		return c, nil
	}
	if c.settings, err = clientprops.Read(file, environ, jaasFile); err != nil || c.settings.Protocol == config.Plaintext {
		return c, err
	}
	c.Protocol = c.settings.Protocol
	if c.secured, err = secure.New([]config.ListenerSecurity{c.settings.ListenerSecurity}, zap.NewNop()); err != nil {
		return c, fmt.Errorf("%s: %s", file, secure.Why(err))
	}
	return c, nil
}

func (c Client) logsIn() bool { return strings.HasPrefix(c.Protocol, "SASL_") }

// connect opens a connection to a broker, and logs in.
func (c Client) connect(ctx context.Context, addr string) (nc net.Conn, err error) {
	if !c.logsIn() {
		return c.open(ctx, addr, nil)
	}
	err = c.logins.gate(addr).pass(ctx, func(turn func() error) (err error) {
		nc, err = c.open(ctx, addr, turn)
		return err
	})
	return nc, err
}

func (c Client) open(ctx context.Context, addr string, turn func() error) (net.Conn, error) {
	tcp := func(ctx context.Context, addr string) (net.Conn, error) {
		if c.Network != nil {
			return c.Network(ctx, "tcp", addr)
		}
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	if c.secured == nil {
		return tcp(ctx, addr)
	}
	return secure.Dial(ctx, addr, tcp, func(nc net.Conn, host string) (net.Conn, error) {
		nc, err := c.secured.ClientTLS(ctx, nc, clientprops.Listener, host)
		if err != nil || !c.logsIn() {
			return nc, err
		}
		return sasl.LoginAt(ctx, nc, c.settings.SASL, sasl.Broker{Host: host, Turn: turn,
			Kerberos: c.secured.KerberosClient(clientprops.Listener), OAuth: c.secured.OAuthClient(clientprops.Listener)})
	})
}

// dial is connect for the address that a broker advertises, and for callers that keep only the text of an error.
func (c Client) dial(ctx context.Context, addr string) (net.Conn, error) {
	nc, err := c.connect(ctx, addr)
	if login := c.loginError(err); login != nil {
		return nil, login
	}
	if name, ok := errors.AsType[*net.DNSError](err); ok {
		return nil, fmt.Errorf("this host cannot resolve %s, the name in the broker's advertised.listeners: %s", name.Name, name.Err)
	}
	if err != nil && !isNoConnection(err) {
		return nil, fmt.Errorf("%s with %s: %s", addr, c.tried(), c.howFar(err))
	}
	return nc, err
}

// Dial is the dialer for a client library. Its connections have done TLS and the login.
func (c Client) Dial(_, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), seedWait)
	defer cancel()
	return c.dial(ctx, addr)
}

// denied says what helps if a broker does not allow an operation on the cluster.
func (c Client) denied(operation string) string {
	if c.File == "" {
		return "a client without a login lacks " + operation + " on the cluster; set --command-config FILE with a user who has it"
	}
	return "the user of --command-config " + c.File + " lacks " + operation + " on the cluster"
}
