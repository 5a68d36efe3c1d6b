package stories

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// With ZooKeeper behind a firewall, the brokers give the answers that ZooKeeper gives. TestLeaveZooKeeper has them in KRaft mode.
func TestBrokersAlone(t *testing.T) {
	tier.Need(t, tier.Release)
	begin(t, kafka.Options{Version: newest, BrokerSession: 18 * time.Second}).behindAFirewall()
}

func TestBrokersAloneOfTheOldestKafka(t *testing.T) {
	tier.Need(t, tier.Release)
	begin(t, kafka.Options{Version: oldest, BrokerSession: 18 * time.Second}).behindAFirewall()
}

func (s *story) behindAFirewall() {
	firewall, err := kafka.NewZooKeeperProxy(s.T, s.cluster.ZooKeeper.Addrs()[0])
	s.must(err)
	firewall.Block()
	seed := []string{"--bootstrap-server", strings.Join(s.cluster.Seeds(), ",")}
	alone := s.at(append([]string{"--zookeeper", firewall.Addr()}, seed...)...)
	s.must(s.cluster.CreateTopic(s.ctx, "orders", 3, 3))
	s.createPair()
	s.must(s.cluster.CreateTopicOn(s.ctx, "single", []int32{2}))
	s.sameAnswers(s.at(seed...), alone)
	s.createSkewed()
	s.brokersAnswer(alone)

	s.must(s.cluster.Broker(2).Kill())
	s.must(s.cluster.Broker(2).WaitGone(s.ctx))
	s.awaitImpact(alone, verdict.ClientErrors)
	s.sameAnswers(s.at(seed...), alone)

	// The brokers still answer from their caches, and the controller keeps its role.
	s.must(s.cluster.ZooKeeper.Stop(s.ctx))
	s.awaitAnswer(alone, "can-stop 3 --accept-offline-broker 2", 1, "ZooKeeper is probably offline")
	s.awaitAnswer(s.at(seed...), "status", 0, "unknown whether ZooKeeper works")
}

// asker runs a command line against one source.
type asker func(line string) batonproc.Result

// at asks from an address, and logs how long that takes.
func (s *story) at(address ...string) asker {
	return func(line string) batonproc.Result {
		binary, begun := s.binary(), time.Now()
		r, err := batonproc.RunWith(s.ctx, []string{"TMPDIR=" + s.TempDir()}, binary, append(strings.Fields(line), address...)...)
		s.must(err)
		s.Logf("%s %s: exit %d after %.1f s", line, address[0], r.ExitCode, time.Since(begun).Seconds())
		return r
	}
}

func (s *story) through(b *batonproc.Baton) asker {
	return func(line string) batonproc.Result {
		words := strings.Fields(line)
		r, err := b.CLI(s.ctx, words[0], words[1:]...)
		s.must(err)
		return r
	}
}

// repeat runs a check until it finds nothing wrong.
func (s *story) repeat(wrong func() string) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, 2*awhile)
	defer cancel()
	for text := wrong(); text != ""; text = wrong() {
		select {
		case <-ctx.Done():
			s.Fatal(text)
		case <-time.After(time.Second):
			s.Logf("not yet: %.300s", text)
		}
	}
}

func (s *story) awaitAnswer(a asker, line string, code int, part string) (r batonproc.Result) {
	s.Helper()
	s.repeat(func() string {
		if r = a(line); r.ExitCode != code || !strings.Contains(r.Stdout+r.Stderr, part) {
			return fmt.Sprintf("%s: exit %d, want %d and %q:\n%s%s", line, r.ExitCode, code, part, r.Stdout, r.Stderr)
		}
		return ""
	})
	return r
}

func (s *story) awaitImpact(a asker, want verdict.Impact) (st admin.Status) {
	s.Helper()
	s.repeat(func() string {
		r := a("status -o json")
		if st = (admin.Status{}); json.Unmarshal([]byte(r.Stdout), &st) != nil || st.Verdict == nil {
			return r.Stdout + r.Stderr
		}
		if st.Verdict.Impact != want {
			return fmt.Sprintf("the impact is %s, want %s: %+v", st.Verdict.Impact, want, st.Verdict.Causes)
		}
		return ""
	})
	s.Logf("from %s: %s. %s", st.Source, st.Verdict.Headline, st.Verdict.Summary)
	return st
}

