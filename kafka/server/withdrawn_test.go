package server_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"baton/cluster"
	"baton/config"
	"baton/epoch"
	"baton/internal/auth/acl"
	"baton/kafka/sasl"
	"baton/kafka/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// registry has the registrations of the brokers of a relayingEndpoint. Their epochs begin with 1, 2 and so on.
type registry struct {
	mu              sync.Mutex
	epochs          []epoch.Broker
	otherAuthorizer bool
	certificates    bool
}

func (g *registry) configure(c *server.Config) {
	c.BrokerFacts = func(string) server.BrokerFacts {
		g.mu.Lock()
		defer g.mu.Unlock()
		f := server.BrokerFacts{First: epoch.Broker(len(g.epochs)), Newest: slices.Max(g.epochs), OtherAuthorizer: g.otherAuthorizer,
			NeedsCertificate: g.certificates,
			Users:            map[string]config.Secret{"alice": config.NewSecret("alice"), "broker": config.NewSecret("broker")}}
		for _, e := range slices.Sorted(slices.Values(g.epochs)) {
			host := fmt.Sprint("h", slices.Index(g.epochs, e))
			f.Registered = append(f.Registered, cluster.Broker{Epoch: e,
				Endpoints: []cluster.Endpoint{{Listener: listener, Host: host, Port: 1}, {Listener: "BROKERS", Host: host, Port: 1}}})
		}
		return f
	}
}

func (g *registry) restart(broker int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.epochs[broker] = slices.Max(g.epochs) + 1
}

func (r *relayingEndpoint) withPassword(user string) *peer {
	p := r.dial()
	p.authenticate(sasl.Plain, "\x00"+user+"\x00"+user)
	return p
}

func TestSuperUserThatOnlyBatonStillHas(t *testing.T) {
	// Only one topic shows who is a super user.
	open := acl.New(acl.Settings{AllowEveryoneIfNoACLFound: true}).Apply(acl.Change{
		Pattern: acl.Pattern{Type: acl.Topic, PatternType: acl.Literal, Name: "b1"},
		Entries: []acl.Entry{{Principal: "User:bob", Host: acl.EveryHost, Operation: acl.All, Permission: acl.Allow}}})
	before := open.With(acl.Settings{AllowEveryoneIfNoACLFound: true, SuperUsers: []string{"User:alice"}})
	mayDelete := func(p *peer) bool {
		return ask[*kmsg.DeleteTopicsResponse](p, &kmsg.DeleteTopicsRequest{Version: 3, TopicNames: []string{"b1"}}).Topics[0].ErrorCode != 29
	}
	g := &registry{epochs: []epoch.Broker{1, 2}}
	change := func(c *server.Config) { g.configure(c); c.ACLs = func() (*acl.ACLs, error) { return before, nil } }
	relaying(t, 2, withACLs, change, func(t *testing.T, r *relayingEndpoint) {
		r.brokers[0].acls, r.brokers[1].acls = before, before
		p := r.withPassword("alice")
		expect(t, "a relayed login", mayDelete(r.as("alice")), true)
		for i, b := range r.brokers {
			expect(t, "while a broker has the super user", mayDelete(p), true)
			b.locked(func() { b.acls = open })
			g.restart(i)
		}
		expect(t, "the open connection", mayDelete(p), false)
		expect(t, "a new relayed login", mayDelete(r.as("alice")), false)
	})
}

func TestSuperUserThatAnotherAuthorizerLimits(t *testing.T) {
	g := &registry{epochs: []epoch.Broker{1}, otherAuthorizer: true}
	relaying(t, 1, withAuthorizer+"\ncontroller.authorizer.fallback=super.users", g.configure, func(t *testing.T, r *relayingEndpoint) {
		expect(t, "a topic", r.withPassword("root").creates("b1"), "29")
		expect(t, "an ISR change", r.withPassword("broker").changesISR(), true)
	})
}

func TestPasswordsWhileNoBrokerAnswers(t *testing.T) {
	g := &registry{epochs: []epoch.Broker{1}}
	relaying(t, 1, "", g.configure, func(t *testing.T, r *relayingEndpoint) {
		b := r.brokers[0]
		for range 10 {
			expect(t, "a confirmed password", r.withPassword("alice").creates("a"), "0")
		}
		expect(t, "logins at the broker", b.messages, 1)
		b.silent.Store(true)
		time.Sleep(time.Hour)
		expect(t, "before a restart", r.withPassword("alice").creates("a"), "0")
		expect(t, "response to an unknown user", r.dial().authenticate(sasl.Plain, "\x00bob\x00bob"), nil)
		g.restart(0)
		expect(t, "after a restart", r.withPassword("alice").creates("a"), closed)
		for _, want := range []time.Duration{time.Second, 0, 0} {
			begun := time.Now()
			expect(t, "ISR change", r.withPassword("broker").changesISR(), true)
			expect(t, "its delay", time.Since(begun), want)
			time.Sleep(10 * time.Second)
		}
		b.silent.Store(false)
		expect(t, "when the broker answers", r.withPassword("alice").creates("a"), "0")
	})
}

func TestFilesDecideOnAnUnreachableListener(t *testing.T) {
	g := &registry{epochs: []epoch.Broker{1}}
	outside := func(c *server.Config) {
		g.configure(c)
		c.ControllerListener, c.BrokerListeners = "BROKERS", []string{"BROKERS"}
		c.DialAsClient = func(context.Context, string, string, bool) (net.Conn, error) { return nil, net.ErrClosed }
	}
	relaying(t, 1, "", outside, func(t *testing.T, r *relayingEndpoint) {
		g.restart(0)
		expect(t, "a user of the files", r.withPassword("alice").creates("a"), "0")
		expect(t, "another user", r.withPassword("bob").creates("a"), closed)
		r.brokers[0].kill()
		expect(t, "a user of the files, without any broker", r.withPassword("broker").creates("a"), closed)
	})
}

func TestBrokersRequestDoesNotProlongARelayedLogin(t *testing.T) {
	relaying(t, 1, withACLs, nil, func(t *testing.T, r *relayingEndpoint) {
		p := r.as("alice")
		expect(t, "ISR change", p.changesISR(), false)
		r.brokers[0].kill()
		expect(t, "request after the end of the broker", p.creates("a1"), closed)
	})
}

func TestRemovedUserCannotRenewItsLogin(t *testing.T) {
	g := &registry{epochs: []epoch.Broker{1}}
	relaying(t, 1, "connections.max.reauth.ms=4000", g.configure, func(t *testing.T, r *relayingEndpoint) {
		p := r.withPassword("alice")
		expect(t, "error before the restart", p.authenticate(sasl.Plain, "\x00alice\x00alice").ErrorCode, 0)
		time.Sleep(3 * time.Second)
		r.brokers[0].change = func(resp kmsg.Response) kmsg.Response {
			if login, ok := resp.(*kmsg.SASLAuthenticateResponse); ok {
				login.ErrorCode = 58
			}
			return resp
		}
		g.restart(0)
		expect(t, "error after the restart", p.authenticate(sasl.Plain, "\x00alice\x00alice").ErrorCode, 58)
		p.expectClosed()
	})
}

func TestLoginWithoutTheCertificateThatBrokersRequire(t *testing.T) {
	g := &registry{epochs: []epoch.Broker{1}, certificates: true}
	relaying(t, 1, "", g.configure, func(t *testing.T, r *relayingEndpoint) {
		expect(t, "a topic", r.withPassword("alice").creates("a"), closed)
		expect(t, "an ISR change", r.withPassword("broker").changesISR(), true)
	})
}
