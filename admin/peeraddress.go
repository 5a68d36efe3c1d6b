package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"baton/internal/loopback"
)

// PeerAddress is what a Baton publishes about its admin.listener.
type PeerAddress struct {
	Addr      string // host:port; empty if it has none
	Protocol  string // https; empty or http without TLS
	Host      string // the name of the host on which it runs
	PublicKey string // see Key; empty for release 1.0.0
}

// Loopback reports whether only the Baton's own host can connect to the address.
func (a PeerAddress) Loopback() bool {
	host, _, _ := net.SplitHostPort(a.Addr)
	return loopback.Is(host)
}

// Peer returns a client for the address, or why this host cannot use it. handshake is nil if the own admin.listener has no TLS.
// own is nil for a command.
func (a PeerAddress) Peer(dial func(context.Context, string) (net.Conn, error), handshake Secure, own *Key,
	timeout time.Duration) (*Peer, error) {
	if _, _, err := net.SplitHostPort(a.Addr); err != nil {
		return nil, errors.New("it has no admin.listener")
	}
	if here, _ := os.Hostname(); a.Loopback() && a.Host != here {
		return nil, fmt.Errorf("its admin.listener is %s, which only its own host %s can reach", a.Addr, a.Host)
	}
	connect := dial
	switch {
	case a.Protocol == "" || a.Protocol == "http":
	case a.Protocol != "https":
		return nil, fmt.Errorf("its admin.listener uses the unknown protocol %q", a.Protocol)
	case handshake == nil:
		return nil, errors.New("its admin.listener uses TLS; set admin.security.protocol=SSL for this Baton, too")
	default:
		connect = func(ctx context.Context, addr string) (net.Conn, error) { return DialTLS(ctx, addr, dial, handshake) }
	}
	p := NewPeer(a.Addr, connect, timeout)
	if p.checksSignatures = a.PublicKey != ""; own != nil {
		p.http.Transport = signing{p.http.Transport, own, a.PublicKey}
	}
	return p, nil
}

// Ping returns an error unless the peer answers, and would let a running Baton read. A peer without a journal passes, too.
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
	if foreign || isDenied(resp) && !p.checksSignatures {
		return err
	}
	return nil
}
