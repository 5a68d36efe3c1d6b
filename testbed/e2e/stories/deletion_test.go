package stories

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Topics are deleted by Kafka's own tool while others are written to: at once, after an absent broker's return, and
// across a hand-back and a takeover in the middle. The brokers delete the logs from their disks.
func TestTopicDeletion(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	// By default, brokers keep what they have deleted for a minute, and delete nothing in the half minute after their start.
	s := begin(t, kafka.Options{Overrides: map[string]string{"log.segment.delete.delay.ms": "200", "log.initial.task.delay.ms": "1000"}}, "busy")
	s.embedded()
	b := s.baton(batonproc.Options{Mode: batonproc.Active})
	s.leads(b)

	s.fill("doomed", 3)
	s.tool(s.cluster.Topics, 0, "--delete", "--topic", "doomed")
	s.deleted(time.Minute, "doomed")
	s.tool(s.cluster.Topics, 0, "--create", "--topic", "doomed", "--partitions", "2", "--replication-factor", "3")
	s.tool(s.cluster.Topics, 0, "--alter", "--topic", "doomed", "--partitions", "5")
	contains(t, s.tool(s.cluster.Topics, 0, "--describe", "--topic", "doomed"), "PartitionCount: 5")
	s.must(s.cluster.WaitISRFull(s.ctx, "doomed"))
	contains(t, s.tool(s.cluster.Topics, 1, "--alter", "--topic", "doomed", "--partitions", "5"), "Topic already has 5 partitions.")

	// The response comes before the znodes and logs are deleted. The topic can be created again at once.
	s.fill("again", 3)
	s.delete(b.Addr(), "again")
	s.must(s.cluster.CreateTopic(s.ctx, "again", 1, 3))
	s.must(s.cluster.WaitISRFull(s.ctx, "again"))

	s.fill("absent", 3)
	s.must(s.cluster.CreateTopicOn(s.ctx, "other", []int32{1, 2}, []int32{2, 1}))
	s.must(s.cluster.WaitISRFull(s.ctx, "other"))
	s.must(s.cluster.Broker(3).Kill())
	s.must(s.cluster.Broker(3).WaitGone(s.ctx))
	s.tool(s.cluster.Topics, 0, "--delete", "--topic", "absent")
	s.metric(b, "kafka_controller_kafkacontroller_topicsineligibletodeletecount 1")
	s.metric(b, "kafka_controller_kafkacontroller_replicastodeletecount 3")
	contains(t, s.cli(b, 0, "status"), "absent: being deleted, 3 replicas left, waits: brokers [3] are offline")
	contains(t, s.tool(s.cluster.Topics, 1, "--create", "--topic", "absent"), "Topic 'absent' is marked for deletion.")
	s.delete(b.Addr(), "other")
	s.deleted(20*time.Second, "other")
	s.exists("/brokers/topics/absent")

	// Kafka's own controller resumes it.
	s.cli(b, 0, "handback", "--yes", "--reason", "in the middle of a deletion")
	s.embedded()
	s.exists("/brokers/topics/absent")
	s.must(s.cluster.Broker(3).Restart(s.ctx))
	s.deleted(time.Minute, "absent")

	// And Baton resumes one that Kafka's controller has started.
	s.fill("second", 3)
	s.must(s.cluster.WaitISRFull(s.ctx, "busy"))
	s.must(s.cluster.Broker(2).Kill())
	s.must(s.cluster.Broker(2).WaitGone(s.ctx))
	s.delete(s.servingBroker().Addr(), "second")
	s.exists("/brokers/topics/second")
	s.cli(b, 0, "takeover", "--yes")
	s.leads(b)
	s.metric(b, "kafka_controller_kafkacontroller_topicstodeletecount 1")
	s.exists("/brokers/topics/second")
	s.must(s.cluster.Broker(2).Restart(s.ctx))
	s.deleted(time.Minute, "second")
	s.metric(b, "kafka_controller_kafkacontroller_topicstodeletecount 0")
	s.must(s.cluster.WaitISRFull(s.ctx, "busy", "doomed"))
	s.finish()
}

// fill creates a topic with a replica on every broker and something in it.
func (s *story) fill(topic string, partitions int) {
	s.Helper()
	s.must(s.cluster.CreateTopic(s.ctx, topic, partitions, 3))
	p, err := load.Start(load.Options{Seeds: s.cluster.Seeds(), Targets: load.Partitions(topic, partitions)})
	s.must(err)
	s.must(p.WaitMore(s.ctx, 20))
	_, err = p.Stop(s.ctx)
	s.must(err)
	s.must(s.cluster.WaitISRFull(s.ctx, topic))
}

// deleted waits until a topic has no znodes, metadata or logs any more.
func (s *story) deleted(within time.Duration, topic string) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, within)
	defer cancel()
	s.forgotten(ctx, topic)
	s.must(kafka.Eventually(ctx, "the logs of "+topic+" to be gone", func(context.Context) (bool, error) {
		for _, broker := range s.cluster.Brokers {
			for _, dir := range broker.DataDirs() {
				if left, err := filepath.Glob(filepath.Join(dir, topic+"-*")); err != nil || len(left) > 0 {
					return false, fmt.Errorf("%v (%w)", left, err)
				}
			}
		}
		return true, nil
	}))
	s.unknown(topic)
}

// forgotten waits until ZooKeeper has nothing of a topic.
func (s *story) forgotten(ctx context.Context, topic string) {
	s.Helper()
	s.must(s.cluster.Until(ctx, topic+" to be gone", func(r *kafka.Reads) (string, error) {
		for _, dir := range []string{"/brokers/topics", "/config/topics", "/admin/delete_topics"} {
			names, err := r.Children(dir)
			if err != nil || slices.Contains(names, topic) {
				return dir + "/" + topic + " is there", err
			}
		}
		return "", nil
	}))
}

// unknown checks that no live broker knows a topic.
func (s *story) unknown(topic string) {
	s.Helper()
	for _, broker := range s.cluster.Brokers {
		live, _, err := s.cluster.Conn.Exists(fmt.Sprintf("/brokers/ids/%d", broker.ID()))
		if s.must(err); !live {
			continue
		}
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
		resp := ask[*kmsg.MetadataResponse](s, broker.Addr(), req)
		if code := resp.Topics[0].ErrorCode; code != kerr.UnknownTopicOrPartition.Code {
			s.Errorf("broker %d says %d of topic %s", broker.ID(), code, topic)
		}
	}
}

// delete asks a controller to delete a topic.
func (s *story) delete(addr, topic string) {
	s.Helper()
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version, req.TimeoutMillis = 4, 20_000 // the newest that 2.4 knows
	req.TopicNames = []string{topic}
	resp := ask[*kmsg.DeleteTopicsResponse](s, addr, req)
	if code := resp.Topics[0].ErrorCode; code != 0 {
		s.Fatalf("deleting %s at %s: %v", topic, addr, kerr.ErrorForCode(code))
	}
}
