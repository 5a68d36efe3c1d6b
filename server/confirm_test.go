package server_test

import (
	"testing"
	"time"

	"baton/epoch"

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
