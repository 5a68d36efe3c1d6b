package server_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"baton/epoch"
	"baton/kafka/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func rejectLogins(resp kmsg.Response) kmsg.Response {
	if login, ok := resp.(*kmsg.SASLAuthenticateResponse); ok {
		login.ErrorCode = kerr.SaslAuthenticationFailed.Code
	}
	return resp
}

// In a rolling restart, the oldest broker closes its listeners long before its registration ends. Baton's files have the new login.
func TestOldPasswordWhileTheOldestBrokerStops(t *testing.T) {
	g := &registry{epochs: []epoch.Broker{1, 2, 4}}
	relaying(t, 3, "", g.configure, func(t *testing.T, r *relayingEndpoint) {
		r.brokers[2].change = rejectLogins
		r.brokers[0].kill()
		expect(t, "ISR change", r.withPassword("former").changesISR(), true)
	})
}

func TestOldPasswordWhileTheOldestBrokerHangs(t *testing.T) {
	g := &registry{epochs: []epoch.Broker{1, 2, 4}}
	relaying(t, 3, "", g.configure, func(t *testing.T, r *relayingEndpoint) {
		r.brokers[2].change = rejectLogins
		p := r.withPassword("former")
		time.Sleep(2 * time.Minute)
		r.brokers[0].silent.Store(true)
		for range 3 {
			begun := time.Now()
			expect(t, "ISR change", p.changesISR(), true)
			expect(t, "its delay", time.Since(begun), 0)
			time.Sleep(time.Second)
		}
	})
}

// After a session expiry or a crash, the broker with the newest registration has the old settings.
func TestNewPasswordOnlyOnABrokerInBetween(t *testing.T) {
	g := &registry{epochs: []epoch.Broker{1, 4, 5}}
	relaying(t, 3, "", g.configure, func(t *testing.T, r *relayingEndpoint) {
		r.brokers[0].change, r.brokers[2].change = rejectLogins, rejectLogins
		expect(t, "a login that Baton has never known", r.withPassword("typo").creates("a"), closed)
		expect(t, "its logins at the broker in between", r.brokers[1].messages, 0)
		expect(t, "ISR change", r.withPassword("broker").changesISR(), true)
	})
}

// onlyForClients makes the listener of the tests one that brokers do not use. reachable is called for each connection to it.
func onlyForClients(g *registry, reachable func() bool) func(*server.Config) {
	return func(c *server.Config) {
		g.configure(c)
		c.ControllerListener, c.BrokerListeners = "BROKERS", []string{"BROKERS"}
		dial := c.DialAsClient
		c.DialAsClient = func(ctx context.Context, listener, addr string, certificate bool) (net.Conn, error) {
			if !reachable() {
				return nil, net.ErrClosed
			}
			return dial(ctx, listener, addr, certificate)
		}
	}
}

func TestListenerOfAStartingBrokerIsNotUnreachable(t *testing.T) {
	g := &registry{epochs: []epoch.Broker{1}}
	relaying(t, 1, "", onlyForClients(g, func() bool { return true }), func(t *testing.T, r *relayingEndpoint) {
		b := r.brokers[0]
		b.change = rejectLogins
		b.silent.Store(true)
		g.restart(0)
		time.AfterFunc(time.Second, func() { b.silent.Store(false) })
		expect(t, "a removed user", r.withPassword("alice").creates("a"), closed)
	})
}

func TestListenerThatBecomesReachable(t *testing.T) {
	for when, meanwhile := range map[string]func(*relayingEndpoint){
		"an hour later":       func(*relayingEndpoint) { time.Sleep(time.Hour) },
		"after another login": func(r *relayingEndpoint) { r.withPassword("bob") },
	} {
		t.Run(when, func(t *testing.T) {
			g, reachable := &registry{epochs: []epoch.Broker{1}}, new(atomic.Bool)
			relaying(t, 1, "", onlyForClients(g, reachable.Load), func(t *testing.T, r *relayingEndpoint) {
				r.brokers[0].change = func(resp kmsg.Response) kmsg.Response {
					time.Sleep(100 * time.Millisecond) // brokers delay a rejection
					return rejectLogins(resp)
				}
				g.restart(0)
				expect(t, "while the files decide", r.withPassword("alice").creates("a"), "0")
				reachable.Store(true)
				meanwhile(r)
				expect(t, "a removed user", r.withPassword("alice").creates("a"), closed)
				time.Sleep(time.Second) // fake time stops with the test, so the broker has to answer before
			})
		})
	}
}
