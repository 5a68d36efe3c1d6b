package simbroker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"baton/config"
	"baton/kafka/sasl"
	"baton/kafka/secure"
	"baton/kafka/wire"
)

// authenticationTimeout limits TLS handshakes and logins.
const authenticationTimeout = 30 * time.Second

// security has the stores and the users of a broker's listeners. It is nil if all listeners are PLAINTEXT.
type security struct {
	listeners *secure.Listeners
	protocols map[string]string
	servers   map[string]*sasl.Server  // of the listeners with SASL
	oauth     map[string]time.Duration // the listeners with only OAUTHBEARER, with their connections.max.reauth.ms
}

// openSecurity reads the stores, as a broker does when it starts.
func (p *process) openSecurity() error {
	settings := p.opts.Security
	if len(settings) == 0 {
		return nil
	}
	listeners, err := secure.New(settings, zap.NewNop())
	if err != nil {
		return err
	}
	p.security = &security{listeners, map[string]string{}, map[string]*sasl.Server{}, map[string]time.Duration{}}
	for _, s := range settings {
		p.security.protocols[s.Listener] = s.Protocol
		if strings.HasPrefix(s.Protocol, "SASL_") {
			p.security.servers[s.Listener] = sasl.NewServer(s.SASL, credentials{p})
			if slices.Equal(s.SASL.Enabled, []string{sasl.OAuthBearer}) {
				p.security.oauth[s.Listener] = s.SASL.MaxReauth[sasl.OAuthBearer]
			}
		}
	}
	return nil
}

// protocol returns the security protocol of a listener.
func (p *process) protocol(listener string) string {
	if p.security != nil && p.security.protocols[listener] != "" {
		return p.security.protocols[listener]
	}
	return config.Plaintext
}

// secureClient opens TLS and logs in on a new connection to the inter-broker listener of a broker or the controller. On an error, it
// closes the connection.
func (p *process) secureClient(ctx context.Context, c net.Conn, addr string) (net.Conn, error) {
	if p.protocol(p.opts.InterBroker) == config.Plaintext {
		return c, nil
	}
	host, _, err := net.SplitHostPort(addr)
	if err == nil {
		var secured net.Conn
		if secured, err = p.security.listeners.Client(ctx, c, p.opts.InterBroker, host); err == nil {
			return secured, nil
		}
	}
	_ = c.Close()
	return nil, err
}

// secureServer does the TLS handshake of an accepted connection. session is nil if the listener does not use SASL.
func (p *process) secureServer(c net.Conn, listener string) (_ net.Conn, session loginSession, err error) {
	if p.protocol(listener) == config.Plaintext {
		return c, nil, nil
	}
	ctx, cancel := context.WithTimeout(p.ctx, authenticationTimeout)
	defer cancel()
	if c, _, err = p.security.listeners.Server(ctx, c, listener); err != nil {
		return nil, nil, err
	}
	if maxReauth, ok := p.security.oauth[listener]; ok {
		session = &oauthSession{audience: p.opts.Configs["sasl.oauthbearer.expected.audience"], maxReauth: maxReauth,
			prefix: p.opts.Configs["oauth.username.prefix"]}
	} else if server := p.security.servers[listener]; server != nil {
		session = server.NewSession()
	}
	return c, session, nil
}

// authenticate passes a frame to the SASL session. handled means that the frame was part of a login. An error means that the connection
// must be closed.
func (p *process) authenticate(c net.Conn, session loginSession, frame []byte) (handled bool, err error) {
	if session == nil {
		return false, nil
	}
	reply, handled := session.Handle(p.ctx, frame)
	if !handled {
		return false, nil
	}
	if reply.Delay > 0 {
		p.sleep(reply.Delay)
	}
	if reply.Frame != nil {
		_, err = c.Write(reply.Frame)
	}
	if err = errors.Join(reply.Err, err); err != nil && session.Principal() != "" {
		err = fmt.Errorf("%s at %s: %w", session.Principal(), c.RemoteAddr(), err)
	}
	return true, err
}

// maxFrame is the largest frame that a client may send.
func (p *process) maxFrame(listener string, session loginSession) int {
	if session == nil || session.Authenticated() {
		return wire.MaxFrame
	}
	return p.security.servers[listener].MaxFrame()
}

// credentials reads the SCRAM credentials of clients from ZooKeeper.
type credentials struct{ p *process }

// Scram implements sasl.Credentials.
func (c credentials) Scram(_ context.Context, mechanism, user string) (string, error) {
	return c.p.zk.setting(userPath(user), mechanism)
}
