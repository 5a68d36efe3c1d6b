package secure

import (
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"baton/config"
	"baton/internal/auth/jaas"
	"baton/internal/auth/oauth"
)

// OAuthClient returns the client with which Baton logs in to a listener of the brokers, nil if that login does not use OAUTHBEARER.
func (l *Listeners) OAuthClient(listener string) *oauth.Client {
	if x := l.named[listener]; x != nil {
		if s := x.settings.Load().SASL.OAuth; s != nil {
			return l.oauth[s.Listener]
		}
	}
	return nil
}

// OAuthClients returns the clients of all listeners.
func (l *Listeners) OAuthClients() []*oauth.Client { return slices.Collect(maps.Values(l.oauth)) }

// TokenExpiry returns when Baton's OAuth tokens expire, by the listener whose settings they are from.
func (l *Listeners) TokenExpiry() map[string]time.Time {
	out := map[string]time.Time{}
	for listener, c := range l.oauth {
		if at := c.Expires(); !at.IsZero() {
			out[listener] = at
		}
	}
	return out
}

// ConnectWith replaces TCP for the connections to token endpoints. It has to be called before the other methods.
func (l *Listeners) ConnectWith(dial func(ctx context.Context, addr string) (net.Conn, error)) {
	l.connect = dial
}

func dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// dialEndpoint implements oauth.Dial. Tokens are seldom requested, so it reads the stores each time, and needs no watch on them.
func (l *Listeners) dialEndpoint(ctx context.Context, s *oauth.Settings, addr string, secured bool) (net.Conn, error) {
	if !secured {
		return l.connect(ctx, addr)
	}
	return Dial(ctx, addr, l.connect, func(nc net.Conn, host string) (net.Conn, error) {
		c, err := ClientConfig(endpointTLS(s.TLS), host)
		if err != nil {
			return nil, err
		}
		t := tls.Client(nc, c)
		if err = t.HandshakeContext(ctx); err != nil {
			if text := verifyText(err, "the option ssl.truststore.location"); text != "" {
				err = errors.New(text)
			}
		}
		return t, err
	})
}

// endpointTLS reads the ssl.* options of a login module. They have the names and defaults of a client's settings.
func endpointTLS(o jaas.Options) config.TLS {
	list := func(name string) []string {
		return strings.FieldsFunc(o[name], func(r rune) bool { return r == ',' || r == ' ' })
	}
	store := func(prefix, inline string) config.Store {
		s := config.Store{Key: prefix + "location", Location: o[prefix+"location"], Type: o[prefix+"type"],
			Password: config.NewSecret(o[prefix+"password"]), Certificates: o[prefix+inline]}
		if s.Certificates != "" {
			s.Key = prefix + inline
		}
		return s
	}
	algorithm, given := o["ssl.endpoint.identification.algorithm"]
	t := config.TLS{KeyStore: store("ssl.keystore.", "certificate.chain"), TrustStore: store("ssl.truststore.", "certificates"),
		Protocols: list("ssl.enabled.protocols"), CipherSuites: list("ssl.cipher.suites"), VerifyHost: !given || algorithm != ""}
	t.KeyStore.KeyPassword, t.KeyStore.PrivateKey = config.NewSecret(o["ssl.key.password"]), config.NewSecret(o["ssl.keystore.key"])
	return t
}
