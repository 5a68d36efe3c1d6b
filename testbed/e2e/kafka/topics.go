package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// NewTopic is a topic to create.
type NewTopic struct {
	Name       string
	Partitions int32 // with Factor, if no Replicas are given
	Factor     int16
	Replicas   [][]int32 // by partition, the preferred leader first; nil leaves a partition out
	Configs    map[string]*string
}

// CreateTopics returns the request for new topics.
func CreateTopics(topics ...NewTopic) *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = 30_000
	for _, n := range topics {
		t := kmsg.CreateTopicsRequestTopic{Topic: n.Name, NumPartitions: n.Partitions, ReplicationFactor: n.Factor}
		if n.Replicas != nil {
			t.NumPartitions, t.ReplicationFactor = -1, -1
		}
		for i, replicas := range n.Replicas {
			if replicas != nil {
				t.ReplicaAssignment = append(t.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: replicas})
			}
		}
		for name, value := range n.Configs {
			t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: value})
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}

// CreateTopic is Create for a topic that the controller places. configs are keys and values in turns.
func (c *Cluster) CreateTopic(ctx context.Context, topic string, partitions, replicas int, configs ...string) error {
	t := NewTopic{Name: topic, Partitions: int32(partitions), Factor: int16(replicas), Configs: map[string]*string{}}
	for i := 0; i+1 < len(configs); i += 2 {
		t.Configs[configs[i]] = &configs[i+1]
	}
	return c.Create(ctx, t)
}

// CreateTopicOn is Create for a topic whose partition i is on the brokers assignment[i].
func (c *Cluster) CreateTopicOn(ctx context.Context, topic string, assignment ...[]int32) error {
	return c.Create(ctx, NewTopic{Name: topic, Replicas: assignment})
}

// Create creates a topic through the controller and waits until every partition has all its replicas in sync.
func (c *Cluster) Create(ctx context.Context, topic NewTopic) error {
	ctx, cancel := deadline(ctx, 2*time.Minute)
	defer cancel()
	if err := requestTopic(ctx, c.Seeds(), topic); err != nil {
		return err
	}
	return c.WaitISRFull(ctx, topic.Name)
}

func requestTopic(ctx context.Context, seeds []string, topic NewTopic) error {
	client, err := kgo.NewClient(append(ClientOptions(seeds...), kgo.AlwaysRetryEOF())...)
	if err != nil {
		return err
	}
	defer client.Close()
	resp, err := CreateTopics(topic).RequestWith(ctx, client)
	if err != nil {
		return fmt.Errorf("create topic %s: %w", topic.Name, err)
	}
	for _, t := range resp.Topics {
		// After a time-out the creation goes on. Brokers on a busy machine need that long for many logs.
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil && t.ErrorCode != kerr.RequestTimedOut.Code {
			message := ""
			if t.ErrorMessage != nil {
				message = *t.ErrorMessage
			}
			return fmt.Errorf("create topic %s: %w: %s", t.Topic, err, message)
		}
	}
	return nil
}

// The topics of the coordinators.
const (
	OffsetsTopic      = "__consumer_offsets"
	TransactionsTopic = "__transaction_state"
)

// CreateInternalTopics gives the clients the same coordinators in each cluster. Brokers would place these topics at random, and the same
// incident would then hit a coordinator under one controller only.
func (c *Cluster) CreateInternalTopics(ctx context.Context, replicas [][]int32) error {
	for _, topic := range InternalTopics(replicas) {
		if err := c.Create(ctx, topic); err != nil {
			return err
		}
	}
	return nil
}

// InternalTopics returns the topics that CreateInternalTopics creates.
func InternalTopics(replicas [][]int32) []NewTopic {
	compact := map[string]*string{"cleanup.policy": kmsg.StringPtr("compact")}
	return []NewTopic{
		{Name: OffsetsTopic, Replicas: replicas, Configs: compact}, {Name: TransactionsTopic, Replicas: replicas, Configs: compact},
	}
}
