package batons

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"baton/node/internal/process/processtest"
	"baton/zkstore/znode"
)

// A Baton says why it cannot connect to another one, before it tries.
func TestPeerProtocols(t *testing.T) {
	n := New(processtest.New(t).Env, nil)
	for _, c := range []struct {
		m    znode.Member
		tls  bool
		want string // "" is a client
	}{
		{znode.Member{Admin: "h:9190"}, false, ""}, // also from older releases
		{znode.Member{Admin: "h:9190"}, true, ""},
		{znode.Member{Admin: "h:9190", AdminProtocol: "https"}, true, ""},
		{znode.Member{Admin: "h:9190", AdminProtocol: "https"}, false, "admin.security.protocol=SSL"},
		{znode.Member{Admin: "h:9190", AdminProtocol: "h3"}, true, "unknown protocol"},
		{znode.Member{AdminProtocol: "https"}, true, "no admin.listener"},
	} {
		n.peerTLS = nil
		if c.tls {
			n.ServedOverTLS(func(context.Context, net.Conn, string) (net.Conn, error) { return nil, errors.New("unused") })
		}
		p, err := n.Peer(c.m)
		if c.want == "" && (p == nil || err != nil) || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%+v: %v, want %q", c, err, c.want)
		}
	}
}

// A standby names the active controller, and how to connect to it if that is possible from other hosts.
func TestLocation(t *testing.T) {
	for want, m := range map[string]znode.Member{
		"h1":                                     {Host: "h1", Admin: "h1.example:9190"},
		"h2":                                     {Host: "h2", Admin: "127.0.0.1:9190", AdminProtocol: https},
		"h3":                                     {Host: "h3"},
		"h4 (--address https://h4.example:9190)": {Host: "h4", Admin: "h4.example:9190", AdminProtocol: https},
	} {
		if have := Location(m); have != want {
			t.Errorf("%q, want %q", have, want)
		}
	}
}
