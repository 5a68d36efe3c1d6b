package server_test

import (
	"context"
	"crypto/x509"
	"net"
	"testing"
	"time"

	"baton/epoch"
	"baton/internal/auth/acl"
	"baton/kafka/server"
)

var (
	allowingEveryone = acl.New(acl.Settings{AllowEveryoneIfNoACLFound: true})
	allowingNobody   = acl.New(acl.Settings{})
)

// No broker can be asked with a client's certificate.
func TestAllowEveryoneWithACertificate(t *testing.T) {
	for name, x := range map[string]struct {
		files server.EveryoneInFiles
		want  string
	}{
		"true in a broker's file":  {server.EveryoneInFiles{Allows: true, Given: true, OfBroker: true}, "0"},
		"not in a broker's file":   {server.EveryoneInFiles{OfBroker: true}, "29"},
		"true in Baton's own file": {server.EveryoneInFiles{Allows: true, Given: true}, "closed"},
		"false in it":              {server.EveryoneInFiles{Given: true}, "29"},
		"in no file":               {server.EveryoneInFiles{}, "closed"},
	} {
		g := &registry{epochs: []epoch.Broker{1}}
		change := func(c *server.Config) {
			g.configure(c)
			facts := c.BrokerFacts
			c.BrokerFacts = func(l string) server.BrokerFacts { f := facts(l); f.Everyone = x.files; return f }
			c.SASL, c.ACLs = nil, func() (*acl.ACLs, error) { return allowingEveryone, nil }
			c.Secure = func(_ context.Context, nc net.Conn, _ string) (net.Conn, string, error) {
				return withCertificates{nc, []*x509.Certificate{{}}}, "User:app", nil
			}
		}
		relaying(t, 1, withACLs, change, func(t *testing.T, r *relayingEndpoint) { expect(t, name, r.dial().creates("a"), x.want) })
	}
}

// During a rolling restart, the broker that still allows everyone answers later than the one that does not.
func TestOneBrokerThatAllowsEveryoneIsEnough(t *testing.T) {
	g := &registry{epochs: []epoch.Broker{1, 2}}
	change := func(c *server.Config) {
		g.configure(c)
		c.SASL, c.ACLs = nil, func() (*acl.ACLs, error) { return allowingEveryone, nil }
		dial := c.DialAsClient
		c.DialAsClient = func(ctx context.Context, listener, addr string, certificate bool) (net.Conn, error) {
			if addr == "h0:1" {
				time.Sleep(20 * time.Millisecond)
			}
			return dial(ctx, listener, addr, certificate)
		}
	}
	relaying(t, 2, withACLs, change, func(t *testing.T, r *relayingEndpoint) {
		r.brokers[0].acls, r.brokers[1].acls = allowingEveryone, allowingNobody
		expect(t, "during the restart", r.dial().creates("a"), "0")
		r.brokers[0].acls = allowingNobody
		time.Sleep(time.Minute)
		expect(t, "afterwards", r.dial().creates("b"), "29")
	})
}
