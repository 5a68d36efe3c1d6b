package liveness

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/node/internal/process"
)

// countedRefusals is a network that refuses all connections, and counts them.
type countedRefusals struct {
	process.Network
	dials atomic.Int32
}

// Dial implements Network.
func (n *countedRefusals) Dial(context.Context, string) (net.Conn, error) {
	n.dials.Add(1)
	return nil, syscall.ECONNREFUSED
}

// The pause between two attempts grows while a broker starts. Without a heartbeat connection, Baton would not notice a silent network.
func TestHeartbeatConnectionIsTriedAsSoonAsABrokerAcceptsATest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := &countedRefusals{}
		a := newRig(t, network)
		a.TryBroker = func(context.Context, cluster.Broker) (Sign, error) { return Answers, nil }
		a.Registered(t.Context(), []cluster.Broker{brokerAt(1, "broker1")})
		time.Sleep(time.Minute)
		synctest.Wait()
		before := network.dials.Load()
		a.testBroker(t.Context(), 1)
		if synctest.Wait(); network.dials.Load() != before+1 {
			t.Errorf("%d attempts have followed the test, want 1", network.dials.Load()-before)
		}
	})
}
