package stories

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// A leader's log directory fails while the record of one transaction and the commit marker of another one wait for the follower. Both
// controllers end these waits. A coordinator of 2.4 then repeats the marker only after its restart (KAFKA-9749).
func TestLogDirFailureInTransactions(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	if kafka.AtLeast(kafka.SelectedVersion(), 2, 6) {
		tier.Unable(t, "from Kafka 2.6 on, no controller can end these waits")
	}
	s := begin(t, kafka.Options{LogDirs: 3, BrokerSession: 18 * time.Second, Overrides: map[string]string{
		"replica.high.watermark.checkpoint.interval.ms": "500", "replica.lag.time.max.ms": "120000", "min.insync.replicas": "1",
		"transaction.state.log.num.partitions": "1",
	}})
	s.must(s.cluster.CreateTopicOn(s.ctx, "__transaction_state", []int32{3}))
	for _, topic := range []string{"kafka", "baton"} {
		s.must(s.cluster.CreateTopicOn(s.ctx, topic, []int32{1, 2}))
	}
	s.failDirInTransactions("kafka")
	s.leads(s.baton(batonproc.Options{Mode: batonproc.Active}))
	s.failDirInTransactions("baton")
	s.finish()
}

func (s *story) failDirInTransactions(topic string) {
	leader, follower, coordinator := s.cluster.Broker(1), s.cluster.Broker(2), s.cluster.Broker(3)
	write := func(c *kgo.Client) error {
		return c.ProduceSync(s.ctx, &kgo.Record{Topic: topic, Value: []byte("paid")}).FirstErr()
	}
	open := func(name string) *kgo.Client {
		// Only the controller can end the wait of a record before the story times out.
		c, err := kgo.NewClient(kgo.SeedBrokers(leader.Addr()), kgo.TransactionalID(topic+name), kgo.TransactionTimeout(10*time.Minute),
			kgo.ProduceRequestTimeout(10*time.Minute), kgo.MetadataMinAge(100*time.Millisecond))
		s.must(err)
		s.Cleanup(c.Close)
		s.must(c.BeginTransaction())
		s.must(write(c))
		return c
	}
	writer, committer := open("-writer"), open("-committer")
	dirs := leader.DataDirs()
	dir := dirs[slices.IndexFunc(dirs, func(dir string) bool { return segmentSize(dir, topic) > 0 })]
	results := make(chan error, 2)
	s.must(follower.Pause())
	for _, do := range []func() error{
		func() error { return committer.EndTransaction(s.ctx, kgo.TryCommit) },
		func() error { return write(writer) },
	} {
		before := segmentSize(dir, topic)
		go func() { results <- do() }()
		s.eventually("the leader to append", func(context.Context) (bool, error) { return segmentSize(dir, topic) > before, nil })
	}
	s.must(os.Rename(dir, dir+".gone"))
	s.eventually("the failure", func(context.Context) (bool, error) { return leader.LogContains("Stopping serving logs in dir " + dir) })
	s.must(follower.Resume())
	failed := time.Now()
	s.must(errors.Join(<-results, <-results))
	s.must(writer.EndTransaction(s.ctx, kgo.TryCommit))
	s.Logf("%s: the waiting record was committed %v after the failure", topic, time.Since(failed))

	if !kafka.AtLeast(s.cluster.Version(), 2, 5) {
		s.eventually("the coordinator to drop the marker", func(context.Context) (bool, error) {
			return coordinator.LogContains("KafkaStorageException while sending txn marker for " + topic + "-committer")
		})
		s.must(coordinator.Terminate(s.ctx))
		s.must(coordinator.Restart(s.ctx))
	}
	committed := kgo.FetchIsolationLevel(kgo.ReadCommitted())
	reader, err := kgo.NewClient(kgo.SeedBrokers(follower.Addr()), kgo.ConsumeTopics(topic), committed)
	s.must(err)
	defer reader.Close()
	for read := 0; read < 3; read += reader.PollFetches(s.ctx).NumRecords() {
		s.must(s.ctx.Err())
	}
}

// segmentSize returns the size of the first segment of a topic's first partition, 0 if it is not in a log directory.
func segmentSize(dir, topic string) int64 {
	info, err := os.Stat(filepath.Join(dir, topic+"-0", "00000000000000000000.log"))
	if err != nil {
		return 0
	}
	return info.Size()
}
