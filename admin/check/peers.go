package check

// This file checks that Batons reach each other's admin.listener. They copy their journals there, and standbys ask the active one.

import (
	"context"
	"fmt"
	"net"
	"slices"

	"baton/admin"
	"baton/config"
	"baton/internal/parallel"
	"baton/kafka/probe"
	"baton/kafka/secure"
	"baton/zkstore/znode"
)

// Peer is the result of a request to the admin.listener of a running Baton.
type Peer struct {
	ID   int32
	Name string
	Err  string // empty: it has answered
}

// peers sends a request to each running Baton as this one would. A Baton that is alone needs no admin.listener.
func (p Prober) peers(ctx context.Context, c *config.Config, members []znode.Member) []Peer {
	own := int32(c.NodeID)
	if !slices.ContainsFunc(members, func(m znode.Member) bool { return m.ID != own }) {
		return nil
	}
	out, handshake := make([]Peer, len(members)), adminHandshake(c)
	parallel.For(len(members), maxParallel, func(i int) {
		m := members[i]
		out[i] = Peer{ID: m.ID, Name: m.Name}
		at := admin.PeerAddress{Addr: m.Admin, Protocol: m.AdminProtocol, Host: m.Host, PublicKey: m.PublicKey}
		if err := p.pingPeer(ctx, at, handshake); err != nil {
			out[i].Err = err.Error()
			return
		}
		// This host reaches a loopback address, but the Batons on other hosts do not.
		far := slices.IndexFunc(members, func(o znode.Member) bool { return o.Host != m.Host })
		if far >= 0 && at.Loopback() {
			out[i].Err = fmt.Sprintf("its admin.listener is %s, which Baton %d on host %s cannot reach", m.Admin, members[far].ID, members[far].Host)
		}
	})
	return out
}

func (p Prober) pingPeer(ctx context.Context, at admin.PeerAddress, handshake admin.Secure) error {
	peer, err := at.Peer(probe.DialTCP, handshake, nil, p.brokers().Limit())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, p.brokers().Limit())
	defer cancel()
	return peer.Ping(ctx)
}

// adminHandshake returns nil if admin.listener has no TLS.
func adminHandshake(c *config.Config) admin.Secure {
	s := c.ListenerSecurity(config.AdminListenerName)
	if s.Protocol == "" {
		return nil
	}
	listeners, err := secure.New([]config.ListenerSecurity{s}, nil)
	return func(ctx context.Context, nc net.Conn, host string) (net.Conn, error) {
		if err != nil {
			return nil, err
		}
		return listeners.Client(ctx, nc, s.Listener, host)
	}
}

func (e *evaluation) peers() {
	const item = "between Batons"
	const fix = "set its admin.listener to an address that the other Batons reach, and open that port; with TLS, its certificate must be " +
		"valid for that host. Until then, its journal is not copied, and while it is active, standbys cannot answer explain or can-stop"
	failed := false
	for _, p := range e.Peers {
		if p.Err != "" {
			failed = true
			e.add(Warn, item, fix, "requests to Baton %d (%s) fail: %s", p.ID, p.Name, p.Err)
		}
	}
	if len(e.Peers) > 0 && !failed {
		e.add(OK, item, "", "each running Baton answers this host at its admin.listener")
	}
}
