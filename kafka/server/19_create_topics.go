package server

import (
	"context"

	"baton/controller/api"
	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CreateTopics, v0-7. v1 and later have validate-only and error messages, v5 and later describe the created topic and
// its effective configs. v6 and later are rejected if the client is over its quota. v7 has the topic id.
//
// A name that occurs twice in a request is rejected here, because the planner's results have the order of the
// request. The planner does all other checks. configs is never null, because Java's AdminClient would fail.
//
// Without permission to describe a topic's configs, its response has no details. An error of the topic itself replaces that error,
// unless the request for the topic was rejected here.

// clusterMetadataTopic cannot be created. The planner rejects it, whatever the client's permissions.
const clusterMetadataTopic = "__cluster_metadata"

func createTopics(ctx context.Context, r *request, req *kmsg.CreateTopicsRequest) (kmsg.Response, error) {
	resp := respond[*kmsg.CreateTopicsResponse](req)
	count := map[string]int{}
	for _, t := range req.Topics {
		count[t.Topic]++
	}
	call := api.CreateTopics{Caller: r.caller(6), ValidateOnly: req.ValidateOnly, Automatic: r.isFromBroker(), Timeout: api.Millis(req.TimeoutMillis)}
	var at []int
	for i := range req.Topics {
		t := &req.Topics[i]
		n := count[t.Topic]
		switch {
		case n == 0:
			continue
		case n > 1:
			resp.Topics = append(resp.Topics, createTopicsResult(t.Topic, kerr.InvalidRequest, "Found multiple entries for this topic."))
			count[t.Topic] = 0 // one result for all of them
		case t.Topic != clusterMetadataTopic && !r.permitsCreate(t.Topic):
			resp.Topics = append(resp.Topics, createTopicsResult(t.Topic, kerr.TopicAuthorizationFailed, "Authorization failed."))
		default:
			at = append(at, len(resp.Topics))
			call.Topics = append(call.Topics, newTopicOf(t))
			resp.Topics = append(resp.Topics, createTopicsResult(t.Topic, nil, ""))
		}
		if t.Topic != clusterMetadataTopic && !r.allows(acl.DescribeConfigs, acl.Topic, t.Topic) {
			resp.Topics[len(resp.Topics)-1].ConfigErrorCode = kerr.TopicAuthorizationFailed.Code
		}
	}
	if len(at) == 0 {
		return resp, nil
	}
	reply, failed, err := callTimed[api.CreateTopicsReply](ctx, r, call, call.Timeout)
	if err != nil {
		return nil, err
	}
	resp.ThrottleMillis = int32(reply.Throttle)
	for n, i := range at {
		out := &resp.Topics[i]
		switch {
		case failed != nil:
			*out = createTopicsResult(out.Topic, failed, "")
			continue
		case n >= len(reply.Topics):
			*out = createTopicsResult(out.Topic, kerr.UnknownServerError, errReply.Error())
			continue
		}
		re := reply.Topics[n]
		if re.Err == nil && out.ConfigErrorCode != 0 {
			continue
		}
		*out = createTopicsResult(out.Topic, re.Err, re.Message)
		if re.Err == nil {
			out.TopicID, out.NumPartitions, out.ReplicationFactor = re.ID, re.Partitions, re.Factor
		}
	}
	if req.Version >= 5 {
		r.addConfigs(ctx, req, resp.Topics)
	}
	return resp, nil
}

func newTopicOf(t *kmsg.CreateTopicsRequestTopic) api.NewTopic {
	out := api.NewTopic{Name: t.Topic, Partitions: t.NumPartitions, Factor: t.ReplicationFactor, ID: newTopicID(), Seed: newSeed()}
	if len(t.ReplicaAssignment) > 0 {
		out.Assignment = make(map[int32][]int32, len(t.ReplicaAssignment))
		for _, a := range t.ReplicaAssignment {
			out.Assignment[a.Partition] = a.Replicas
		}
	}
	for _, c := range t.Configs {
		out.Configs = append(out.Configs, api.TopicConfig{Name: c.Name, Value: c.Value})
	}
	return out
}

func createTopicsResult(name string, e *kerr.Error, message string) kmsg.CreateTopicsResponseTopic {
	t := kmsg.NewCreateTopicsResponseTopic()
	t.Topic, t.ErrorCode = name, codeOf(e)
	if e != kerr.RequestTimedOut { // Kafka has no message with it
		t.ErrorMessage = messageOf(e, message)
	}
	t.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
	return t
}

// messageOf returns the message for an error, and nil for success.
func messageOf(e *kerr.Error, message string) *string {
	switch {
	case e == nil:
		return nil
	case message == "":
		return &e.Description
	}
	return &message
}

func createTopicsError(_ *request, req *kmsg.CreateTopicsRequest, e *kerr.Error) kmsg.Response {
	resp := respond[*kmsg.CreateTopicsResponse](req)
	for _, t := range req.Topics {
		resp.Topics = append(resp.Topics, createTopicsResult(t.Topic, e, ""))
	}
	return resp
}
