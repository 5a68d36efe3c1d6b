package dev

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/simbroker"
)

// TestMonitorsOfAllNodes sends the requests of monitors that want a partition on each node of the cluster, of which the active Baton is one. Their
// topics are as docs/compatibility.md says.
func TestMonitorsOfAllNodes(t *testing.T) { inFakeTime(t, testMonitorsOfAllNodes) }

func testMonitorsOfAllNodes(t *testing.T, network simbroker.Network) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	w, err := Start(ctx, Options{Network: network}, NewScreen(io.Discard, false))
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	client, err := kgo.NewClient(append(w.clientOptions(adminUser), kgo.SeedBrokers(w.Seeds()...))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, b := range client.SeedBrokers() {
		if err := w.await(ctx, "a broker to name all nodes", func() bool { return len(nodes(ctx, t, b)) == 4 }); err != nil {
			t.Fatal(err)
		}
	}
	kminion(ctx, t, client)
	strimziCanary(t, network, w.Seeds())
	xinfraMonitor(ctx, t, client)
}

// nodes returns the ids of all nodes in the metadata, sorted. That of the active Baton comes last. `cub kafka-ready` counts them.
func nodes(ctx context.Context, t *testing.T, client kmsg.Requestor) (ids []int32) {
	t.Helper()
	meta, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client)
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range meta.Brokers {
		ids = append(ids, b.NodeID)
	}
	slices.Sort(ids)
	return ids
}

// create sends CreateTopics with a partition of one replica on each of the nodes, as KMinion does.
func create(ctx context.Context, t *testing.T, client *kgo.Client, topic string, nodes []int32) kmsg.CreateTopicsResponseTopic {
	t.Helper()
	r := kmsg.NewCreateTopicsRequestTopic()
	r.Topic, r.NumPartitions, r.ReplicationFactor = topic, -1, -1
	for i, id := range nodes {
		r.ReplicaAssignment = append(r.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: []int32{id}})
	}
	for key, value := range map[string]string{"cleanup.policy": "delete", "segment.ms": "43200000", "retention.ms": "86400000", "min.insync.replicas": "1"} {
		r.Configs = append(r.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics, req.TimeoutMillis = []kmsg.CreateTopicsRequestTopic{r}, 60_000
	resp, err := req.RequestWith(ctx, client)
	if err != nil || len(resp.Topics) != 1 {
		t.Fatalf("%+v, %v", resp, err)
	}
	return resp.Topics[0]
}

func kminion(ctx context.Context, t *testing.T, client *kgo.Client) {
	const topic = "kminion-end-to-end"
	all := nodes(ctx, t, client)
	rejected := create(ctx, t, client, topic, all)
	if rejected.ErrorCode != kerr.InvalidReplicaAssignment.Code || rejected.ErrorMessage == nil || !strings.Contains(*rejected.ErrorMessage, "a controller that hosts no replicas") {
		t.Errorf("partition on Baton: %+v", rejected)
	}
	if created := create(ctx, t, client, topic, all[:3]); created.ErrorCode != 0 {
		t.Fatalf("partitions on brokers: %+v", created)
	}
	// Without topicManagement.enabled=false, it moves and adds partitions.
	move := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: 0, Replicas: all[3:]}}}}
	if resp, err := move.RequestWith(ctx, client); err != nil || resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != kerr.InvalidReplicaAssignment.Code {
		t.Errorf("move to Baton: %+v, %v", resp, err)
	}
	add := kmsg.NewPtrCreatePartitionsRequest()
	add.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: 4, Assignment: []kmsg.CreatePartitionsRequestTopicAssignment{{Replicas: all[3:]}}}}
	if resp, err := add.RequestWith(ctx, client); err != nil || resp.Topics[0].ErrorCode != kerr.InvalidReplicaAssignment.Code {
		t.Errorf("new partition on Baton: %+v, %v", resp, err)
	}
}

func strimziCanary(t *testing.T, network simbroker.Network, seeds []string) {
	const topic = "__strimzi_canary"
	cfg := sarama.NewConfig()
	cfg.Version = sarama.V2_4_0_0
	cfg.Net.Proxy.Enable, cfg.Net.Proxy.Dialer = true, saramaDialer{network}
	admin, err := sarama.NewClusterAdmin(seeds, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = admin.Close() }()
	if err := admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: map[int32][]int32{0: {1}, 1: {2}, 2: {3}}}, false); err != nil {
		t.Fatal(err)
	}
	nodes, _, err := admin.DescribeCluster()
	if err != nil || len(nodes) != 4 {
		t.Fatalf("%d nodes, %v", len(nodes), err)
	}
	for _, n := range nodes { // it measures how long a connection to each node takes
		if err := n.Open(cfg); err != nil {
			t.Errorf("node %d: %v", n.ID(), err)
			continue
		}
		if ok, err := n.Connected(); !ok {
			t.Errorf("node %d: %v", n.ID(), err)
		}
		_ = n.Close()
	}
}

// xinfraMonitor creates its topic without an assignment, so Baton chooses brokers. It has two partitions for each node.
func xinfraMonitor(ctx context.Context, t *testing.T, client *kgo.Client) {
	all := nodes(ctx, t, client)
	req := kmsg.NewPtrCreateTopicsRequest()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "xinfra-monitor-topic", int32(2*len(all)), 1
	req.Topics, req.TimeoutMillis = []kmsg.CreateTopicsRequestTopic{topic}, 60_000
	if resp, err := req.RequestWith(ctx, client); err != nil || resp.Topics[0].ErrorCode != 0 {
		t.Fatalf("%+v, %v", resp, err)
	}
}
