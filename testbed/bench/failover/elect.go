package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/e2e/kafka"
)

// electPreferred gives each broker its third of the leaders back.
func (s *site) electPreferred(ctx context.Context) error {
	client, err := kgo.NewClient(append(kafka.ClientOptions(s.Seeds()...), kgo.AlwaysRetryEOF())...)
	if err != nil {
		return err
	}
	defer client.Close()
	req := kmsg.NewPtrElectLeadersRequest()
	req.TimeoutMillis = 10_000
	if _, err := req.RequestWith(ctx, client); err != nil {
		return err
	}
	return s.WaitPartitions(ctx, "the preferred leaders", s.topics, func(replicas []int, p kafka.PartitionState) bool { return p.Leader == replicas[0] })
}
