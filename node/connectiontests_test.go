package node

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/epoch"
)

// TestLoginsAreRare: a broker that answers on the open connection is not logged in to every few seconds.
func TestLoginsAreRare(t *testing.T) {
	for name, c := range map[string]struct {
		own  pulse
		want int // logins in a minute
	}{
		"it answers": {beating, 2}, "its connection has ended": {stopped, 12},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newWorld().newActor(t, a1, Standby)
				logins := 0
				a.reachBroker = func(context.Context, cluster.Broker) (sign, error) {
					logins++
					return unclear, nil
				}
				broker := cluster.Broker{ID: 7, Epoch: 70}
				a.heartbeats.of = map[int32]*brokerHeartbeat{7: heartbeatWith(t, broker, c.own)}
				a.role.registered = []cluster.Broker{broker}
				links := &a.role.links
				links.register(time.Now(), map[int32]epoch.Broker{7: 70})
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
	a := newWorld().newActor(t, a1, Standby)
	a.network = &onceOpen{}
	const addr = "baton-2:9092"
	if r := a.tryAddress(t.Context(), addr, "PLAINTEXT"); !a.role.links.fails(addr, r, time.Now()) {
		t.Errorf("%+v does not count as a failure", r)
	}
}
