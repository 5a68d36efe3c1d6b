package stories

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

const (
	oldest = "2.4.1"
	newest = "3.9.1"
)

// lacks has the features that a part of a story needs and some releases do not have. All other tests run on every version.
var lacks = []struct {
	test         string // its name, or the beginning of it
	major, minor int    // the first release that can
	why          string
}{
	{"TestClientsOnAnEmptyCluster/java", 2, 5, "Java's producer 3.9.1 commits offsets in a transaction with TxnOffsetCommit v3, which brokers read since 2.5"},
	{"TestEveryVerb", 2, 8, "older topics have no ids, and leaders before 2.7 write ISRs themselves, of which no journal knows"},
}

// needsRelease skips a test that needs a newer Kafka than the selected one.
func needsRelease(t *testing.T) {
	t.Helper()
	for _, l := range lacks {
		if strings.HasPrefix(t.Name(), l.test) && !kafka.AtLeast(kafka.SelectedVersion(), l.major, l.minor) {
			tier.KafkaTooOld(t, "Kafka %s: %s", kafka.SelectedVersion(), l.why)
		}
	}
}

// The shortest story on the oldest Kafka: takeover, a broker killed and restarted, another one shut down cleanly,
// hand-back.
func TestOldestKafka(t *testing.T) {
	s := begin(t, kafka.Options{Version: oldest}, "orders")
	s.killStopHandBack()
}

// The newest Kafka with the oldest protocol: leaders write the ISR to ZooKeeper themselves, topics have no ids.
func TestOldestProtocolOnNewestKafka(t *testing.T) {
	tier.Need(t, tier.Release, tier.Upgrades)
	s := begin(t, kafka.Options{Version: newest, IBP: "2.4"}, "orders", "payments")
	s.killStopHandBack()
}

func (s *story) killStopHandBack() {
	s.Helper()
	b := s.takesOver(nil)
	s.prompt(s.killed(2))
	s.isBack(2)
	s.must(s.cluster.Broker(3).Terminate(s.ctx))
	s.shutDownCleanly(s.cluster.Broker(3), 1)
	s.more(100)
	s.must(s.cluster.Broker(3).Restart(s.ctx))
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	s.cli(b, 0, "handback", "--yes", "--reason", "test")
	s.embedded()
	s.more(100)
	s.neverLeaderless(s.finish())
}

// A rolling upgrade under load as Kafka's documentation has it: first the binaries, then the protocol, then Baton's own.
// As long as a broker of 2.8 is there, Baton is in /brokers/ids. On the way brokers of either release are killed while
// the other is there, and each mixture has topics made and deleted.
func TestRollingUpgrade(t *testing.T) {
	tier.Need(t, tier.Release, tier.Upgrades, tier.Soak) // it restarts each broker several times
	const from, ibp = "2.8.2", "2.8"
	s := begin(t, kafka.Options{Version: from, IBP: ibp, Overrides: map[string]string{"log.segment.delete.delay.ms": "200"}}, "orders", "payments")
	old := s.baton(batonproc.Options{Mode: batonproc.Active})
	s.leads(old)
	s.registered(old, true)
	for round, step := range []struct{ version, ibp string }{{newest, ibp}, {newest, "3.9"}} {
		for i, broker := range s.cluster.Brokers {
			begun := time.Now()
			s.must(broker.Become(s.ctx, step.version, step.ibp))
			s.shutDownCleanly(broker, round+1)
			s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
			t.Logf("broker %d is %s with protocol %s, after %v", broker.ID(), step.version, step.ibp, time.Since(begun).Round(time.Millisecond))
			s.more(100)
			s.topicComesAndGoes(old, fmt.Sprintf("mixture-%d-%d", round, i))
			if round == 0 && i < 2 { // broker 3 is still old: the second one of these is, and the first one is not
				s.leadersHome(old)
				s.prompt(s.killed(1 + 2*i))
				s.isBack(1 + 2*i)
			}
		}
		s.registered(old, false)
	}
	upgraded := s.baton(batonproc.Options{ID: secondID, Mode: batonproc.Standby}) // its file says 3.9 by now
	s.stands(upgraded)
	s.cli(old, 0, "handover", id(upgraded.ID()), "--yes")
	s.leads(upgraded)
	s.topicComesAndGoes(upgraded, "afterwards")
	s.must(s.cluster.Broker(1).Restart(s.ctx))
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	s.neverLeaderless(s.finish())
}

