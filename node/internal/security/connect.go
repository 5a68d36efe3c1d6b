package security

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"baton/admin/check"
	"baton/config"
	"baton/kafka/probe"
	"baton/kafka/sasl"
	"baton/kafka/secure"
	"baton/node/zksettings"
	"baton/zkstore"
)

// Dial returns the function that connects to a listener of the brokers. The host in its address is the one that the broker advertises.
func (s *Security) Dial(listener string) func(ctx context.Context, addr string) (net.Conn, error) {
	if p := s.env.Config().ListenerSecurity(listener).Protocol; p == "" || p == config.Plaintext {
		return s.env.Network.Dial
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		return secure.Dial(ctx, addr, s.env.Network.Dial, func(nc net.Conn, host string) (net.Conn, error) {
			return s.SecureTo(ctx, nc, listener, host)
		})
	}
}

// DialAsClient connects to a listener of the brokers without a login, and with Baton's certificate only if certificate is true.
func (s *Security) DialAsClient(ctx context.Context, listener, addr string, certificate bool) (net.Conn, error) {
	return secure.Dial(ctx, addr, s.env.Network.Dial, func(nc net.Conn, host string) (net.Conn, error) {
		if certificate {
			return s.stores.ClientTLS(ctx, nc, listener, host)
		}
		return s.stores.AnonymousTLS(ctx, nc, listener, host)
	})
}

// SecureTo does TLS and SASL on a connection to a listener of the brokers. It may replace the connection to try another password.
func (s *Security) SecureTo(ctx context.Context, nc net.Conn, listener, host string) (net.Conn, error) {
	if p := s.env.Config().ListenerSecurity(listener).Protocol; p == "" || p == config.Plaintext {
		return nc, nil
	}
	if login := s.env.Config().ListenerSecurity(listener).SASL; login.HasPassword() {
		secured, err := s.logInWithPassword(ctx, nc, listener, host, login)
		s.stores.CountLogin(ctx, listener, err)
		return secured, err
	}
	return s.stores.Client(ctx, nc, listener, host)
}

// HandshakeTLS does what a broker does on a connection to a listener before it logs in.
func (s *Security) HandshakeTLS(ctx context.Context, nc net.Conn, listener, host string) error {
	_, err := s.stores.ClientTLS(ctx, nc, listener, host)
	return err
}

// Prober sends requests to brokers over the controller's listener.
func (s *Security) Prober(timeout time.Duration) probe.Prober {
	return probe.Prober{Timeout: timeout, Dial: s.Dial(s.env.Config().ControllerListener())}
}

// Accept does the TLS handshake with a client of a listener, and returns the user of its certificate.
func (s *Security) Accept(ctx context.Context, nc net.Conn, listener string) (_ net.Conn, user string, _ error) {
	return s.stores.Server(ctx, nc, listener)
}

// LoginServer returns what verifies the logins of a listener's clients.
func (s *Security) LoginServer(l config.ListenerSecurity, users sasl.Credentials) *sasl.Server {
	return sasl.NewServerWith(l.SASL, users, s.kerberos)
}

// ZooKeeper returns the settings of a session, with its login and TLS.
func (s *Security) ZooKeeper() zkstore.Config {
	return zksettings.Of(s.env.Config(), s.stores, s.zooKeeperKerberos)
}

// ZooKeeperProber connects to ZooKeeper servers as the session does, but without a login, which srvr does not need.
func (s *Security) ZooKeeperProber(timeout time.Duration) check.Prober {
	return check.Prober{Timeout: timeout, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		settings := zksettings.TLS(s.env.Config(), s.stores)
		if settings == nil {
			return s.env.Network.Dial(ctx, addr)
		}
		return secure.Dial(ctx, addr, s.env.Network.Dial, func(nc net.Conn, host string) (net.Conn, error) {
			secured := tls.Client(nc, settings(host))
			return secured, secured.HandshakeContext(ctx)
		})
	}}
}
