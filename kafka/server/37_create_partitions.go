package server

import (
	"context"

	"baton/controller/api"
	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CreatePartitions, v0-3. v3 is rejected if the client is over its quota. Like brokers, Baton rejects a topic that
// occurs twice, with one result for it. The planner does all other checks. Topics without Alter permission come last in the response.

func createPartitions(ctx context.Context, r *request, req *kmsg.CreatePartitionsRequest) (kmsg.Response, error) {
	count := map[string]int{}
	for _, t := range req.Topics {
		count[t.Topic]++
	}
	resp := respond[*kmsg.CreatePartitionsResponse](req)
	call := api.CreatePartitions{Caller: r.caller(3), ValidateOnly: req.ValidateOnly, Timeout: api.Millis(req.TimeoutMillis)}
	var at []int
	var denied []kmsg.CreatePartitionsResponseTopic
	for _, t := range req.Topics {
		switch n := count[t.Topic]; {
		case n == 1 && !r.permits(acl.Alter, acl.Topic, t.Topic):
			denied = append(denied, createPartitionsResult(t.Topic, kerr.TopicAuthorizationFailed, "The topic authorization is failed."))
		case n == 1:
			at = append(at, len(resp.Topics))
			want := api.CreatePartitionsTopic{Name: t.Topic, Count: t.Count}
			if t.Assignment != nil {
				want.Assignments = [][]int32{}
				for _, a := range t.Assignment {
					want.Assignments = append(want.Assignments, a.Replicas)
				}
			}
			call.Topics = append(call.Topics, want)
			resp.Topics = append(resp.Topics, createPartitionsResult(t.Topic, nil, ""))
		case n > 1:
			resp.Topics = append(resp.Topics, createPartitionsResult(t.Topic, kerr.InvalidRequest, "Duplicate topic in request."))
			count[t.Topic] = 0
		}
	}
	resp.Topics = append(resp.Topics, denied...)
	if len(at) == 0 {
		return resp, nil
	}
	reply, failed, err := callTimed[api.CreatePartitionsReply](ctx, r, call, call.Timeout)
	switch {
	case err != nil:
		return nil, err
	case failed == nil && len(reply.Topics) != len(at):
		return nil, errReply
	}
	resp.ThrottleMillis = int32(reply.Throttle)
	for n, i := range at {
		out := &resp.Topics[i]
		if failed != nil {
			*out = createPartitionsResult(out.Topic, failed, "")
			continue
		}
		*out = createPartitionsResult(out.Topic, reply.Topics[n].Err, reply.Topics[n].Message)
	}
	return resp, nil
}

// createPartitionsResult has a message only if the planner gives one, as Kafka does.
func createPartitionsResult(name string, e *kerr.Error, message string) kmsg.CreatePartitionsResponseTopic {
	t := kmsg.CreatePartitionsResponseTopic{Topic: name, ErrorCode: codeOf(e)}
	if message != "" {
		t.ErrorMessage = &message
	}
	return t
}

func createPartitionsError(_ *request, req *kmsg.CreatePartitionsRequest, e *kerr.Error) kmsg.Response {
	resp := respond[*kmsg.CreatePartitionsResponse](req)
	for _, t := range req.Topics {
		resp.Topics = append(resp.Topics, createPartitionsResult(t.Topic, e, standbyMessage))
	}
	return resp
}
