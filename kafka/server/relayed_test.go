package server_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"baton/kafka/sasl"
	"baton/kafka/server"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire/wiretest"
)

func TestRelayedLoginHasTheBrokersPrincipal(t *testing.T) {
	mapped := func(c *server.Config) { c.MapPrincipal = func(_, _ string) string { return "User:admin" } }
	relaying(t, 1, withACLs, mapped, func(t *testing.T, r *relayingEndpoint) {
		for _, mechanism := range []string{oauthBearer, ownMechanism} {
			p := r.dial()
			p.authenticate(mechanism, secretOf("alice"))
			expect(t, mechanism, p.creates("a1", "b1"), "0 29")
		}
		expect(t, "relayed logins", r.counter("ok").Load(), 2)
	})
}

func TestEachClientHasItsOwnBrokerConnection(t *testing.T) {
	for _, settings := range []string{"", withACLs, withAuthorizer} {
		relaying(t, 1, settings, nil, func(t *testing.T, r *relayingEndpoint) {
			carol, admin := r.as("carol"), r.as("admin")
			for _, p := range []*peer{carol, admin} {
				p.ask(&kmsg.CreateDelegationTokenRequest{Version: 1})
				p.ask(&kmsg.DescribeACLsRequest{Version: 1})
			}
			expect(t, "requests", r.brokers[0].received(),
				"carol CreateDelegationToken, carol DescribeACLs, admin CreateDelegationToken, admin DescribeACLs")
			_ = carol.nc.Close()
			expect(t, "connections after one client has left", r.brokers[0].connections(), 1)
		})
	}
}

func TestRejectedLoginHasTheBrokersError(t *testing.T) {
	relaying(t, 2, "", nil, func(t *testing.T, r *relayingEndpoint) {
		p := r.dial()
		resp := p.authenticate(oauthBearer, "wrong secret")
		expect(t, "response", fmt.Sprint(resp.ErrorCode, " ", *resp.ErrorMessage), "58 the broker rejects wrong secret")
		p.expectClosed()
		expect(t, "connections", r.brokers[0].connections()+r.brokers[1].connections(), 0)
		expect(t, "brokers that have seen the secret", r.brokers[0].messages+r.brokers[1].messages, 1)
		expect(t, "failed logins", r.counter("failed").Load(), 1)
	})
}

func TestOnlyTwoRefusalsProveALogin(t *testing.T) {
	for code := int16(-1); code < 130; code++ {
		relaying(t, 1, "", nil, func(t *testing.T, r *relayingEndpoint) {
			r.brokers[0].change = func(resp kmsg.Response) kmsg.Response {
				if token, ok := resp.(*kmsg.CreateDelegationTokenResponse); ok {
					token.ErrorCode = code
				}
				return resp
			}
			proven := code == kerr.InvalidPrincipalType.Code || code == kerr.DelegationTokenRequestNotAllowed.Code
			expect(t, fmt.Sprint("served after error ", code), r.as("alice").creates("a") != closed, proven)
			expect(t, "executed", len(r.ctl.Calls()) > 0, proven)
		})
	}
}

func TestNothingIsExecutedWithoutAFinishedLogin(t *testing.T) {
	relaying(t, 1, "", nil, func(t *testing.T, r *relayingEndpoint) {
		r.brokers[0].lifetime = time.Minute
		for name, begin := range map[string]func() *peer{"first": r.dial, "renewed": func() *peer { return r.as("alice") }} {
			p := begin()
			p.ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: oauthBearer})
			expect(t, name+" login, after the handshake", p.creates("a"), closed)

			p = begin()
			expect(t, name+" login, error for an expired token", p.authenticate(oauthBearer, "expired").ErrorCode, 0)
			expect(t, name+" login, after an expired token", p.creates("a"), closed)
		}
		p := r.as("alice")
		p.authenticate(oauthBearer, secretOf("admin"))
		expect(t, "after a change of the principal", p.creates("a"), closed)
		p = r.as("alice")
		p.authenticate(sasl.Plain, "\x00alice\x00alice")
		expect(t, "after a change of the mechanism", p.creates("a"), closed)
		expect(t, "calls", len(r.ctl.Calls()), 0)
		expect(t, "connections", r.brokers[0].connections(), 0)
	})
}

