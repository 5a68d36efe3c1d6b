package stories

import (
	"bytes"
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// Takeovers and hand-backs in a row, under load: no error reaches a client, and epochs only grow.
func TestTakeoverAndHandback(t *testing.T) {
	tier.Need(t, tier.CI, tier.OlderKafka, tier.EachKafka, tier.NewZooKeeper)
	s := begin(t, kafka.Options{}, "orders")
	before := s.embedded()
	b := s.baton(batonproc.Options{Mode: batonproc.Standby})
	s.must(b.WaitStandby(s.ctx))

	n := rounds(8)
	for round := range n {
		contains(t, s.cli(b, 0, "takeover", "--yes"), "claimed /controller")
		if round == 0 {
			s.must(b.WaitReady(s.ctx))
			s.logs(s.cluster.Broker(before).Process, "Resigned")
			s.addPartitionsInZooKeeper()
			t.Log(s.cli(b, 0, "status"))
		}
		s.more(20)
		contains(t, s.cli(b, 0, "handback", "--yes", "--reason", "round trip"), "claimed")
		s.more(20)
	}
	s.embedded()
	h := s.finish()
	s.neverLeaderless(h)
	if got := len(h.ControllerEpochs()); got < 2*n {
		t.Errorf("%d changes of /controller_epoch for %d takeovers and hand-backs", got, n)
	}
}

// addPartitionsInZooKeeper adds partitions to the znode of orders, as tools that write to ZooKeeper do, and waits until they have leaders.
func (s *story) addPartitionsInZooKeeper() {
	s.Helper()
	const path, field = "/brokers/topics/orders", `"partitions":{`
	data, stat, err := s.cluster.Conn.Get(path)
	s.must(err)
	_, err = s.cluster.Conn.Set(path, bytes.Replace(data, []byte(field), []byte(field+`"6":[1,2],"7":[2,3],"8":[3,1],`), 1), stat.Version)
	s.must(err)
	if n := len(s.assignment("orders").Partitions); n != 9 {
		s.Fatalf("%d partitions after three were added to %s", n, data)
	}
	s.must(s.cluster.WaitISRFull(s.ctx, "orders"))
}
