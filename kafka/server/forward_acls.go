package server

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeAcls, CreateAcls and DeleteAcls: any broker serves them. They need Describe or Alter on the cluster. A new
// ACL reaches Baton like the other brokers, a few milliseconds after the response.

func describeACLsDenied(f *forwarding, req *kmsg.DescribeACLsRequest) kmsg.Response {
	resp := respond[*kmsg.DescribeACLsResponse](req)
	resp.ErrorCode, resp.ErrorMessage = kerr.ClusterAuthorizationFailed.Code, kmsg.StringPtr(f.clusterAuthorizationMessage())
	return resp
}

func createACLsDenied(f *forwarding, req *kmsg.CreateACLsRequest) kmsg.Response {
	resp := respond[*kmsg.CreateACLsResponse](req)
	denied := kmsg.CreateACLsResponseResult{ErrorCode: kerr.ClusterAuthorizationFailed.Code, ErrorMessage: kmsg.StringPtr(f.clusterAuthorizationMessage())}
	resp.Results = slices.Repeat([]kmsg.CreateACLsResponseResult{denied}, len(req.Creations))
	return resp
}

func deleteACLsDenied(f *forwarding, req *kmsg.DeleteACLsRequest) kmsg.Response {
	resp := respond[*kmsg.DeleteACLsResponse](req)
	denied := kmsg.DeleteACLsResponseResult{ErrorCode: kerr.ClusterAuthorizationFailed.Code, ErrorMessage: kmsg.StringPtr(f.clusterAuthorizationMessage())}
	resp.Results = slices.Repeat([]kmsg.DeleteACLsResponseResult{denied}, len(req.Filters))
	return resp
}