func TestRelayedSessionEnds(t *testing.T) {
	relaying(t, 2, "", nil, func(t *testing.T, r *relayingEndpoint) {
		r.brokers[0].lifetime, r.brokers[1].lifetime = 4*time.Second, 4*time.Second
		p := r.dial()
		for range 5 {
			expect(t, "lifetime", p.authenticate(oauthBearer, secretOf("alice")).SessionLifetimeMillis, 4000)
			time.Sleep(3999 * time.Millisecond)
			expect(t, "within the session", p.creates("a"), "0")
		}
		expect(t, "connections", len(r.brokers[0].conns)+len(r.brokers[1].conns), 1)
		time.Sleep(2 * time.Millisecond)
		expect(t, "after the session", p.creates("a"), closed)

		// The oldest version does not tell the client the lifetime.
		p = r.dial()
		p.ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: oauthBearer})
		p.ask(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte(secretOf("alice"))})
		time.Sleep(4001 * time.Millisecond)
		expect(t, "after the session of an old client", p.creates("a"), closed)
	})
}

func TestRelayedLoginWithoutHeaders(t *testing.T) {
	relaying(t, 1, "", nil, func(t *testing.T, r *relayingEndpoint) {
		for mechanism, want := range map[string]string{oauthBearer: "0", ownMechanism: closed} {
			p := r.dial()
			p.ask(&kmsg.SASLHandshakeRequest{Mechanism: mechanism})
			_ = wiretest.WriteFrame(p.nc, []byte(secretOf("alice")))
			_, _ = wire.ReadFrame(p.br, nil, 0)
			expect(t, mechanism, p.creates("a"), want)
		}
	})
}

func TestRelayingBrokerDies(t *testing.T) {
	relaying(t, 2, "", nil, func(t *testing.T, r *relayingEndpoint) {
		r.brokers[0].lifetime = time.Minute
		r.brokers[1].down.Store(true)
		client, broker := r.as("alice"), r.as("broker")
		expect(t, "ISR change", broker.changesISR(), true)
		r.brokers[1].down.Store(false)
		begun := time.Now()
		r.brokers[0].kill()
		client.expectClosed()
		expect(t, "ISR change after the death", broker.changesISR(), true)
		expect(t, "renewed login", broker.authenticate(oauthBearer, secretOf("broker")), nil)
		expect(t, "connections to the other broker", r.brokers[1].connections(), 0)
		expect(t, "ISR change after a new login", r.as("broker").changesISR(), true)
		expect(t, "time", time.Since(begun), 0)

		r.brokers[1].kill()
		expect(t, "login without a broker", r.dial().authenticate(oauthBearer, secretOf("alice")), nil)
		synctest.Wait()
		expect(t, "logins without a broker", r.counter("no_broker").Load(), 1)
	})
}

// A broker that starts or hangs accepts connections, and answers nothing.
func TestSilentBrokers(t *testing.T) {
	relaying(t, 3, "", nil, func(t *testing.T, r *relayingEndpoint) {
		r.brokers[0].silent.Store(true)
		r.brokers[1].silent.Store(true)
		r.brokers[2].lifetime = time.Minute
		begun := time.Now()
		for range 20 {
			time.Sleep(time.Microsecond) // the time is the seed for the order of the brokers
			r.as("alice")
		}
		expect(t, "time for all logins", time.Since(begun).Truncate(time.Second), 2*time.Second)
		expect(t, "secrets for silent brokers", r.brokers[0].messages+r.brokers[1].messages, 0)

		broker := r.as("broker")
		broker.changesISR()
		r.brokers[2].silent.Store(true)
		begun = time.Now()
		expect(t, "ISR change", broker.changesISR(), true)
		expect(t, "renewed login", broker.authenticate(oauthBearer, secretOf("broker")), nil)
		expect(t, "time until a broker reconnects", time.Since(begun), time.Second)
	})
}

