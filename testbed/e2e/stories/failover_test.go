package stories

import (
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// The active Baton is killed again and again beside a standby. The faster controller claims the role; if that is a broker, the
// Baton that is configured as active takes the role from it. No message is lost and no partition loses its leader.
func TestActiveKilled(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka, tier.NewZooKeeper)
	s := begin(t, kafka.Options{}, "orders")
	holder, other := s.pair(batonproc.Standby)
	for range rounds(8) {
		if s.tenure().holder == other.ID() { // it moved by itself, on a machine too busy for a short session
			holder, other = other, holder
		}
		s.must(holder.Kill())
		_, err := s.cluster.WaitController(s.ctx, func(id int) bool { return id != holder.ID() })
		s.must(err)
		s.must(holder.Start())
		c, err := s.cluster.WaitController(s.ctx, func(id int) bool { return id >= batonproc.FirstID })
		s.must(err)
		if c.BrokerID == other.ID() {
			holder, other = other, holder
		}
		s.leads(holder)
		s.stands(other)
		s.more(5)
	}
	s.neverLeaderless(s.finish())
}
