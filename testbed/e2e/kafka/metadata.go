package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// WaitMetadata waits until ok holds for every partition of the topics in this broker's metadata, which is what its clients see.
func (b *Broker) WaitMetadata(ctx context.Context, what string, topics []string, ok func(replicas []int, s PartitionState) bool) error {
	ctx, cancel := deadline(ctx, time.Minute)
	defer cancel()
	return Eventually(ctx, what, func(ctx context.Context) (bool, error) {
		resp, err := b.metadata(ctx, topics)
		if err == nil {
			err = everyPartition(resp, ok)
		}
		return err == nil, err
	})
}

// KnownState returns a partition's state in this broker's metadata.
func (b *Broker) KnownState(ctx context.Context, topic string, partition int32) (PartitionState, error) {
	resp, err := b.metadata(ctx, []string{topic})
	if err != nil {
		return PartitionState{}, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.Partition == partition {
				return stateOf(p), nil
			}
		}
	}
	return PartitionState{}, fmt.Errorf("broker %d does not know %s-%d", b.id, topic, partition)
}

func (b *Broker) metadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 7 // the first one with leader epochs
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	resp, err := Ask(ctx, b.Addr(), req)
	if err != nil {
		return nil, err
	}
	return resp.(*kmsg.MetadataResponse), nil
}

// everyPartition returns an error that names a partition for which ok does not hold, or a topic that the broker does not know.
func everyPartition(resp *kmsg.MetadataResponse, ok func(replicas []int, s PartitionState) bool) error {
	for _, t := range resp.Topics {
		if len(t.Partitions) == 0 {
			return errors.Join(fmt.Errorf("topic %s has no partitions", *t.Topic), kerr.ErrorForCode(t.ErrorCode))
		}
		for _, p := range t.Partitions {
			if !ok(ints(p.Replicas), stateOf(p)) {
				return fmt.Errorf("%s-%d with replicas %v has leader %d and ISR %v", *t.Topic, p.Partition, p.Replicas, p.Leader, p.ISR)
			}
		}
	}
	return nil
}

func stateOf(p kmsg.MetadataResponseTopicPartition) PartitionState {
	return PartitionState{Leader: int(p.Leader), LeaderEpoch: int(p.LeaderEpoch), ISR: ints(p.ISR)}
}

func ints(ids []int32) (out []int) {
	for _, id := range ids {
		out = append(out, int(id))
	}
	return out
}
