package dev

import (
	"context"
	"net"
	"testing"
	"time"

	gometrics "github.com/rcrowley/go-metrics"

	"baton/testbed/kit/bubble"
	"baton/testbed/simbroker"
)

// The meters of sarama share a goroutine that waits for a real ticker. In a bubble it would stop fake time.
func init() { gometrics.UseNilMetrics = true }

// inFakeTime runs a test with a network in memory for Options.Network. A busy machine cannot cause a time-out or a session expiry there.
func inFakeTime(t *testing.T, test func(*testing.T, simbroker.Network)) {
	bubble.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // killed Batons end after their time-outs
		test(t, simbroker.NewMemory().Host("127.0.0.1"))
	})
}

// saramaDialer connects sarama to a network.
type saramaDialer struct{ network simbroker.Network }

func (d saramaDialer) Dial(_, addr string) (net.Conn, error) {
	return d.network.Dial(context.Background(), addr)
}
