package stories

import (
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// With a control plane listener the same things work: takeover, a controlled shutdown, ISR changes, hand-back. TestSecuredCluster has
// listeners for clients beside the brokers' own.
func TestControlPlaneListener(t *testing.T) {
	// The clients' listener doubles as control plane: the harness has two.
	s := begin(t, kafka.Options{TwoListeners: true, Overrides: map[string]string{"control.plane.listener.name": kafka.Client}}, "orders")
	b := s.baton(batonproc.Options{Mode: batonproc.Standby})
	s.must(b.WaitStandby(s.ctx))
	s.cli(b, 0, "check")
	s.cli(b, 0, "takeover", "--yes")
	s.must(s.cluster.CreateTopic(s.ctx, "fresh", 3, 3))
	s.must(s.cluster.WaitISRFull(s.ctx, "fresh"))
	s.must(s.cluster.Broker(3).Terminate(s.ctx))
	s.must(s.cluster.WaitNotLeading(s.ctx, 3, "orders", "fresh"))
	s.must(s.cluster.Broker(3).Restart(s.ctx))
	s.must(s.cluster.WaitISRFull(s.ctx, "orders", "fresh"))
	s.cli(b, 0, "handback", "--yes")
	s.neverLeaderless(s.finish())
}
