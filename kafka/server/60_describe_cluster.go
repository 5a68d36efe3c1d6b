package server

import (
	"context"
	"fmt"

	"baton/controller/planner"
	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeCluster, v0-1: the same nodes as in Metadata. v1 asks either for brokers or for KRaft controllers, which do
// not exist here. The error messages must equal Kafka's.

func describeCluster(ctx context.Context, r *request, req *kmsg.DescribeClusterRequest) (kmsg.Response, error) {
	resp := respond[*kmsg.DescribeClusterResponse](req)
	if req.Version >= 1 && req.EndpointType != 1 {
		e, message := kerr.MismatchedEndpointType, "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER"
		if req.EndpointType != 2 {
			e, message = kerr.UnsupportedEndpointType, fmt.Sprintf("Unsupported endpoint type %d", req.EndpointType)
		}
		resp.ErrorCode, resp.ErrorMessage = e.Code, &message
		return resp, nil
	}
	err := r.view(ctx, func(v planner.View) {
		for _, n := range nodesOf(v, r.listener) {
			resp.Brokers = append(resp.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: n.NodeID, Host: n.Host, Port: n.Port, Rack: n.Rack})
		}
	})
	if err != nil {
		return nil, err
	}
	resp.ClusterID, resp.ControllerID = r.cfg.ClusterID(), r.cfg.ID
	resp.ClusterAuthorizedOperations = acl.OperationsNotRequested
	if req.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = r.clusterOperations()
	}
	return resp, nil
}
