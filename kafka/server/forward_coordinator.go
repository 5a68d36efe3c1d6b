package server

import (
	"context"
	"fmt"

	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// forwardFindCoordinator forwards FindCoordinator in a standby, without the denied keys.
func forwardFindCoordinator(ctx context.Context, f *forwarding, req *kmsg.FindCoordinatorRequest) (kmsg.Response, error) {
	keys := coordinatorKeys(req)
	results := make([]kmsg.FindCoordinatorResponseCoordinator, len(keys))
	resp := respond[*kmsg.FindCoordinatorResponse](req)
	switch denied := f.denyCoordinators(req, keys, results); {
	case req.CoordinatorType < 0, req.CoordinatorType > 2, req.CoordinatorType == 2 && req.Version < 6:
		for i, key := range keys {
			results[i] = noCoordinator(key, kerr.InvalidRequest)
		}
	case denied == 0:
		return nil, errForward
	case denied < len(keys):
		answer, err := f.findAllowed(ctx, req, results)
		if err != nil {
			return nil, err
		}
		resp = answer
	}
	if req.Version < 4 {
		resp.ErrorCode, resp.ErrorMessage, resp.NodeID, resp.Port = results[0].ErrorCode, results[0].ErrorMessage, -1, -1
		return resp, nil
	}
	resp.Coordinators = results
	return resp, nil
}

// findAllowed asks a broker for the coordinators of the keys without an error, and adds them to the results.
func (f *forwarding) findAllowed(ctx context.Context, req *kmsg.FindCoordinatorRequest, results []kmsg.FindCoordinatorResponseCoordinator) (*kmsg.FindCoordinatorResponse, error) {
	part := *req
	part.CoordinatorKeys = nil
	var at []int
	for i, key := range req.CoordinatorKeys {
		if results[i].ErrorCode == 0 {
			part.CoordinatorKeys, at = append(part.CoordinatorKeys, key), append(at, i)
		}
	}
	answer, err := askAs[*kmsg.FindCoordinatorResponse](ctx, f, &part)
	if err != nil {
		return nil, err
	}
	if len(answer.Coordinators) != len(at) {
		return nil, fmt.Errorf("%w: %d coordinators for %d keys", errBackend, len(answer.Coordinators), len(at))
	}
	for n, i := range at {
		results[i] = answer.Coordinators[n]
	}
	return answer, nil
}

// forwardInitProducerID forwards InitProducerId without a transactional id. The client needs IdempotentWrite on the
// cluster, or Write on any topic. With a transactional id, only its coordinator can answer.
func forwardInitProducerID(_ context.Context, f *forwarding, req *kmsg.InitProducerIDRequest) (kmsg.Response, error) {
	resp := respond[*kmsg.InitProducerIDResponse](req)
	resp.ProducerEpoch = -1
	switch {
	case req.TransactionalID == nil:
		// One of the two permissions is enough, whatever is unknown about the other.
		if f.granted(acl.IdempotentWrite, acl.Cluster, acl.ClusterName) || f.allowsAny(acl.Write, acl.Topic) ||
			f.permitsCluster(acl.IdempotentWrite) {
			return nil, errForward
		}
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
	case !f.permits(acl.Write, acl.TransactionalID, *req.TransactionalID):
		resp.ErrorCode = kerr.TransactionalIDAuthorizationFailed.Code
	default:
		// Producers look for the coordinator after this error. They do so after a disconnection too, but with a delay.
		resp.ErrorCode = kerr.NotCoordinator.Code
	}
	return resp, nil
}
