package stories

import (
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// TestTakeoverBeforeSessionsExpire: a broker is killed, and then the active Baton. Other in-sync replicas take over the broker's partitions, and
// the standby the role, while both ZooKeeper sessions are still open.
func TestTakeoverBeforeSessionsExpire(t *testing.T) {
	const session = time.Minute // the longest one that ZooKeeper allows here
	s := begin(t, kafka.Options{BrokerSession: session}, "orders")
	sets := map[string]string{"zookeeper.session.timeout.ms": "60000"}
	active, standby := s.baton(batonproc.Options{Sets: sets}), s.baton(batonproc.Options{ID: secondID, Mode: batonproc.Standby, Sets: sets})
	s.leads(active)
	s.stands(standby)
	s.must(s.cluster.Broker(1).Kill())
	s.until("the ISRs to be without broker 1", func(_ []int, p kafka.PartitionState) bool { return len(p.ISR) == 2 && p.Leader > 1 }, "orders")
	s.exists("/brokers/ids/1") // its session has not expired
	s.more(20)
	s.must(active.Kill())
	s.leads(standby)
	s.exists("/baton/members/" + id(active.ID())) // its session has not expired
	s.neverLeaderless(s.finish())
}
