package server

import (
	"context"
	"slices"

	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// IncrementalAlterConfigs, v0-1: like AlterConfigs, but deleting a setting of Baton succeeds, as on a broker that
// does not have it. kafka-reassign-partitions deletes the throttles of every node in the metadata.

func incrementalAlterConfigs(_ context.Context, r *request, req *kmsg.IncrementalAlterConfigsRequest) (kmsg.Response, error) {
	if !slices.ContainsFunc(req.Resources, func(q kmsg.IncrementalAlterConfigsRequestResource) bool {
		return r.isBaton(q.ResourceType, q.ResourceName)
	}) {
		return nil, errForward
	}
	resp := respond[*kmsg.IncrementalAlterConfigsResponse](req)
	for _, q := range req.Resources {
		out := kmsg.IncrementalAlterConfigsResponseResource{ResourceType: q.ResourceType, ResourceName: q.ResourceName}
		if e, _ := r.configsDenied(acl.AlterConfigs, q.ResourceType, q.ResourceName); e != nil {
			out.ErrorCode = e.Code
		} else if !r.isBaton(q.ResourceType, q.ResourceName) || !deletesOnly(q) {
			out.ErrorCode, out.ErrorMessage = kerr.InvalidRequest.Code, kmsg.StringPtr(ownConfigMessage)
		}
		resp.Resources = append(resp.Resources, out)
	}
	return resp, nil
}

func deletesOnly(q kmsg.IncrementalAlterConfigsRequestResource) bool {
	return !slices.ContainsFunc(q.Configs, func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
		return c.Op != kmsg.IncrementalAlterConfigOpDelete
	})
}
