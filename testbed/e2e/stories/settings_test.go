package stories

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/config"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

const tieredStorageKey = "remote.log.storage.system.enable"

// unusual has another value than Kafka's default for each cluster-wide setting. Old brokers ignore those that they do not know.
var unusual = map[string]string{
	"unclean.leader.election.enable": "true", "min.insync.replicas": "2", "delete.topic.enable": "false", "auto.create.topics.enable": "false",
	"auto.leader.rebalance.enable": "false", "leader.imbalance.check.interval.seconds": "7", "leader.imbalance.per.broker.percentage": "3",
	"num.partitions": "3", "default.replication.factor": "2", "delegation.token.expiry.check.interval.ms": "9000", tieredStorageKey: "true",
	"controller.quota.window.num": "3", "controller.quota.window.size.seconds": "2",
	"log.retention.ms": "900000", "log.retention.minutes": "50", "log.retention.hours": "9", "log.retention.bytes": "900000",
	"log.local.retention.ms": "600000", "log.local.retention.bytes": "600000", "log.cleanup.policy": "compact",
	"log.cleaner.min.compaction.lag.ms": "600000", "log.cleaner.max.compaction.lag.ms": "900000",
	"offsets.topic.num.partitions": "3", "offsets.topic.replication.factor": "2", "offsets.topic.segment.bytes": "2000000",
	"transaction.state.log.num.partitions": "2", "transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1",
	"transaction.state.log.segment.bytes": "3000000",
}

// Two clusters differ from Kafka's defaults in every cluster-wide setting. A Baton with the file of `config init` takes one of them over,
// and a client gets the same results in both.
func TestUnusualSettings(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	kafka.RequireJava(t)
	t.Parallel()
	for _, s := range config.Settings() {
		if value, ok := unusual[s.Key]; s.ClusterWide && (!ok || value == s.Default) {
			t.Fatalf("%s needs an unusual value", s.Key)
		}
	}
	settings := maps.Clone(unusual)
	if kafka.SelectedVersion() == newest {
		maps.Copy(settings, tieredStorage(t))
	} else if kafka.AtLeast(kafka.SelectedVersion(), 3, 0) { // these need a store, which is built for the newest release only
		delete(settings, tieredStorageKey)
	}
	var kafkas, batons []string
	t.Run("under", func(t *testing.T) {
		t.Run("kafka", func(t *testing.T) {
			s := begin(t, kafka.Options{Brokers: 2, Overrides: settings})
			kafkas = s.clientResults(s.servingBroker().Addr())
		})
		t.Run("baton", func(t *testing.T) {
			s := begin(t, kafka.Options{Brokers: 2, Overrides: settings})
			batons = s.clientResults(s.takesOverWithItsOwnFile().Addr())
		})
	})
	if t.Log("\n" + strings.Join(batons, "\n")); !slices.Equal(kafkas, batons) {
		t.Errorf("under Kafka's controller:\n%s", strings.Join(kafkas, "\n"))
	}
}

// takesOverWithItsOwnFile starts a Baton with the file of `config init`, which must have no cluster-wide setting.
func (s *story) takesOverWithItsOwnFile() *batonproc.Baton {
	s.Helper()
	text := s.withoutBaton(0, "config", "init", "--zookeeper", s.cluster.ConnectString()).Stdout
	for line := range strings.Lines(text) {
		if key, _, _ := strings.Cut(line, "="); config.IsClusterWide(key) {
			s.Errorf("config init has copied %s", line)
		}
	}
	b := s.baton(batonproc.Options{Mode: batonproc.Standby, Config: s.filledIn(text), Sets: map[string]string{"backup.dir": ""}})
	s.stands(b)
	s.cli(b, 0, "takeover", "--yes")
	s.leads(b)
	s.must(s.knownAsController(b))
	return b
}

