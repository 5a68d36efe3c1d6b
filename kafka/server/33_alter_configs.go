package server

import (
	"context"
	"slices"

	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterConfigs, v0-2: rejected for Baton's own id, because its settings are in its configuration file. All other
// requests are forwarded to a broker. A request that includes Baton is rejected as a whole, so it is never applied in
// part.

const ownConfigMessage = "This node is Baton. Change its settings in its configuration file and reload it with SIGHUP."

func alterConfigs(_ context.Context, r *request, req *kmsg.AlterConfigsRequest) (kmsg.Response, error) {
	if !slices.ContainsFunc(req.Resources, func(q kmsg.AlterConfigsRequestResource) bool { return r.isBaton(q.ResourceType, q.ResourceName) }) {
		return nil, errForward
	}
	resp := respond[*kmsg.AlterConfigsResponse](req)
	for _, q := range req.Resources {
		out := kmsg.AlterConfigsResponseResource{ResourceType: q.ResourceType, ResourceName: q.ResourceName}
		out.ErrorCode, out.ErrorMessage = kerr.InvalidRequest.Code, kmsg.StringPtr(ownConfigMessage)
		if e, _ := r.configsDenied(acl.AlterConfigs, q.ResourceType, q.ResourceName); e != nil {
			out.ErrorCode, out.ErrorMessage = e.Code, nil
		}
		resp.Resources = append(resp.Resources, out)
	}
	return resp, nil
}