// sameAnswers compares ZooKeeper's answers with those of the brokers, except for their times and for the advised command, because
// `explain` needs ZooKeeper.
func (s *story) sameAnswers(zooKeeper, brokers asker) {
	s.Helper()
	varying := regexp.MustCompile(`\d{4}-\d\d-\d\d[T ][\d:.]+Z|possible actions: baton (explain single-0|status)`)
	for _, line := range []string{"topics", "partitions --all", "can-stop 1 -o json", "can-stop 2 -o json", "can-stop 3 -o json"} {
		s.repeat(func() string {
			z, b := zooKeeper(line), brokers(line)
			if z.ExitCode == b.ExitCode && varying.ReplaceAllString(z.Stdout, "") == varying.ReplaceAllString(b.Stdout, "") &&
				strings.Contains(z.Stderr, "read from ZooKeeper") && strings.Contains(b.Stderr, "brokers alone") {
				return ""
			}
			return fmt.Sprintf("%s differs:\n%s%s\n%s%s", line, z.Stdout, z.Stderr, b.Stdout, b.Stderr)
		})
	}
}

// brokersAnswer runs each command that needs no ZooKeeper in a healthy cluster, and lets Kafka's tool carry out a proposal.
func (s *story) brokersAnswer(a asker) {
	s.Helper()
	for _, c := range [][2]string{
		{"topics", "skewed"}, {"status", "All is well"}, {"partitions --all", "skewed-7"}, {"load", "LOG DIRECTORIES"},
		{"can-stop 3", "can be stopped"}, {"restart-order", "STEP"}, {"balance -o kafka", `"skewed"`}, {"repair -o kafka", "partitions"},
	} {
		contains(s.T, s.awaitAnswer(a, c[0], 0, c[1]).Stderr, "3 of 3 brokers alone")
	}
	if r := a("whatif --fail 1"); r.ExitCode == 0 || r.Stdout != "" || strings.Count(r.Stderr, "\n") != 1 {
		s.Errorf("whatif has not refused in one line: %+v", r)
	}
	file := filepath.Join(s.TempDir(), "moves.json")
	s.must(os.WriteFile(file, []byte(s.awaitAnswer(a, "replication-factor skewed 2 -o kafka", 0, `"skewed"`).Stdout), 0o600))
	s.tool(s.cluster.Reassign, 0, "--execute", "--reassignment-json-file", file)
	s.repeat(func() string {
		req := &kmsg.MetadataRequest{Version: 5, Topics: []kmsg.MetadataRequestTopic{{Topic: new("skewed")}}}
		found := ask[*kmsg.MetadataResponse](s, s.cluster.Seeds()[0], req).Topics[0].Partitions
		if len(found) != 8 || slices.ContainsFunc(found, func(p kmsg.MetadataResponseTopicPartition) bool { return len(p.ISR) != 2 }) {
			return fmt.Sprintf("the proposal is not carried out: %+v", found)
		}
		return ""
	})
}

// createSkewed creates the topic for the proposals of brokersAnswer.
func (s *story) createSkewed() {
	s.must(s.cluster.CreateTopicOn(s.ctx, "skewed", slices.Repeat([][]int32{{1}}, 8)...))
}

// createPair creates a topic whose writes need brokers 1 and 2.
func (s *story) createPair() {
	s.must(s.cluster.Create(s.ctx, kafka.NewTopic{Name: "pair", Replicas: [][]int32{{1, 2}},
		Configs: map[string]*string{"min.insync.replicas": new("2")}}))
}

// awaitPair waits until a producer's write to that topic has a result, which is nil or one of Kafka's errors.
func (s *story) awaitPair(want error) {
	s.Helper()
	s.repeat(func() string {
		client, err := kgo.NewClient(append(kafka.ClientOptions(s.cluster.Seeds()...), kgo.DisableIdempotentWrite(), kgo.RecordRetries(1))...)
		s.must(err)
		defer client.Close()
		ctx, cancel := context.WithTimeout(s.ctx, 20*time.Second)
		defer cancel()
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: "pair"}).FirstErr(); !errors.Is(err, want) {
			return fmt.Sprintf("a write to pair has the result %v, want %v", err, want)
		}
		return ""
	})
}
