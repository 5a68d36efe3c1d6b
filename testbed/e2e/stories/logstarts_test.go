package stories

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// Broker 1 leads, and never applies retention, so the logs of its followers begin later for good reasons. Baton names only the replica
// whose segment was deleted by hand, elects another one, and ends its warning after the advised refill.
func TestLogStarts(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs)
	const checkEvery = "log.retention.check.interval.ms"
	s := beginFilled(t, kafka.Options{Brokers: 3, Overrides: map[string]string{checkEvery: "500", "log.cleaner.enable": "true",
		"log.cleaner.backoff.ms": "500", "log.initial.task.delay.ms": "0"}})
	first, second := s.cluster.Broker(1), s.cluster.Broker(2)
	file, err := os.ReadFile(first.PropertiesPath())
	s.must(err)
	s.must(os.WriteFile(first.PropertiesPath(), fmt.Appendf(file, "\n%s=3600000\n", checkEvery), 0o600))
	s.must(first.Restart(s.ctx))
	b := s.baton(batonproc.Options{Mode: batonproc.Active, Sets: map[string]string{"leader.log.sample.interval.ms": "100"}})
	s.leads(b)

	topics := map[string]map[string]*string{
		"time": {"retention.ms": new("3600000")}, "size": {"retention.bytes": new("20000")}, "compact": {"cleanup.policy": new("compact")},
		"both": {"cleanup.policy": new("compact,delete"), "retention.ms": new("3600000")}, "purged": {},
		"ledger": {"retention.bytes": new("1000000")},
	}
	grow := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	for topic, configs := range topics {
		configs["segment.bytes"] = new("10000")
		s.must(s.cluster.Create(s.ctx, kafka.NewTopic{Name: topic, Replicas: [][]int32{{1, 2}}, Configs: configs}))
		s.writeOldAndNew(topic)
		grow.Topics = append(grow.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic,
			Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{1, 2, 3}}}})
	}
	purge := kmsg.NewPtrDeleteRecordsRequest()
	purge.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: "purged", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 15}}}}
	ask[*kmsg.DeleteRecordsResponse](s, first.Addr(), purge)
	s.eventually("retention and compaction", func(context.Context) (bool, error) {
		logs, err := logsOn(first)
		return s.logStart(2, "time") > s.logStart(1, "time") && s.logStart(2, "size") > s.logStart(1, "size") &&
			s.logStart(2, "purged") == 15 && logs["compact-0"].bytes < logs["ledger-0"].bytes/2, err
	})
	ask[*kmsg.AlterPartitionAssignmentsResponse](s, b.Addr(), grow)
	for topic := range topics {
		s.until("the new copy", func(_ []int, st kafka.PartitionState) bool { return len(st.ISR) == 3 }, topic)
	}

	s.restartWithout(second, "ledger-0/00000000000000000000.*")
	s.awaitJSON(b, "/api/v1/problems", "the warning", func(body []byte) (bool, error) {
		return strings.Contains(string(body), "Broker 2 lacks the oldest records of ledger-0"), nil
	})
	s.must(first.Kill())
	s.until("the complete replica to lead", ledBy(3), "ledger")
	s.restartWithout(second, "ledger-0")
	s.until("the refill", func(_ []int, st kafka.PartitionState) bool { return len(st.ISR) == 2 }, "ledger")
	s.eventually("the end of the warning", func(context.Context) (bool, error) { return b.LogContains("replica 2 no longer lacks") })
	if n, err := b.LogCount("lacks its oldest records, from"); n != 1 || s.logStart(2, "ledger") != 0 {
		t.Errorf("%d warnings (%v), and the refilled log begins at %d", n, err, s.logStart(2, "ledger"))
	}
}

// writeOldAndNew writes ten records that are two hours old, and ten new ones. All have the same key.
func (s *story) writeOldAndNew(topic string) {
	s.Helper()
	client, err := kgo.NewClient(append(kafka.ClientOptions(s.cluster.Seeds()...), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	s.must(err)
	defer client.Close()
	for _, age := range []time.Duration{2 * time.Hour, 0} {
		for range 10 {
			r := &kgo.Record{Topic: topic, Key: []byte("key"), Value: make([]byte, 4000), Timestamp: time.Now().Add(-age)}
			s.must(client.ProduceSync(s.ctx, r).FirstErr())
		}
	}
}

// logStart returns where a broker's log of partition 0 begins.
func (s *story) logStart(broker int, topic string) int64 {
	s.Helper()
	req := &kmsg.ListOffsetsRequest{Version: 5, ReplicaID: -2, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: topic,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -2}}}}}
	return ask[*kmsg.ListOffsetsResponse](s, s.cluster.Broker(broker).Addr(), req).Topics[0].Partitions[0].Offset
}

// restartWithout deletes files of a broker while it is stopped.
func (s *story) restartWithout(b *kafka.Broker, pattern string) {
	s.Helper()
	s.must(b.Terminate(s.ctx))
	files, err := filepath.Glob(filepath.Join(b.DataDirs()[0], pattern))
	s.must(err)
	for _, file := range files {
		s.must(os.RemoveAll(file))
	}
	s.must(b.Start())
	s.must(b.WaitRegistered(s.ctx))
}
