package server

import (
	"context"

	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeProducers, v0: sent to a replica. Baton has none, and the client then looks for the leader.

func describeProducers(_ context.Context, r *request, req *kmsg.DescribeProducersRequest) (kmsg.Response, error) {
	resp := respond[*kmsg.DescribeProducersResponse](req)
	for _, t := range req.Topics {
		out := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
		e, message := kerr.NotLeaderForPartition, kerr.NotLeaderForPartition.Description
		if !r.permits(acl.Read, acl.Topic, t.Topic) {
			e, message = kerr.TopicAuthorizationFailed, topicDeniedMessage
		}
		for _, n := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.DescribeProducersResponseTopicPartition{Partition: n, ErrorCode: e.Code, ErrorMessage: &message})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}
