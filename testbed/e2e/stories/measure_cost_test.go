package stories

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/replicalogs"
	"baton/partition"
	"baton/partition/election"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// traffic counts the requests and the received bytes of a measurement.
type traffic struct {
	net.Conn
	requests, received int
}

func (c *traffic) Write(b []byte) (int, error) { c.requests++; return c.Conn.Write(b) }

func (c *traffic) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.received += n
	return n, err
}

func (c *traffic) dial(ctx context.Context, addr string) (_ net.Conn, err error) {
	c.Conn, err = kafka.Dial(ctx, addr)
	return c, err
}

// produceToEach writes one uncompressed record of a size to each partition.
func (s *story) produceToEach(topic string, partitions int32, size int) {
	s.Helper()
	c, err := kgo.NewClient(append(kafka.ClientOptions(s.cluster.Seeds()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(4<<20))...)
	s.must(err)
	defer c.Close()
	for p := range partitions {
		s.must(c.ProduceSync(s.ctx, &kgo.Record{Topic: topic, Partition: p, Value: make([]byte, size)}).FirstErr())
	}
}

// measureOneRecord measures logs of a broker that have one record, of leader epoch 0.
func (s *story) measureOneRecord(broker int, topic string, partitions int32) (cost traffic, all bool) {
	w := replicalogs.Wanted{Addr: s.cluster.Broker(broker).Addr()}
	for p := range partitions {
		w.Logs = append(w.Logs, replicalogs.Partition{ID: partition.ID{Topic: topic, Number: p}, Epoch: maxEpoch})
	}
	got := replicalogs.Measurer{Dial: cost.dial}.Measure(s.ctx, []replicalogs.Wanted{w})[0]
	other := slices.IndexFunc(got, func(m replicalogs.Measured) bool { return m.Log == nil || *m.Log != election.Log{End: 1} })
	if other >= 0 {
		s.Logf("%s-%d: %+v %s", topic, other, got[other].Log, got[other].Silent)
	}
	return cost, other < 0
}

// measuresLargeBatches: from 2.7 on, a broker sends no records. An older one sends each last batch once, and many in one response.
func (s *story) measuresLargeBatches() {
	const partitions, size = 20, 1_500_000
	s.must(s.cluster.CreateTopic(s.ctx, "large", partitions, 1, "max.message.bytes", "2000000"))
	s.produceToEach("large", partitions, size)
	mostBytes := partitions * (size + 1000)
	for _, k := range ask[*kmsg.ApiVersionsResponse](s, s.cluster.Broker(1).Addr(), kmsg.NewPtrApiVersionsRequest()).ApiKeys {
		if k.ApiKey == kmsg.Fetch.Int16() && k.MaxVersion >= 12 {
			mostBytes = partitions * 1000
		}
	}
	s.eventually("the large logs to be measured", func(context.Context) (bool, error) {
		cost, all := s.measureOneRecord(1, "large", partitions)
		s.Logf("Kafka %s: %d requests and %d bytes", s.cluster.Version(), cost.requests, cost.received)
		if cost.requests > 10 || cost.received > mostBytes {
			s.Errorf("want at most 10 requests and %d bytes", mostBytes)
		}
		return all, nil
	})
}

// forgetfulStore is a remote store that accepts every segment and returns none.
const forgetfulStore = `import java.io.InputStream;
import java.util.*;
import org.apache.kafka.server.log.remote.storage.*;

public class ForgetfulStore implements RemoteStorageManager {
  private static InputStream fail() throws RemoteStorageException { throw new RemoteStorageException("nothing is stored"); }
  public Optional<RemoteLogSegmentMetadata.CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata s, LogSegmentData d) {
    return Optional.empty();
  }
  public InputStream fetchLogSegment(RemoteLogSegmentMetadata s, int from) throws RemoteStorageException { return fail(); }
  public InputStream fetchLogSegment(RemoteLogSegmentMetadata s, int from, int to) throws RemoteStorageException { return fail(); }
  public InputStream fetchIndex(RemoteLogSegmentMetadata s, IndexType t) throws RemoteStorageException { return fail(); }
  public void deleteLogSegmentData(RemoteLogSegmentMetadata s) {}
  public void configure(Map<String, ?> settings) {}
  public void close() {}
}
`

// tieredStorage returns the settings of two brokers of the newest release that soon move their segments to a forgetfulStore.
func tieredStorage(t *testing.T) map[string]string {
	t.Helper()
	classpath, err := kafka.Fetch(t.Context(), newest)
	must(t, err)
	store, err := kafka.Compile(t.Context(), newest, classpath, map[string][]byte{"ForgetfulStore.java": []byte(forgetfulStore)})
	must(t, err)
	return map[string]string{
		"remote.log.storage.system.enable":                         "true",
		"remote.log.storage.manager.class.name":                    "ForgetfulStore",
		"remote.log.storage.manager.class.path":                    store,
		"remote.log.metadata.manager.listener.name":                kafka.Internal,
		"rlmm.config.remote.log.metadata.topic.replication.factor": "2",
		"rlmm.config.remote.log.metadata.topic.num.partitions":     "1",
		"remote.log.manager.task.interval.ms":                      "500",
		"log.retention.check.interval.ms":                          "500",
		"log.initial.task.delay.ms":                                "500",
	}
}

// TestRemoteLogsAreCompared: an idle partition with tiered storage has no local record. Its logs are measured exactly after a restart, too.
func TestRemoteLogsAreCompared(t *testing.T) {
	tier.Need(t, tier.Release) // it needs a cluster of its own
	kafka.RequireJava(t)
	s := begin(t, kafka.Options{Version: newest, Brokers: 2, Overrides: tieredStorage(t)})
	s.must(s.cluster.CreateTopic(s.ctx, "idle", 1, 2, "remote.storage.enable", "true", "local.retention.ms", "1000"))
	s.produceToEach("idle", 1, 100)
	s.eventually("the local segments to be deleted", func(context.Context) (bool, error) {
		return !slices.ContainsFunc(s.cluster.Brokers, func(b *kafka.Broker) bool {
			_, err := os.Stat(filepath.Join(b.DataDirs()[0], "idle-0", "00000000000000000000.log"))
			return err == nil
		}), nil
	})
	s.leads(s.baton(batonproc.Options{}))
	for _, b := range s.cluster.Brokers {
		s.must(b.Terminate(s.ctx))
		s.must(b.WaitGone(s.ctx))
	}
	s.back(1, 2)
	s.eventually("a leader, and both logs to be measured", func(context.Context) (bool, error) {
		st, err := s.cluster.State("idle", "0")
		_, first := s.measureOneRecord(1, "idle", 1)
		_, second := s.measureOneRecord(2, "idle", 1)
		return err == nil && st.Leader > 0 && first && second, nil
	})
}
