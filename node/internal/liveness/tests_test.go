package liveness

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
)

// TestLoginsAreRare: a broker that answers on the open connection is not logged in to every few seconds.
func TestLoginsAreRare(t *testing.T) {
	for name, c := range map[string]struct {
		own  Sign
		want int // logins in a minute
	}{
		"it answers": {Answers, 2}, "its connection has ended": {Closed, 12},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newRig(t, nil)
				logins := 0
				a.TryBroker = func(context.Context, cluster.Broker) (Sign, error) {
					logins++
					return Answers, nil
				}
				a.holding(lost, heartbeatWith(t, c.own))
				links := &a.links
				for begun := time.Now(); time.Since(begun) < time.Minute; time.Sleep(testTick) {
					for _, id := range links.due(time.Now(), false) {
						a.testBroker(t.Context(), id)
					}
				}
				if l := links.brokers[7]; logins != c.want || l.failures > 0 || time.Since(l.began) > standbyTest+testTick {
					t.Errorf("%d logins, want %d; %+v", logins, c.want, l)
				}
			})
		})
	}
}

// If its host refuses connections, an address fails at once: its process is not just busy.
func TestRefusedAddress(t *testing.T) {
	a := newRig(t, nil)
	const addr = "baton-2:9092"
	if r := a.tryAddress(t.Context(), addr, "PLAINTEXT"); !a.links.fails(addr, r, time.Now()) {
		t.Errorf("%+v does not count as a failure", r)
	}
}
