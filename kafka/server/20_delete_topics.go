package server

import (
	"context"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteTopics, v0-6. v5 and later are rejected if the client is over its quota. v6 has topic names or topic ids, and
// the response repeats them, with the name for each id. Like brokers, Baton returns a result for each entry, also if
// a topic occurs twice, and no messages.
//
//   - If one topic has both a name and an id, the whole request is answered with INVALID_REQUEST.
//   - With delete.topic.enable=false the error is TOPIC_DELETION_DISABLED, or INVALID_REQUEST before v3.
//   - The response waits until the topic is deleted; see the planner.
//   - Permissions are checked first, so that clients cannot find out which topics exist. By id, a client without Describe
//     permission does not get the topic's name either.

func deleteTopics(ctx context.Context, r *request, req *kmsg.DeleteTopicsRequest) (kmsg.Response, error) {
	call := api.DeleteTopics{Caller: r.caller(5), Timeout: api.Millis(req.TimeoutMillis)}
	for _, name := range req.TopicNames { // v0-5
		call.Topics = append(call.Topics, api.TopicToDelete{Name: name})
	}
	for _, t := range req.Topics {
		want := api.TopicToDelete{ID: t.TopicID}
		if t.Topic != nil {
			want.Name = *t.Topic
		}
		if t.Topic != nil && !want.ID.IsZero() {
			return deleteTopicsResult(r, req, kerr.InvalidRequest), nil
		}
		call.Topics = append(call.Topics, want)
	}
	resp := deleteTopicsResult(r, req, nil)
	var at []int // the results of call.Topics; nil if they have the same order
	if r.acls != nil {
		if !r.cfg.DeleteTopics() { // brokers check this before permissions
			return deleteTopicsResult(r, req, deletionDisabled(req.Version)), nil
		}
		switch failed, err := r.denyDeletions(ctx, call.Topics, resp.Topics); {
		case err != nil:
			return nil, err
		case failed != nil:
			return deleteTopicsResult(r, req, failed), nil
		}
		allowed := call.Topics[:0]
		for i, t := range call.Topics {
			if resp.Topics[i].ErrorCode == 0 {
				allowed, at = append(allowed, t), append(at, i)
			}
		}
		call.Topics = allowed
	}
	if len(call.Topics) == 0 {
		return resp, nil
	}
	reply, failed, err := callTimed[api.DeleteTopicsReply](ctx, r, call, call.Timeout)
	switch {
	case err != nil:
		return nil, err
	case failed != nil:
		return deleteTopicsResult(r, req, failed), nil
	case len(reply.Topics) != len(call.Topics):
		return nil, errReply
	}
	resp.ThrottleMillis = int32(reply.Throttle)
	for i, t := range reply.Topics {
		if at != nil {
			i = at[i]
		}
		out := &resp.Topics[i]
		out.ErrorCode = codeOf(t.Err)
		if t.Err == kerr.TopicDeletionDisabled {
			out.ErrorCode = deletionDisabled(req.Version).Code
		}
		if name := t.Name; !t.ID.IsZero() && name != "" {
			out.Topic = &name
		}
	}
	return resp, nil
}

func deletionDisabled(version int16) *kerr.Error {
	if version < 3 {
		return kerr.InvalidRequest
	}
	return kerr.TopicDeletionDisabled
}

// denyDeletions sets the results of the topics that the client may not delete, and of unknown ids. failed is an error for the whole
// request.
func (r *request) denyDeletions(ctx context.Context, topics []api.TopicToDelete, results []kmsg.DeleteTopicsResponseTopic) (failed *kerr.Error, err error) {
	names := make([]string, len(topics))
	byID := false
	for i, t := range topics {
		names[i] = t.Name
		byID = byID || !t.ID.IsZero()
	}
	if byID {
		wait, cancel := context.WithTimeout(ctx, r.cfg.CallTimeout)
		defer cancel()
		err = r.ctl.View(wait, func(v planner.View) {
			for i, t := range topics {
				if found := v.Image.TopicByID(t.ID); !t.ID.IsZero() && found != nil {
					names[i] = found.Name
				}
			}
		})
		if err != nil {
			return errorCode(err)
		}
	}
	r.question.expect(names...)
	for i, t := range topics {
		out, name := &results[i], names[i]
		switch {
		case !t.ID.IsZero() && name == "":
			out.ErrorCode = kerr.UnknownTopicID.Code
		case !t.ID.IsZero() && !r.permits(acl.Describe, acl.Topic, name):
			out.ErrorCode = kerr.TopicAuthorizationFailed.Code
		case !r.permits(acl.Delete, acl.Topic, name):
			out.Topic, out.ErrorCode = &name, kerr.TopicAuthorizationFailed.Code
		}
	}
	return nil, nil
}

// deleteTopicsResult returns a response with the same error for every topic; nil means success.
func deleteTopicsResult(_ *request, req *kmsg.DeleteTopicsRequest, e *kerr.Error) *kmsg.DeleteTopicsResponse {
	resp := respond[*kmsg.DeleteTopicsResponse](req)
	for i := range req.TopicNames {
		resp.Topics = append(resp.Topics, kmsg.DeleteTopicsResponseTopic{Topic: &req.TopicNames[i], ErrorCode: codeOf(e)})
	}
	for _, t := range req.Topics {
		resp.Topics = append(resp.Topics, kmsg.DeleteTopicsResponseTopic{Topic: t.Topic, TopicID: t.TopicID, ErrorCode: codeOf(e)})
	}
	return resp
}
