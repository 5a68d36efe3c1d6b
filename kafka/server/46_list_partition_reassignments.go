package server

import (
	"context"
	"slices"

	"baton/cluster"
	"baton/controller/planner"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ListPartitionReassignments, v0: the reassignments in progress, of all partitions (null) or of the given ones. Like
// Kafka, Baton leaves out partitions that do not exist. A standby answers NOT_CONTROLLER.

// listReassignmentsError repeats the partitions of a denied request without replicas, as brokers do.
func listReassignmentsError(r *request, req *kmsg.ListPartitionReassignmentsRequest, e *kerr.Error) kmsg.Response {
	resp := respond[*kmsg.ListPartitionReassignmentsResponse](req)
	if resp.ErrorCode, resp.ErrorMessage = e.Code, &e.Description; e != kerr.ClusterAuthorizationFailed {
		return resp
	}
	resp.ErrorMessage = new(r.clusterAuthorizationMessage())
	for _, t := range req.Topics {
		out := kmsg.ListPartitionReassignmentsResponseTopic{Topic: t.Topic}
		for _, n := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{Partition: n})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func listReassignments(ctx context.Context, r *request, req *kmsg.ListPartitionReassignmentsRequest) (kmsg.Response, error) {
	resp := respond[*kmsg.ListPartitionReassignmentsResponse](req)
	resp.ErrorMessage = emptyMessage()
	ctx, cancel := context.WithTimeout(ctx, r.cfg.CallTimeout)
	defer cancel()
	err := r.ctl.View(ctx, func(v planner.View) {
		if req.Topics == nil {
			for _, t := range v.Image.Topics() {
				addReassigning(resp, t.Name, t.Partitions)
			}
			return
		}
		for _, q := range req.Topics {
			var asked []cluster.Partition
			if t := v.Image.Topic(q.Topic); t != nil {
				for _, n := range q.Partitions {
					if p := t.Partition(n); p != nil {
						asked = append(asked, *p)
					}
				}
			}
			addReassigning(resp, q.Topic, asked)
		}
	})
	if failed, _ := errorCode(err); failed != nil {
		return listReassignmentsError(r, req, failed), nil
	}
	return resp, err
}

// addReassigning adds the partitions that are being reassigned, if any.
func addReassigning(resp *kmsg.ListPartitionReassignmentsResponse, topic string, parts []cluster.Partition) {
	out := kmsg.ListPartitionReassignmentsResponseTopic{Topic: topic}
	for i := range parts {
		if a := parts[i].Assignment; a.Reassigning() {
			out.Partitions = append(out.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{Partition: parts[i].Number,
				Replicas: slices.Clone(a.Replicas), AddingReplicas: slices.Clone(a.Adding), RemovingReplicas: slices.Clone(a.Removing)})
		}
	}
	if len(out.Partitions) > 0 {
		resp.Topics = append(resp.Topics, out)
	}
}
