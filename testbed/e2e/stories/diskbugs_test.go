package stories

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/units"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

const moveRateKey = "replica.alter.log.dirs.io.max.bytes.per.second"

// cleansOften has the settings of brokers that notice within a second what they can delete or compact, and that a directory has failed.
func cleansOften() map[string]string {
	return map[string]string{"log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "500", "log.cleaner.backoff.ms": "500",
		"log.segment.bytes": "1100000", "replica.high.watermark.checkpoint.interval.ms": "500", "min.insync.replicas": "1"}
}

// What brokers do with a move between their log directories, without any Baton. The rules of a job and simbroker rest on this.
func TestBrokersMoveLogs(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs, tier.Soak) // it has no Baton
	s := beginFilled(t, kafka.Options{Brokers: 2, LogDirs: 2, Overrides: cleansOften()})
	b, mended := s.cluster.Broker(1), kafka.AtLeast(s.cluster.Version(), 3, 9)
	first, second := b.DataDirs()[0], b.DataDirs()[1]
	start := func(topic, from, to string, replicas ...int32) {
		_ = s.alterDir(b, topic, from) // the broker reports that it has no such replica, and remembers the directory
		s.must(s.cluster.CreateTopicOn(s.ctx, topic, replicas))
		s.writeOneKey(topic, 0, 8*units.MB)
		s.replicasAreEqual(topic)
		s.must(s.alterDir(b, topic, to))
	}
	s.setConfig(kmsg.ConfigResourceTypeBroker, "1", moveRateKey, "1000")
	for _, kind := range []string{"deleted", "compacted"} {
		start("plain-"+kind, first, second, 1)
		start("elected-"+kind, first, second, 2, 1)
		start("cancelled-"+kind, first, second, 1)
		s.must(s.alterDir(b, "cancelled-"+kind, first))
	}
	s.must(s.cluster.Broker(2).Terminate(s.ctx))
	s.futureLogs(b, 4)
	s.setConfig(kmsg.ConfigResourceTypeBroker, "1", moveRateKey, "1000000000")
	s.futureLogs(b, map[bool]int{true: 0, false: 2}[mended]) // the new leader epoch has stopped two moves
	for _, name := range []string{"cancelled", "elected", "plain"} {
		s.startCleaning(name+"-deleted", name+"-compacted")
	}
	s.cleaned(b, "plain-deleted-0", "plain-compacted-0")
	stopped := []string{"cancelled-deleted-0", "cancelled-compacted-0"}
	if elected := []string{"elected-deleted-0", "elected-compacted-0"}; mended {
		s.cleaned(b, elected...)
	} else {
		stopped = append(stopped, elected...)
	}

	s.setConfig(kmsg.ConfigResourceTypeBroker, "1", moveRateKey, "1000")
	start("restarted", first, second, 1)
	s.notCleaned(b, stopped...)
	if !mended {
		return
	}
	s.must(b.Terminate(s.ctx))
	s.must(b.Restart(s.ctx))
	s.cleaned(b, stopped...)
	s.futureLogs(b, 1)
	s.setConfig(kmsg.ConfigResourceTypeBroker, "1", moveRateKey, "1000000000")
	s.futureLogs(b, 0)
	s.setConfig(kmsg.ConfigResourceTypeTopic, "restarted", "retention.bytes", "1")
	s.cleaned(b, "restarted-0")

	s.setConfig(kmsg.ConfigResourceTypeBroker, "1", moveRateKey, "1000")
	start("to-failed", first, second, 1)
	start("from-failed", second, first, 1)
	s.must(os.Rename(second, second+".failed"))
	s.until("the directory to fail", func(_ []int, state kafka.PartitionState) bool { return state.Leader < 0 }, "from-failed")
	s.setConfig(kmsg.ConfigResourceTypeTopic, "to-failed", "retention.bytes", "1")
	if s.alterDir(b, "from-failed", first) == nil || s.alterDir(b, "from-failed", second) == nil {
		t.Error("the broker can end the move of a log in a failed directory")
	}
	s.must(s.cluster.CreateTopicOn(s.ctx, "later", []int32{1}))
	s.writeOneKey("later", 0, 8*units.MB)
	s.setConfig(kmsg.ConfigResourceTypeTopic, "later", "retention.bytes", "1")
	s.cleaned(b, "later-0")
	s.futureLogs(b, 1)
	s.notCleaned(b, "to-failed-0")
}

// alterDir sends AlterReplicaLogDirs for the first partition of a topic.
func (s *story) alterDir(b *kafka.Broker, topic, dir string) error {
	s.Helper()
	req := &kmsg.AlterReplicaLogDirsRequest{Version: 1, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: topic, Partitions: []int32{0}}}}}}
	return kerr.ErrorForCode(ask[*kmsg.AlterReplicaLogDirsResponse](s, b.Addr(), req).Topics[0].Partitions[0].ErrorCode)
}

// setConfig changes a setting through broker 1.
func (s *story) setConfig(kind kmsg.ConfigResourceType, name, key, value string) {
	s.Helper()
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kind,
		ResourceName: name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}}}}
	s.must(kerr.ErrorForCode(ask[*kmsg.IncrementalAlterConfigsResponse](s, s.cluster.Broker(1).Addr(), req).Resources[0].ErrorCode))
}

// writeOneKey adds records to a partition of which compaction leaves one.
func (s *story) writeOneKey(topic string, partition int32, bytes int64) {
	s.Helper()
	const valueSize = 250_000
	client, err := kgo.NewClient(append(kafka.ClientOptions(s.cluster.Seeds()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableIdempotentWrite())...)
	s.must(err)
	defer client.Close()
	records, value := make([]*kgo.Record, bytes/valueSize), make([]byte, valueSize)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Partition: partition, Key: []byte("key"), Value: value}
	}
	s.must(client.ProduceSync(s.ctx, records...).FirstErr())
}

// startCleaning lets retention delete nearly all records of one topic, and compaction those of another one.
func (s *story) startCleaning(deleted, compacted string) {
	s.Helper()
	s.setConfig(kmsg.ConfigResourceTypeTopic, deleted, "retention.bytes", "1")
	s.setConfig(kmsg.ConfigResourceTypeTopic, compacted, "cleanup.policy", "compact")
}

// cleaned waits until little more than the last segment is left of some logs.
func (s *story) cleaned(b *kafka.Broker, names ...string) {
	s.Helper()
	s.eventually(fmt.Sprint("the cleaning of ", names), func(context.Context) (bool, error) {
		logs, err := logsOn(b)
		left := func(name string) bool { return logs[name].dir == "" || logs[name].bytes > 3*units.MB }
		return !slices.ContainsFunc(names, left), fmt.Errorf("the broker has %v (%v)", logs, err)
	})
}

func (s *story) notCleaned(b *kafka.Broker, names ...string) {
	s.Helper()
	logs, err := logsOn(b)
	s.must(err)
	for _, name := range names {
		if logs[name].bytes < 8*units.MB {
			s.Errorf("the broker has cleaned %s", name)
		}
	}
}

// futureLogs waits until a broker has a number of future logs.
func (s *story) futureLogs(b *kafka.Broker, want int) {
	s.Helper()
	s.eventually(fmt.Sprint(want, " future logs"), func(context.Context) (bool, error) {
		logs, err := logsOn(b)
		n := 0
		for name := range logs {
			if strings.HasSuffix(name, "-future") {
				n++
			}
		}
		return err == nil && n == want, fmt.Errorf("the broker has %v (%v)", logs, err)
	})
}
