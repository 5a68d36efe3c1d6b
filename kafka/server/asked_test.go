package server_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"baton/epoch"
	"baton/internal/auth/acl"
	"baton/kafka/server"
	"baton/kafka/server/servertest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// With the same rules in the brokers' authorizer, asking gives each response that Baton's own evaluation of the ACLs gives.
func TestAskingDecidesLikeTheACLs(t *testing.T) {
	keys := []kmsg.Key{kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.ElectLeaders, kmsg.AlterPartitionAssignments,
		kmsg.ListPartitionReassignments, kmsg.AlterUserSCRAMCredentials, kmsg.UpdateFeatures, kmsg.DescribeLogDirs, kmsg.DescribeProducers}
	results := map[string][]string{}
	for _, settings := range []string{withACLs, withAuthorizer} {
		relaying(t, 1, settings, nil, func(_ *testing.T, r *relayingEndpoint) {
			for _, user := range []string{"alice", "bob", "carol", "admin"} {
				for _, key := range keys {
					req := servertest.Request(key.Int16(), servertest.Keys()[key.Int16()][1], servertest.Full)
					before, text := len(r.ctl.Calls()), r.as(user).outcome(req)
					results[settings] = append(results[settings], fmt.Sprint(user, " ", key.Name(), " ", text, " ", len(r.ctl.Calls())-before))
				}
			}
		})
	}
	for i, want := range results[withACLs] {
		expect(t, "response", results[withAuthorizer][i], want)
	}
}

func TestBrokerIsAskedForEachRequest(t *testing.T) {
	relaying(t, 1, withAuthorizer, nil, func(t *testing.T, r *relayingEndpoint) {
		b, p := r.brokers[0], r.as("alice")
		expect(t, "topics", p.creates("a1", "a2", "read", "other"), "0 0 29 29")
		expect(t, "requests", b.received(), "alice Metadata")
		b.locked(func() { b.acls = acl.New(acl.Settings{}) })
		expect(t, "after a change of the rules", p.creates("a1"), "29")
		expect(t, "one of Baton's super users", r.as("root").creates("a1"), "29")
		expect(t, "questions", r.counter("question answered").Load(), 3)

		var lines []string
		for _, e := range r.logs.All()[:4] {
			f := e.ContextMap()
			lines = append(lines, fmt.Sprint(e.Level, " ", strings.Contains(e.Message, "allows a"), " ", f["principal"], " ", f["operation"], " ",
				f["resource"], " ", f["missing"]))
		}
		expect(t, "log", strings.Join(lines, "\n"), `info true User:alice Create a1 <nil>
info true User:alice Create a2 <nil>
warn false User:alice Create read [Describe on Cluster kafka-cluster]
warn false User:alice Create other [Describe on Topic other Describe on Cluster kafka-cluster]`)
	})
}

func TestBrokerAnswersWhatItCan(t *testing.T) {
	relaying(t, 1, withAuthorizer, nil, func(t *testing.T, r *relayingEndpoint) {
		p := r.as("bob")
		p.ask(&kmsg.MetadataRequest{Version: 9})
		p.ask(&kmsg.FindCoordinatorRequest{Version: 3})
		p.ask(&kmsg.InitProducerIDRequest{Version: 1})
		expect(t, "a request for a leader", p.outcome(&kmsg.ListOffsetsRequest{Version: 1}), closed)
		expect(t, "requests", r.brokers[0].received(), "bob Metadata, bob FindCoordinator, bob InitProducerID")
		for _, k := range ask[*kmsg.ApiVersionsResponse](r.dial(), kmsg.NewPtrApiVersionsRequest()).ApiKeys {
			if k.ApiKey == kmsg.Metadata.Int16() {
				expect(t, "version of Metadata", k.MaxVersion, 9)
			}
		}
	})
}

func TestBrokersRequestsAreNotAskedAbout(t *testing.T) {
	relaying(t, 1, withAuthorizer, nil, func(t *testing.T, r *relayingEndpoint) {
		expect(t, "a broker", r.as("broker").changesISR(), true)
		expect(t, "requests", r.brokers[0].received(), "")
		expect(t, "a broker whom only the authorizer knows", r.as("carol").changesISR(), true)
		expect(t, "a client", r.as("bob").outcome(servertest.Request(kmsg.AlterPartition.Int16(), 0, servertest.Full)), closed)
	})
}

func TestNoBrokersOnTheListenerOfClients(t *testing.T) {
	elsewhere := func(c *server.Config) { c.BrokerListeners = []string{"INTERNAL"} }
	relaying(t, 1, withAuthorizer, elsewhere, func(t *testing.T, r *relayingEndpoint) {
		resp := ask[*kmsg.ControlledShutdownResponse](r.as("root"), &kmsg.ControlledShutdownRequest{Version: 2})
		expect(t, "a principal that counts as a broker on the other listener", resp.ErrorCode, 31)
	})
	relaying(t, 1, withAuthorizer, func(c *server.Config) { elsewhere(c); c.SASL = nil }, func(t *testing.T, r *relayingEndpoint) {
		r.brokers[0].acls = acl.New(acl.Settings{AllowEveryoneIfNoACLFound: true})
		expect(t, "a topic of a client without a login", r.dial().creates("a"), "0")
		expect(t, "its ISR change, which the authorizer allows from Baton's address", r.dial().changesISR(), false)
	})
}

