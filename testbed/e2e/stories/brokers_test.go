package stories

import (
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// killed ends a broker with kill -9, and returns how long it took until other brokers led its partitions.
func (s *story) killed(id int) time.Duration {
	s.Helper()
	begun := time.Now()
	s.must(s.cluster.Broker(id).Kill())
	s.must(s.cluster.WaitNotLeading(s.ctx, id, s.topics...))
	took := time.Since(begun).Round(time.Millisecond)
	s.Logf("new leaders %v after kill -9 of broker %d", took, id)
	return took
}

// prompt fails if that took longer than the broker's session, and two seconds for ZooKeeper's ticks and the elections.
func (s *story) prompt(took time.Duration) {
	s.Helper()
	if most := s.cluster.BrokerSession() + 2*time.Second; took > most {
		s.Errorf("new leaders took %v after kill -9, want %v at most", took, most)
	}
}

// isBack starts a broker that was killed, under load, and waits until it is in all ISRs.
func (s *story) isBack(id int) {
	s.Helper()
	s.more(100)
	s.must(s.cluster.Broker(id).Restart(s.ctx))
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	s.more(50)
}

// shutDownCleanly fails unless the broker has had this number of controlled shutdowns.
func (s *story) shutDownCleanly(broker *kafka.Broker, times int) {
	s.Helper()
	if n, err := broker.ControlledShutdowns(); err != nil || n != times {
		s.Errorf("broker %d had %d controlled shutdowns, want %d (%v)", broker.ID(), n, times, err)
	}
}

// A broker is killed and returns. Then every broker in turn is stopped by SIGTERM and started again. No message is lost, and no partition
// is ever without a leader.
func TestRollingRestart(t *testing.T) {
	tier.Need(t, tier.CI, tier.OlderKafka, tier.EachKafka)
	s := begin(t, kafka.Options{Chroot: "/kafka"}, "orders", "payments")
	b := s.baton(batonproc.Options{Mode: batonproc.Active})
	s.leads(b)
	s.prompt(s.killed(2))
	s.isBack(2)
	for _, broker := range s.cluster.Brokers {
		begun := time.Now()
		s.must(broker.Terminate(s.ctx))
		t.Logf("broker %d stopped in %v", broker.ID(), time.Since(begun).Round(time.Millisecond))
		s.shutDownCleanly(broker, 1)
		s.more(100)
		s.must(broker.Restart(s.ctx))
		s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	}
	s.neverLeaderless(s.finish())
}
