package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
)

// cluster hides whether the brokers run on ZooKeeper or on KRaft, so that one schedule and one judge serve all controllers.
type cluster interface {
	Seeds() []string
	Broker(id int) *kafka.Broker
	Create(context.Context, kafka.NewTopic) error
	WaitISRFull(ctx context.Context, topics ...string) error
	// WaitOffline waits until the broker's session has ended.
	WaitOffline(context.Context, *kafka.Broker) error
	// StartBroker returns the time from which the controller could elect the broker.
	StartBroker(context.Context, *kafka.Broker) (time.Time, error)
	ReplaceDisks(context.Context, *kafka.Broker) error
	// state needs all brokers online.
	state(context.Context, load.Target) (kafka.PartitionState, error)
}

type onZooKeeper struct{ *kafka.Cluster }

func (onZooKeeper) WaitOffline(ctx context.Context, b *kafka.Broker) error { return b.WaitGone(ctx) }

func (c onZooKeeper) StartBroker(ctx context.Context, b *kafka.Broker) (time.Time, error) {
	if err := b.Restart(ctx); err != nil {
		return time.Time{}, err
	}
	_, stat, err := c.Conn.Get(fmt.Sprint("/brokers/ids/", b.ID()))
	if err != nil {
		return time.Time{}, fmt.Errorf("read the registration of broker %d: %w", b.ID(), err)
	}
	return time.UnixMilli(stat.Ctime), nil
}

func (onZooKeeper) ReplaceDisks(_ context.Context, b *kafka.Broker) error { return b.EmptyDisks() }

func (c onZooKeeper) state(_ context.Context, t load.Target) (kafka.PartitionState, error) {
	return c.State(t.Topic, fmt.Sprint(t.Partition))
}

type onKRaft struct{ *kafka.KRaft }

func (c onKRaft) state(ctx context.Context, t load.Target) (kafka.PartitionState, error) {
	return c.Broker(1).KnownState(ctx, t.Topic, t.Partition)
}

// electUnclean does what kafka-leader-election does, which cannot name a replica.
func electUnclean(ctx context.Context, addr string, t load.Target) error {
	req := kmsg.NewPtrElectLeadersRequest()
	req.Version, req.ElectionType = 2, 1
	req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: t.Topic, Partitions: []int32{t.Partition}}}
	answer, err := kafka.Ask(ctx, addr, req)
	if err != nil {
		return err
	}
	resp := answer.(*kmsg.ElectLeadersResponse)
	code := resp.ErrorCode
	if len(resp.Topics) > 0 && len(resp.Topics[0].Partitions) > 0 {
		code = resp.Topics[0].Partitions[0].ErrorCode
	}
	if err := kerr.ErrorForCode(code); err != nil {
		return fmt.Errorf("elect a leader of %s-%d: %w", t.Topic, t.Partition, err)
	}
	return nil
}
