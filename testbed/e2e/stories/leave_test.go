package stories

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// A cluster migrates to KRaft, is rolled back while KRaft's epoch is far above /controller_epoch, and migrates again: no topic and no record is lost.
// In each phase, `status` and `can-stop` say what a producer finds, from an address and from a running Baton.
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
	s.createPair()
	address := s.at("--bootstrap-server", strings.Join(s.cluster.Seeds(), ","))
	sources := []asker{address, s.through(b), s.at("--zookeeper", s.cluster.ConnectString())}
	s.allWork("before the migration", admin.HolderBroker, sources)

	quorum := s.migrate(100, sources)
	s.awaitAnswer(address, "balance -o kafka", 3, "a migration to KRaft has begun")
	s.must(s.cluster.CreateTopic(s.ctx, "created-by-kraft", 3, 3))
	s.must(s.cluster.Broker(2).Restart(s.ctx)) // KRaft writes the states of its partitions, with its own epoch
	s.must(s.cluster.WaitISRFull(s.ctx, "orders", "pair", "created-by-kraft"))
	t.Log(s.cli(b, 0, "check", "--leave"))
	contains(t, s.cli(b, 3, "finish-rollback", "--yes"), "a KRaft controller is running")

	s.must(quorum.Terminate(s.ctx))
	s.Log("phase: no controller")
	for _, a := range sources {
		contains(t, s.awaitImpact(a, verdict.Unknown).Verdict.Advice, "finish-rollback")
		s.awaitAnswer(a, "can-stop 3", 1, "whether a controller works")
	}
	contains(t, s.cli(b, 3, "check", "--leave"), "finish-rollback")
	t.Log(s.cli(b, 0, "finish-rollback", "--yes"))
	s.embedded()
	for _, broker := range s.cluster.Brokers {
		s.must(broker.BecomeZooKeeper(s.ctx))
		s.must(s.cluster.WaitISRFull(s.ctx, "orders", "pair", "created-by-kraft"))
	}
	s.must(s.cluster.CreateTopic(s.ctx, "created-since", 3, 3))
	topics := []string{"orders", "created-by-kraft", "created-since"}
	s.must(s.cluster.WaitISRFull(s.ctx, topics...))
	s.more(50)
	t.Log(s.cli(b, 0, "check", "--leave"))
	s.allWork("rolled back", admin.HolderBroker, sources)

	// After a fourth stop within minutes, this process would warn of each broker, and `can-stop` would not count on it.
	s.must(b.Terminate(s.ctx))
	s.must(b.Start())
	s.stands(b)
	quorum = s.migrate(1, sources)
	s.stopsAsForetold(3, nil, verdict.Unnoticed, sources)
	s.must(s.cluster.Broker(3).BecomeKRaft(s.ctx, quorum))
	s.allWork("broker 3 in KRaft mode", admin.HolderKRaft, sources)
	s.stopsAsForetold(2, kerr.NotEnoughReplicas, verdict.ClientErrors, sources)
	s.must(s.cluster.Broker(2).BecomeKRaft(s.ctx, quorum))
	s.allWork("brokers 2 and 3 in KRaft mode", admin.HolderKRaft, sources)
	s.must(s.cluster.Broker(1).BecomeKRaft(s.ctx, quorum))
	sources = sources[:2] // ZooKeeper knows no broker any more
	s.allWork("all brokers in KRaft mode", admin.HolderKRaft, sources)
	t.Log(s.cli(b, 0, "check", "--leave"))
	s.createSkewed() // this waits for the topic in ZooKeeper
	s.must(quorum.Finalize(s.ctx))
	s.more(50)
	for _, topic := range topics {
		contains(t, s.tool(s.cluster.Topics, 0, "--describe", "--topic", topic), fmt.Sprintf("Topic: %s\tPartition: 2\tLeader: ", topic))
	}
	s.allWork("finalized", admin.HolderKRaft, sources)
	s.brokersAnswer(address)
	s.verified()
}

// allWork checks the answers for a healthy cluster.
func (s *story) allWork(phase, controller string, sources []asker) {
	s.Helper()
	s.Log("phase:", phase)
	s.awaitPair(nil)
	for _, a := range sources {
		if st := s.awaitImpact(a, verdict.NoImpact); st.Holder.Kind != controller || len(st.Brokers) != 3 {
			s.Errorf("%s: the controller is %+v, and the brokers are %+v", phase, st.Holder, st.Brokers)
		}
		s.awaitAnswer(a, "can-stop 1", 1, "pair-0")
		s.awaitAnswer(a, "can-stop 2", 1, "pair-0")
		s.awaitAnswer(a, "can-stop 3", 0, "can be stopped")
	}
}

// stopsAsForetold stops a broker, and checks the result of a write and the answers.
func (s *story) stopsAsForetold(broker int, write error, impact verdict.Impact, sources []asker) {
	s.Helper()
	s.Log("phase: without broker", broker)
	s.must(s.cluster.Broker(broker).Terminate(s.ctx))
	s.awaitPair(write)
	s.more(5)
	for _, a := range sources {
		if st := s.awaitImpact(a, impact); len(st.OfflineBrokers) != 1 || int(st.OfflineBrokers[0].ID) != broker {
			s.Errorf("without broker %d, the offline brokers are %+v", broker, st.OfflineBrokers)
		}
		s.awaitAnswer(a, "can-stop 1", 1, "pair-0")
		s.awaitAnswer(a, "can-stop "+id(broker), 0, "offline already")
	}
}

// migrate starts a KRaft controller and restarts the brokers, until it leads the cluster.
func (s *story) migrate(epoch int, sources []asker) *kafka.Quorum {
	s.Helper()
	q, err := s.cluster.StartQuorum(s.ctx, epoch)
	s.must(err)
	for _, b := range s.cluster.Brokers {
		s.must(b.BecomeMigrating(s.ctx, q))
		if s.must(s.cluster.WaitISRFull(s.ctx, "orders", "pair")); b.ID() == 2 {
			s.allWork("two brokers are ready to migrate", admin.HolderBroker, sources)
		}
	}
	ctx, cancel := context.WithTimeout(s.ctx, 2*time.Minute)
	defer cancel()
	_, err = s.cluster.WaitController(ctx, func(id int) bool { return id == kafka.QuorumID })
	s.must(err)
	s.more(50)
	s.allWork("a KRaft controller leads brokers in ZooKeeper mode", admin.HolderKRaft, sources)
	return q
}
