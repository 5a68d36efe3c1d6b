package channel

import (
	"context"
	"testing"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/sleep"
)

// refusing makes a host refuse connections, as it does when the process has ended.
func refusing(h *harness) {
	h.broker.set(func() { h.broker.refuse = true })
	h.broker.hangUp()
}

func lostAfter(d time.Duration) func(*Config) {
	return func(c *Config) {
		c.AwaitLoss = func(ctx context.Context, _ cluster.Broker) api.BrokerRefused {
			sleep.For(ctx, d)
			return api.BrokerRefused{Evidence: "evidence"}
		}
	}
}

func TestALossIsReportedOnlyWithoutAConnection(t *testing.T) {
	run(t, func(h *harness) {
		h.up(10)
		time.Sleep(time.Minute)
		h.none()
		refusing(h)
		one[api.ChannelDown](h)
		want := api.BrokerRefused{Broker: 1, Epoch: 10, Served: true, Evidence: "evidence"}
		for range 2 {
			time.Sleep(1200 * time.Millisecond)
			if got := one[api.BrokerRefused](h); got != want {
				t.Errorf("%+v, want %+v", got, want)
			}
		}
		h.gate(false)
		time.Sleep(time.Minute)
		h.none()
	}, lostAfter(time.Second))
}

// A broker that is starting refuses connections, as one that has ended. Looking for evidence must not delay its first metadata, and must
// not end in a suspicion after the broker has accepted a connection.
func TestEvidenceDoesNotDelayConnections(t *testing.T) {
	run(t, func(h *harness) {
		h.broker.refuse = true
		h.Apply([]api.ChannelChange{{Broker: registered(10)}})
		time.Sleep(time.Second)
		h.none()
		h.broker.set(func() { h.broker.refuse = false })
		time.Sleep(portPause * 6 / 5)
		one[api.ChannelUp](h)
		time.Sleep(time.Minute)
		h.none()
	}, lostAfter(5*time.Second))
}
