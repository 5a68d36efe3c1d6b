package stories

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// A broker freezes, and then the active Baton. At last the proxy before a running broker crashes. No ZooKeeper session ends, and no leader
// drops a follower, so each change is Baton's.
func TestSilenceAndDoubt(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	s := begin(t, kafka.Options{BrokerSession: time.Minute, Overrides: map[string]string{"replica.lag.time.max.ms": "600000"}})
	sets := map[string]string{"zookeeper.session.timeout.ms": "60000"}
	s.must(s.cluster.Broker(2).RestartBehindProxy(s.ctx, s.T, kafka.Internal))
	active := s.baton(batonproc.Options{Sets: sets})
	s.leads(active)
	standby := s.baton(batonproc.Options{ID: secondID, Mode: batonproc.Standby, Sets: sets})
	s.stands(standby)
	topics := []string{"one", "two", "three"}
	for i, replicas := range [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}} {
		s.must(s.cluster.Create(s.ctx, kafka.NewTopic{Name: topics[i], Replicas: [][]int32{replicas}}))
	}
	s.write(2, topics...)
	defer s.trickle(topics)()
	keepsLeader := func(replicas []int, p kafka.PartitionState) bool { return p.Leader == replicas[0] }

	s.must(s.cluster.Broker(3).Pause())
	s.until("broker 3 to leave the ISRs in which it follows", func(replicas []int, p kafka.PartitionState) bool {
		return keepsLeader(replicas, p) && slices.Contains(p.ISR, 3) == (p.Leader == 3)
	}, topics...)
	s.statusWith(active, "silent")

	s.must(active.Pause())
	s.leads(standby)
	s.exists("/baton/members/" + id(active.ID()))
	s.exists("/brokers/ids/3")
	s.must(errors.Join(s.cluster.Broker(3).Resume(), active.Resume()))
	s.stands(active)
	s.must(s.cluster.WaitISRFull(s.ctx, topics...))
	s.write(2, topics...)

	if found, _ := standby.CLI(s.ctx, "check"); !strings.Contains(strings.Join(strings.Fields(found.Stdout), " "), "for broker 2 only when") {
		s.Errorf("`check` does not name the broker behind the proxy, and only that:\n%s", found.Stdout)
	}
	s.cluster.Broker(2).Proxy(kafka.Internal).Close()
	s.eventually("Baton to say why broker 2 keeps its partitions", func(context.Context) (bool, error) {
		all := s.cli(standby, 0, "history", "--limit", "500")
		return strings.Contains(all, "may be that of a proxy"), errors.New(all)
	})
	s.until("all brokers to keep their leaders", keepsLeader, topics...)
}