// leadersHome has every broker lead its share again.
func (s *story) leadersHome(b *batonproc.Baton) {
	s.Helper()
	s.cli(b, 0, "elect", "preferred", "--all-topic-partitions")
	s.until("leaders to be at home", func(replicas []int, st kafka.PartitionState) bool { return st.Leader == replicas[0] }, s.topics...)
}

// topicComesAndGoes has the controller create a topic on all brokers and delete it.
func (s *story) topicComesAndGoes(controller *batonproc.Baton, topic string) {
	s.Helper()
	s.must(s.cluster.CreateTopic(s.ctx, topic, 3, 3))
	s.delete(controller.Addr(), topic)
	s.deleted(awhile, topic)
}

// registered waits until Baton is among /brokers/ids, or is not.
func (s *story) registered(b *batonproc.Baton, want bool) {
	s.Helper()
	s.must(s.cluster.Until(s.ctx, "Baton in /brokers/ids or not", func(r *kafka.Reads) (string, error) {
		data, err := r.Get("/brokers/ids/" + id(b.ID()))
		if err == nil && (data != nil) != want {
			return "it is: " + string(data), nil
		}
		return "", err
	}))
}

// A rolling upgrade of Baton, from the last release to this build: both share a cluster, and the role goes to and fro
// between them, in order and not. The new one completes what the old one has started.
func TestRollingUpgradeOfBaton(t *testing.T) {
	tier.Need(t, tier.Release, tier.Upgrades)
	kafka.RequireSmallJava(t)
	binary, version, err := batonproc.BuildOld(t.Context()) // before the story's time limit begins
	must(t, err)
	s := begin(t, kafka.Options{Overrides: map[string]string{"log.segment.delete.delay.ms": "200"}}, "orders")
	old := s.baton(batonproc.Options{Mode: batonproc.Active, Sets: short(), Binary: binary})
	s.leads(old)
	upgraded := s.baton(batonproc.Options{ID: secondID, Mode: batonproc.Standby, Sets: short()})
	s.stands(upgraded)
	for _, b := range []*batonproc.Baton{old, upgraded} { // each can read the other's status
		contains(t, s.cli(b, 0, "status"), version)
	}
	for range 2 {
		s.must(s.cluster.CreateTopic(s.ctx, "handed-over", 3, 3))
		s.cli(old, 0, "handover", id(upgraded.ID()), "--yes")
		s.leads(upgraded)
		s.more(50)
		s.delete(upgraded.Addr(), "handed-over")
		s.deleted(awhile, "handed-over")
		s.cli(upgraded, 0, "handover", id(old.ID()), "--yes")
		s.leads(old)
		s.more(50)
	}
	s.must(old.Terminate(s.ctx))
	s.leads(upgraded)
	s.must(old.Start())
	s.stands(old)
	s.must(upgraded.Kill())
	s.leads(old)
	s.must(upgraded.Start())
	s.stands(upgraded)
	s.must(s.cluster.Broker(2).Restart(s.ctx))
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	s.neverLeaderless(s.finish())
	s.must(upgraded.Terminate(s.ctx))
	s.opensDataOf(old)
}

// opensDataOf replaces an old Baton by this build, which has to read its snapshot and its journal.
func (s *story) opensDataOf(old *batonproc.Baton) {
	s.Helper()
	saved, err := old.CLI(s.ctx, "snapshot")
	s.must(err)
	file := filepath.Join(s.TempDir(), "snapshot.json")
	s.must(os.WriteFile(file, []byte(saved.Stdout), 0o600))
	s.must(old.Terminate(s.ctx))
	sets := short()
	sets["journal.dir"] = old.JournalDir()
	b := s.baton(batonproc.Options{ID: old.ID(), Mode: batonproc.Active, Sets: sets})
	s.leads(b)
	contains(s.T, s.cli(b, 0, "explain", "orders-0", "--snapshot", file), "orders-0")
	contains(s.T, s.cli(b, 0, "history", "--details", "--topic", "handed-over"), "handed-over-0")
}
