package server

import (
	"context"
	"errors"

	"baton/controller/api"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterPartitionReassignments, v0, the only version in 3.9. A null list of replicas cancels a reassignment, and an
// empty one is an error. Success means that the reassignment is written to ZooKeeper, not that it is complete. A
// standby sets NOT_CONTROLLER for the whole response, where clients expect it.
//
// If a partition occurs twice, the last entry applies and the response has one result, because Kafka puts the
// partitions into a map.

func alterReassignments(ctx context.Context, r *request, req *kmsg.AlterPartitionAssignmentsRequest) (kmsg.Response, error) {
	call := api.AlterReassignments{Timeout: api.Millis(min(max(req.TimeoutMillis, 0), 600_000)), ClientID: r.clientID}
	at := map[partition.ID]int{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			it := api.Reassignment{ID: partition.ID{Topic: t.Topic, Number: p.Partition}, Replicas: p.Replicas}
			if i, twice := at[it.ID]; twice {
				call.Items[i] = it
				continue
			}
			at[it.ID] = len(call.Items)
			call.Items = append(call.Items, it)
		}
	}
	reply, failed, err := callTimed[api.AlterReassignmentsReply](ctx, r, call, call.Timeout)
	switch {
	case failed != nil:
		return newAlterReassignments(req, failed, ""), nil
	case errors.Is(err, errReply), err == nil && reply.Err == nil && len(reply.Items) != len(call.Items):
		return newAlterReassignments(req, kerr.UnknownServerError, errReply.Error()), nil
	case err != nil:
		return nil, err
	case reply.Err != nil:
		return newAlterReassignments(req, reply.Err, ""), nil
	}
	resp := newAlterReassignments(req, nil, "")
	index := map[string]int{}
	for _, it := range reply.Items {
		i, ok := index[it.ID.Topic]
		if !ok {
			i = len(resp.Topics)
			index[it.ID.Topic] = i
			resp.Topics = append(resp.Topics, kmsg.AlterPartitionAssignmentsResponseTopic{Topic: it.ID.Topic})
		}
		p := kmsg.AlterPartitionAssignmentsResponseTopicPartition{Partition: it.ID.Number, ErrorCode: codeOf(it.Err), ErrorMessage: messageOf(it.Err, it.Message)}
		resp.Topics[i].Partitions = append(resp.Topics[i].Partitions, p)
	}
	return resp, nil
}

// alterReassignmentsError repeats an authorization error for each partition, as brokers do.
func alterReassignmentsError(r *request, req *kmsg.AlterPartitionAssignmentsRequest, e *kerr.Error) kmsg.Response {
	if e == kerr.NotController {
		return newAlterReassignments(req, e, standbyMessage)
	}
	resp := newAlterReassignments(req, e, r.clusterAuthorizationMessage())
	for _, t := range req.Topics {
		out := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.AlterPartitionAssignmentsResponseTopicPartition{Partition: p.Partition, ErrorCode: e.Code, ErrorMessage: resp.ErrorMessage})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func newAlterReassignments(req *kmsg.AlterPartitionAssignmentsRequest, e *kerr.Error, message string) *kmsg.AlterPartitionAssignmentsResponse {
	resp := respond[*kmsg.AlterPartitionAssignmentsResponse](req)
	resp.ErrorMessage = emptyMessage()
	if e != nil {
		resp.ErrorCode, resp.ErrorMessage = e.Code, messageOf(e, message)
	}
	return resp
}

// emptyMessage is the message of a successful response about reassignments. Kafka sends an empty string there, not
// null.
func emptyMessage() *string { return kmsg.StringPtr("") }