// clientResults does what depends on the cluster-wide settings, at the controller's address.
func (s *story) clientResults(controller string) (results []string) {
	note := func(what string, result any) { results = append(results, fmt.Sprint(what, ": ", result)) }
	create := func(topic kmsg.CreateTopicsRequestTopic, validateOnly bool) *kmsg.CreateTopicsResponse {
		return ask[*kmsg.CreateTopicsResponse](s, controller, &kmsg.CreateTopicsRequest{Version: 5, TimeoutMillis: 30_000,
			ValidateOnly: validateOnly, Topics: []kmsg.CreateTopicsRequestTopic{topic}})
	}
	create(kmsg.CreateTopicsRequestTopic{Topic: "defaults", NumPartitions: -1, ReplicationFactor: -1}, false)
	note("a topic with the defaults", s.shapeOf("defaults"))
	note("its deletion", s.deletionAt(controller, "defaults"))
	m, err := metadata(s.ctx, controller, "unknown")
	s.must(err)
	note("metadata of an unknown topic", kerr.ErrorForCode(m.Topics[0].ErrorCode))
	for kind, topic := range []string{"__consumer_offsets", "__transaction_state"} {
		s.findCoordinator(controller, int8(kind))
		note(topic, s.shapeOf(topic))
	}
	const remote = "remote.storage.enable=true cleanup.policy=delete "
	cases := []string{"max.compaction.lag.ms=500000", "max.compaction.lag.ms=700000", "min.compaction.lag.ms=1000000",
		remote + "local.retention.ms=1000000", remote + "local.retention.bytes=1000000"}
	// Kafka 3.0 to 3.5 accept these without tiered storage. Baton does not, because the brokers would not start after their upgrade.
	if v := s.cluster.Version(); !kafka.AtLeast(v, 3, 0) || kafka.AtLeast(v, 3, 6) {
		cases = append(cases, "remote.storage.enable=true", remote, remote+"retention.ms=500000", remote+"retention.bytes=500000")
	}
	for _, configs := range cases {
		topic := kmsg.CreateTopicsRequestTopic{Topic: "validated", NumPartitions: 1, ReplicationFactor: 1}
		for c := range strings.FieldsSeq(configs) {
			key, value, _ := strings.Cut(c, "=")
			topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
		}
		note("a topic with "+configs, create(topic, true).Topics[0].ErrorCode)
	}
	s.must(s.cluster.CreateTopicOn(s.ctx, "unclean", []int32{1, 2}))
	if kafka.AtLeast(s.cluster.Version(), 2, 7) {
		s.tool(s.cluster.Configs, 0, "--alter", "--entity-type", "users", "--entity-default", "--add-config", "controller_mutation_rate=1")
		var throttled, tries int32
		s.eventually("a throttled request", func(context.Context) (bool, error) {
			tries++
			throttled = create(kmsg.CreateTopicsRequestTopic{Topic: fmt.Sprint("wide", tries), NumPartitions: 9, ReplicationFactor: 1}, false).
				ThrottleMillis
			return throttled > 0, nil
		})
		note("it waits for 3 s at most, and not for 7 s as with the default window", throttled <= 3000)
	}
	s.outdatedReplicaLeads("unclean")
	return results
}

// shapeOf describes a topic by its numbers of partitions and replicas, and its own settings.
func (s *story) shapeOf(topic string) string {
	s.Helper()
	data, _, err := s.cluster.Conn.Get("/config/topics/" + topic)
	s.must(err)
	var znode struct{ Config map[string]string }
	s.must(json.Unmarshal(data, &znode))
	partitions := s.assignment(topic).Partitions
	return fmt.Sprintf("%d partitions, %d replicas, %v", len(partitions), len(partitions["0"]), znode.Config)
}

func (s *story) deletionAt(addr, topic string) error {
	s.Helper()
	req := &kmsg.DeleteTopicsRequest{Version: 3, TopicNames: []string{topic}, TimeoutMillis: 30_000}
	return kerr.ErrorForCode(ask[*kmsg.DeleteTopicsResponse](s, addr, req).Topics[0].ErrorCode)
}

// outdatedReplicaLeads stops broker 2 and then broker 1, and expects that broker 2 leads when it returns alone.
func (s *story) outdatedReplicaLeads(topic string) {
	s.must(s.cluster.WaitISRFull(s.ctx, topic))
	s.must(s.cluster.Broker(2).Terminate(s.ctx))
	s.must(s.cluster.Broker(2).WaitGone(s.ctx))
	s.until("broker 2 to leave the ISR", func(_ []int, st kafka.PartitionState) bool { return len(st.ISR) == 1 }, topic)
	s.must(s.cluster.Broker(1).Kill())
	s.must(s.cluster.Broker(2).Restart(s.ctx))
	s.until("an unclean election", func(_ []int, st kafka.PartitionState) bool { return st.Leader == 2 }, topic)
}

// Brokers do not show the value of allow.everyone.if.no.acl.found, and Baton's own file keeps the old one.
func TestBrokersRestartWithStricterSettings(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	s := begin(t, kafka.Options{Brokers: 1, Overrides: map[string]string{
		"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", config.AllowEveryoneKey: "true"}})
	broker := s.cluster.Broker(1)
	for _, topic := range []string{"old", "kept"} {
		s.must(s.cluster.CreateTopic(s.ctx, topic, 1, 1))
	}
	ask[*kmsg.CreateACLsResponse](s, broker.Addr(), &kmsg.CreateACLsRequest{Version: 1, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: "kafka-cluster", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: config.Anonymous, Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeAllow}}})
	b := s.baton(batonproc.Options{Config: s.ownConfig()})
	s.leads(b)
	s.must(s.knownAsController(b))
	s.must(s.deletionAt(b.Addr(), "old"))

	answers := func(want error) {
		s.eventually(fmt.Sprint("the answer ", want), func(ctx context.Context) (bool, error) {
			resp, err := kafka.Ask(ctx, b.Addr(), &kmsg.DeleteTopicsRequest{Version: 3, TopicNames: []string{"kept"}})
			return err == nil && kerr.ErrorForCode(resp.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode) == want, err
		})
		s.exists("/brokers/topics/kept")
	}
	s.must(broker.RestartWith(s.ctx, map[string]string{config.AllowEveryoneKey: "false"}))
	answers(kerr.TopicAuthorizationFailed)
	s.must(broker.RestartWith(s.ctx, map[string]string{"delete.topic.enable": "false"}))
	answers(kerr.TopicDeletionDisabled)
}
