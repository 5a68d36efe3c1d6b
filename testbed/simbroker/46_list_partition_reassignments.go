package simbroker

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ListPartitionReassignments, v0. A broker that has won the controller election lists nothing, until it has noticed its successor.
func listReassignments(p *process, r *request, req *kmsg.ListPartitionReassignmentsRequest) kmsg.Response {
	resp := respond[*kmsg.ListPartitionReassignmentsResponse](req)
	switch {
	case !p.allows(r, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, ""):
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
	case !p.elected.Load():
		resp.ErrorCode = kerr.NotController.Code
	}
	return resp
}
