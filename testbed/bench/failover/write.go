package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/e2e/kafka"
)

// partitions has partition numbers by topic.
type partitions map[string][]int32

// mostWritten limits the partitions of a topic that one leader gets writes for. Requests for thousands, repeated each second, can overload
// brokers that share a few cores.
const mostWritten = 24

// ledBy returns partitions of some topics that a broker leads, evenly spread up to the last one.
func ledBy(ctx context.Context, b *kafka.Broker, topics []string) (partitions, error) {
	req := &kmsg.MetadataRequest{Version: 7}
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	resp, err := kafka.Ask(ctx, b.Addr(), req)
	if err != nil {
		return nil, err
	}
	led := partitions{}
	for _, t := range resp.(*kmsg.MetadataResponse).Topics {
		for _, p := range t.Partitions {
			if int(p.Leader) == b.ID() {
				led[*t.Topic] = append(led[*t.Topic], p.Partition)
			}
		}
	}
	for topic, all := range led {
		slices.Sort(all)
		n := min(len(all), mostWritten)
		for i := range n {
			all[i] = all[(i+1)*len(all)/n-1]
		}
		led[topic] = all[:n]
	}
	return led, nil
}

// write returns when their leader has acknowledged a record with acks=all in each partition. It gives the leader a second for each
// attempt, so that it measures the cluster, and not the time-outs of a client.
func (all partitions) write(ctx context.Context, leader string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for left := all; len(left) > 0; {
		req := &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 1000}
		for topic, numbers := range left {
			t := kmsg.ProduceRequestTopic{Topic: topic}
			for _, n := range numbers {
				t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: n, Records: kafka.OneRecord})
			}
			req.Topics = append(req.Topics, t)
		}
		resp, err := kafka.Ask(ctx, leader, req)
		if err != nil {
			return fmt.Errorf("write to %s: %w", leader, err)
		}
		left = partitions{}
		for _, t := range resp.(*kmsg.ProduceResponse).Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 {
					left[t.Topic] = append(left[t.Topic], p.Partition)
				}
			}
		}
		if len(left) > 0 && pause(ctx, 20*time.Millisecond) != nil {
			return fmt.Errorf("write to %s: %w", leader, ctx.Err())
		}
	}
	return nil
}