func TestLoginsThatBatonCanVerify(t *testing.T) {
	const password, token = "n,,n=alice,r=nonce", "n,,n=alice,r=nonce,tokenauth=true"
	verifier := func(r *relayingEndpoint, mechanism, message string) string {
		before := r.brokers[0].messages
		switch resp := r.dial().authenticate(mechanism, message); {
		case resp == nil:
			return closed
		case r.brokers[0].messages > before:
			return "broker"
		}
		return "Baton"
	}
	for settings, want := range map[string]string{
		"":             "Baton Baton Baton closed",
		withACLs:       "Baton Baton Baton closed",
		withTokens:     "Baton Baton broker broker",
		withAuthorizer: "Baton broker broker broker",
	} {
		relaying(t, 1, settings, nil, func(t *testing.T, r *relayingEndpoint) {
			all := func() string {
				return strings.Join([]string{verifier(r, sasl.Plain, "\x00broker\x00broker"), verifier(r, sasl.Plain, "\x00alice\x00alice"),
					verifier(r, sasl.ScramSHA256, password), verifier(r, sasl.ScramSHA256, token)}, " ")
			}
			expect(t, settings, all(), want)
			r.brokers[0].kill()
			expect(t, settings+" without a broker", all(), "Baton Baton Baton closed")
		})
	}
	relaying(t, 5, withTokens, nil, func(t *testing.T, r *relayingEndpoint) {
		for _, b := range r.brokers {
			b.silent.Store(true)
		}
		for _, want := range []time.Duration{2 * time.Second, 2 * time.Second, 2 * time.Second, 0} {
			begun := time.Now()
			expect(t, "with silent brokers", verifier(r, sasl.ScramSHA256, password), "Baton")
			expect(t, "time", time.Since(begun), want)
		}
	})
}

func TestUnfinishedRelayedLoginsAreBounded(t *testing.T) {
	relaying(t, 1, "", nil, func(t *testing.T, r *relayingEndpoint) {
		b := r.brokers[0]
		p := r.dial()
		expect(t, "a large message", p.authenticate(oauthBearer, strings.Repeat("x", 600<<10)), nil)
		expect(t, "messages", b.messages, 0)

		begun := time.Now()
		p = r.dial()
		p.authenticate(oauthBearer, "expired")
		p.expectClosed()
		expect(t, "time for a client that does not continue", time.Since(begun), 30*time.Second)

		var wg sync.WaitGroup
		for range 300 {
			p := r.dial()
			wg.Go(func() { p.authenticate(oauthBearer, "hang") })
		}
		expect(t, "connections of unfinished logins", b.connections(), 256)
		begun = time.Now()
		expect(t, "ISR change", r.as("broker").changesISR(), true)
		// After five seconds, at least half of the waiting logins get a place every half second.
		if waited := time.Since(begun); waited > 10*time.Second {
			t.Errorf("a broker has waited %v for logins that hang", waited)
		}
		wg.Wait()
		expect(t, "connections at the end", b.connections(), 1)

		b.change = func(resp kmsg.Response) kmsg.Response {
			if answer, ok := resp.(*kmsg.SASLAuthenticateResponse); ok {
				answer.SASLAuthBytes = make([]byte, 600<<10)
			}
			return resp
		}
		expect(t, "a large answer", r.dial().authenticate(oauthBearer, secretOf("alice")), nil)
	})
}

// A broker closes idle connections, although the client is busy with requests that Baton answers.
func TestRelayingConnectionIsKeptInUse(t *testing.T) {
	relaying(t, 1, "", nil, func(t *testing.T, r *relayingEndpoint) {
		questions := 0
		r.brokers[0].change = func(resp kmsg.Response) kmsg.Response {
			if resp.Key() == kmsg.CreateDelegationToken.Int16() {
				questions++
			}
			return resp
		}
		p := r.as("alice")
		for _, pause := range []time.Duration{time.Second, 5 * time.Minute, time.Second} {
			time.Sleep(pause)
			expect(t, "request", p.creates("a"), "0")
		}
		expect(t, "questions for the principal", questions, 2)
		expect(t, "connections", len(r.brokers[0].conns), 1)
	})
}

func TestKerberosIsRelayedOnlyOnTheOwnHost(t *testing.T) {
	const handler = "sasl.enabled.mechanisms=PLAIN,GSSAPI\nlistener.name.%s.gssapi.sasl.server.callback.handler.class=org.example.H"
	ownHost := func(c *server.Config) { c.OnOwnHost = func(_, host string) bool { return host == "h1" } }
	relaying(t, 3, fmt.Sprintf(handler, strings.ToLower(listener)), ownHost, func(t *testing.T, r *relayingEndpoint) {
		for range 5 {
			time.Sleep(time.Microsecond)
			r.dial().authenticate(sasl.GSSAPI, secretOf("alice"))
		}
		expect(t, "logins on the own host", r.brokers[1].connections(), 5)
		r.brokers[1].kill()
		expect(t, "login without that broker", r.dial().authenticate(sasl.GSSAPI, secretOf("alice")), nil)
	})
}
