package stories

import (
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// Baton is tried out on a cluster with a topic of one replica, which min.insync.replicas=2 does not keep from being written.
func TestObserveUntilTakeover(t *testing.T) {
	s := begin(t, kafka.Options{})
	s.must(s.cluster.CreateTopicOn(s.ctx, "single", []int32{1}))
	_, err := s.cluster.Configs(s.ctx, "--alter", "--entity-type", "topics", "--entity-name", "single", "--add-config", "min.insync.replicas=2")
	s.must(err)
	s.writeBytes("single", 0, 2_000_000)
	b := s.baton(batonproc.Options{Mode: "observe"})
	s.must(b.WaitStandby(s.ctx))

	// It knows the load some seconds after its start, which is enough for a proposal.
	s.sizesAgree(b, 2_000_000)
	contains(t, s.cli(b, 0, "load"), "single-0")
	s.proposed(b, "balance")

	// A restart of the controller is a moment without one, and Baton leaves it to the brokers.
	for range 2 {
		s.must(s.servingBroker().Restart(s.ctx))
		s.embedded()
	}
	contains(t, s.cli(b, 0, "status"), "watching until `baton takeover`")

	// What does not work is named before the takeover and after it.
	s.must(s.cluster.Broker(1).Terminate(s.ctx))
	s.must(s.cluster.Broker(1).WaitGone(s.ctx))
	contains(t, s.cli(b, 0, "check"), "have replicas, but are not registered: 1 (")
	contains(t, s.cli(b, 0, "takeover", "--yes"), "claimed /controller")
	s.must(b.WaitReady(s.ctx))
	contains(t, s.cli(b, 0, "status"), "single-0 -> baton explain --offline")
	contains(t, s.cli(b, 0, "explain", "--offline"), "no replica of the ISR [1] is online")
	s.must(s.cluster.Broker(1).Start())
	s.must(s.cluster.Broker(1).WaitRegistered(s.ctx))
	out := s.cli(b, 0, "explain", "single-0")
	for !strings.Contains(out, "leader 1 is the preferred leader") {
		select {
		case <-time.After(200 * time.Millisecond):
		case <-s.ctx.Done():
			t.Fatalf("broker 1 does not lead again:\n%s", out)
		}
		out = s.cli(b, 0, "explain", "single-0")
	}
	if kafka.AtLeast(s.cluster.Version(), 3, 7) == strings.Contains(out, "acks=all fail") {
		t.Error(out)
	}
	contains(t, s.cli(b, 1, "can-stop", "1"), "--accept-single-replica")
	s.cli(b, 0, "can-stop", "1", "--accept-single-replica")

	// The takeover is remembered: a restarted Baton claims when no controller is active.
	s.must(b.Restart(s.ctx))
	for _, broker := range s.cluster.Brokers {
		s.must(broker.Kill())
	}
	s.must(b.WaitActive(s.ctx))
}
