package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"baton/internal/base/loopback"
)

// PeerAddress is what a Baton publishes about its admin.listener.
type PeerAddress struct {
	Addr     string // host:port; empty if it has none
	Protocol string // https; empty or http without TLS
	Host     string // the name of the host on which it runs
	// LoginFile is admin.login.file of the Baton that connects. With TLS, its certificate counts instead.
	LoginFile string
}

// Loopback reports whether only the Baton's own host can connect to the address.
func (a PeerAddress) Loopback() bool {
	host, _, _ := net.SplitHostPort(a.Addr)
	return loopback.Is(host)
}

// Peer returns a client for the address, or why this host cannot use it. handshake is nil if the own admin.listener has no TLS.
func (a PeerAddress) Peer(dial func(context.Context, string) (net.Conn, error), handshake Secure, timeout time.Duration) (*Peer, error) {
	if _, _, err := net.SplitHostPort(a.Addr); err != nil {
		return nil, errors.New("it has no admin.listener")
	}
	if here, _ := os.Hostname(); a.Loopback() && a.Host != here {
		return nil, fmt.Errorf("its admin.listener is %s, which only its own host %s can reach", a.Addr, a.Host)
	}
	switch {
	case a.Protocol == "" || a.Protocol == "http":
		p := NewPeer(a.Addr, dial, timeout)
		if a.LoginFile != "" && handshake == nil { // a forged registration must not draw the password out of a Baton with TLS
			p.http.Transport = withLogin{p.http.Transport, a.LoginFile}
		}
		return p, nil
	case a.Protocol != "https":
		return nil, fmt.Errorf("its admin.listener uses the unknown protocol %q", a.Protocol)
	case handshake == nil:
		return nil, errors.New("its admin.listener uses TLS; set admin.security.protocol=SSL for this Baton, too")
	}
	secured := func(ctx context.Context, addr string) (net.Conn, error) { return DialTLS(ctx, addr, dial, handshake) }
	return NewPeer(a.Addr, secured, timeout), nil
}

// Ping returns an error unless the peer answers and lets this Baton read. A peer without a journal passes, too.
func (p *Peer) Ping(ctx context.Context) error {
	resp, err := p.send(ctx, PathJournals, false)
	if err != nil {
		return err
	}
	defer closeBody(resp)
	if resp.StatusCode == http.StatusOK {
		return nil
	}
	err = p.errorOf(resp)
	_, foreign := errors.AsType[*statusError](err)
	if foreign || isDenied(resp) {
		return err
	}
	return nil
}
