package stories

import (
	"context"
	"fmt"
	"testing"
	"time"

	"baton/e2e/batonproc"
	"baton/e2e/kafka"
	"baton/internal/testkit/tier"
)

// A cluster migrates to KRaft, is rolled back while KRaft's epoch is far above /controller_epoch, and migrates again: no topic and no record is lost.
func TestLeaveZooKeeper(t *testing.T) {
	tier.Need(t, tier.Release, tier.Upgrades)
	if kafka.SelectedVersion() != kafka.DefaultVersion {
		tier.Unable(t, "only Kafka 3.9 can migrate")
	}
	s := begin(t, kafka.Options{}, "orders")
	ctx, cancel := context.WithTimeout(context.Background(), 25*time.Minute) // each broker starts five times
	defer cancel()
	s.ctx = ctx
	b := s.baton(batonproc.Options{Mode: batonproc.Standby, Config: s.ownConfig()})
	s.must(b.WaitStandby(s.ctx))
	s.cli(b, 0, "takeover", "--yes")
	contains(t, s.cli(b, 3, "check", "--leave"), "is the active controller")
	s.cli(b, 0, "handback", "--yes", "--reason", "migration to KRaft")
	t.Log(s.cli(b, 0, "check", "--leave"))

	quorum := s.migrate(100)
	s.must(s.cluster.CreateTopic(s.ctx, "created-by-kraft", 3, 3))
	s.must(s.cluster.Broker(2).Restart(s.ctx)) // KRaft writes the states of its partitions, with its own epoch
	t.Log(s.cli(b, 0, "check", "--leave"))
	contains(t, s.cli(b, 3, "finish-rollback", "--yes"), "a KRaft controller is running")

	s.must(quorum.Terminate(s.ctx))
	contains(t, s.cli(b, 3, "check", "--leave"), "finish-rollback")
	t.Log(s.cli(b, 0, "finish-rollback", "--yes"))
	s.embedded()
	for _, broker := range s.cluster.Brokers {
		s.must(broker.BecomeZooKeeper(s.ctx))
		s.must(s.cluster.WaitISRFull(s.ctx, "orders"))
	}
	s.must(s.cluster.CreateTopic(s.ctx, "created-since", 3, 3))
	topics := []string{"orders", "created-by-kraft", "created-since"}
	s.must(s.cluster.WaitISRFull(s.ctx, topics...))
	s.more(50)
	t.Log(s.cli(b, 0, "check", "--leave"))

	quorum = s.migrate(1)
	for _, broker := range s.cluster.Brokers {
		s.must(broker.BecomeKRaft(s.ctx, quorum))
	}
	t.Log(s.cli(b, 0, "check", "--leave"))
	s.must(quorum.Finalize(s.ctx))
	s.more(50)
	for _, topic := range topics {
		contains(t, s.tool(s.cluster.Topics, 0, "--describe", "--topic", topic), fmt.Sprintf("Topic: %s\tPartition: 2\tLeader: ", topic))
	}
	s.verified()
}

// migrate starts a KRaft controller and restarts the brokers, until it leads the cluster.
func (s *story) migrate(epoch int) *kafka.Quorum {
	s.Helper()
	q, err := s.cluster.StartQuorum(s.ctx, epoch)
	s.must(err)
	for _, b := range s.cluster.Brokers {
		s.must(b.BecomeMigrating(s.ctx, q))
	}
	ctx, cancel := context.WithTimeout(s.ctx, 2*time.Minute)
	defer cancel()
	_, err = s.cluster.WaitController(ctx, func(id int) bool { return id == kafka.QuorumID })
	s.must(err)
	s.more(50)
	return q
}