func TestNoDecisionWithoutTheBrokersAnswer(t *testing.T) {
	for name, change := range map[string]func(*kmsg.MetadataResponse){
		"no topic":      func(m *kmsg.MetadataResponse) { m.Topics = m.Topics[:1] },
		"no operations": func(m *kmsg.MetadataResponse) { m.Topics[1].AuthorizedOperations = acl.OperationsNotRequested },
	} {
		relaying(t, 1, withAuthorizer, nil, func(t *testing.T, r *relayingEndpoint) {
			r.brokers[0].change = func(resp kmsg.Response) kmsg.Response {
				if m, ok := resp.(*kmsg.MetadataResponse); ok {
					if len(m.Topics) == 1 {
						m.Topics = nil
					} else {
						change(m)
					}
				}
				return resp
			}
			expect(t, name, r.as("alice").creates("a1", "a2"), closed)
			expect(t, "calls", len(r.ctl.Calls()), 0)
		})
	}
	relaying(t, 2, withAuthorizer, nil, func(t *testing.T, r *relayingEndpoint) {
		expect(t, "a name that brokers read differently", r.as("alice").creates("a\xff"), closed)
		p := r.as("alice")
		r.brokers[0].silent.Store(true)
		r.brokers[1].silent.Store(true)
		expect(t, "a silent broker", p.creates("a"), closed)
		expect(t, "connections", len(r.brokers[0].conns)+len(r.brokers[1].conns), 2)
		expect(t, "calls", len(r.ctl.Calls()), 0)
	})
}

// Baton verifies the login of the brokers' user itself, and repeats it when it needs the authorizer.
func TestBrokersUserIsAskedAbout(t *testing.T) {
	for _, fallback := range []string{"ask.brokers", "super.users"} {
		noSuperUsers := func(c *server.Config) {
			c.ACLs = func() (*acl.ACLs, error) { return acl.New(acl.Settings{}), nil }
			c.OwnPrincipal = func(string) string { return "User:broker" }
			(&registry{epochs: []epoch.Broker{1}, otherAuthorizer: true}).configure(c)
		}
		relaying(t, 1, withAuthorizer+"\ncontroller.authorizer.fallback="+fallback, noSuperUsers, func(t *testing.T, r *relayingEndpoint) {
			b, p := r.brokers[0], r.withPassword("broker")
			b.locked(func() { b.acls = acl.New(acl.Settings{SuperUsers: []string{"User:broker"}}) })
			expect(t, fallback+", allowed", p.creates("a"), "0")
			b.locked(func() { b.acls = acl.New(acl.Settings{}) })
			expect(t, fallback+", denied", p.creates("a"), "29")
			expect(t, "requests", b.received(), "broker Metadata, broker Metadata")
		})
	}
}

func TestBrokersCertificateIsAskedAbout(t *testing.T) {
	for user, want := range map[string]string{"User:baton": "0", "User:alice": closed} {
		certified := func(c *server.Config) {
			c.SASL, c.OwnPrincipal = nil, func(string) string { return "User:baton" }
			c.Secure = func(_ context.Context, nc net.Conn, _ string) (net.Conn, string, error) {
				return withCertificates{nc, []*x509.Certificate{{}}}, user, nil
			}
		}
		relaying(t, 1, withAuthorizer, certified, func(t *testing.T, r *relayingEndpoint) {
			r.brokers[0].acls = acl.New(acl.Settings{SuperUsers: []string{"User:baton"}})
			expect(t, user, r.dial().creates("a"), want)
		})
	}
}

// withCertificates is a connection after a TLS handshake.
type withCertificates struct {
	net.Conn
	chain []*x509.Certificate
}

func (c withCertificates) ConnectionState() tls.ConnectionState {
	return tls.ConnectionState{PeerCertificates: c.chain}
}

func TestBatonLendsItsIdentityToNoClient(t *testing.T) {
	for _, login := range []bool{false, true} {
		for _, chain := range [][]*x509.Certificate{nil, {{}}} {
			var asks, presented atomic.Bool
			secured := func(c *server.Config) {
				dial := c.DialAsClient
				c.DialAsClient = func(ctx context.Context, listener, addr string, certificate bool) (net.Conn, error) {
					presented.Store(certificate)
					return dial(ctx, listener, addr, certificate)
				}
				c.Secure = func(_ context.Context, nc net.Conn, _ string) (net.Conn, string, error) {
					return withCertificates{nc, chain}, "User:root", nil
				}
				if c.AsksBrokers = asks.Load; !login {
					c.SASL = nil
				}
			}
			relaying(t, 1, withAuthorizer, secured, func(t *testing.T, r *relayingEndpoint) {
				if login {
					r.as("alice")
					expect(t, "Baton presents its certificate for a login", presented.Load(), chain != nil)
					return
				}
				p := r.dial()
				p.ask(&kmsg.DescribeACLsRequest{Version: 1})
				asks.Store(true) // by a reload of the configuration
				p.ask(&kmsg.DescribeACLsRequest{Version: 1})
				want := "baton DescribeACLs,  DescribeACLs"
				if chain != nil {
					want = "baton DescribeACLs, baton DescribeACLs" // as a super user's
				}
				expect(t, "requests", r.brokers[0].received(), want)
				expect(t, "Baton presents its certificate without a login", presented.Load(), false)
			})
		}
	}
}
