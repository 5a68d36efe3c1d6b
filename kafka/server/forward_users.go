package server

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeClientQuotas, AlterClientQuotas and DescribeUserScramCredentials: any broker serves them. They need
// DescribeConfigs, AlterConfigs or Describe on the cluster.

func describeClientQuotasDenied(_ *forwarding, req *kmsg.DescribeClientQuotasRequest) kmsg.Response {
	resp := respond[*kmsg.DescribeClientQuotasResponse](req) // the message and the entries are null
	resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
	return resp
}

func alterClientQuotasDenied(_ *forwarding, req *kmsg.AlterClientQuotasRequest) kmsg.Response {
	resp := respond[*kmsg.AlterClientQuotasResponse](req)
	for _, e := range req.Entries {
		out := kmsg.AlterClientQuotasResponseEntry{ErrorCode: kerr.ClusterAuthorizationFailed.Code, ErrorMessage: new(clusterDeniedMessage)}
		for _, part := range e.Entity {
			out.Entity = append(out.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name})
		}
		resp.Entries = append(resp.Entries, out)
	}
	return resp
}

// describeUserSCRAMDenied rejects a request for all users (null) like one for no users. A broker fails to encode its
// response to it, and the client waits until its timeout.
func describeUserSCRAMDenied(_ *forwarding, req *kmsg.DescribeUserSCRAMCredentialsRequest) kmsg.Response {
	resp := respond[*kmsg.DescribeUserSCRAMCredentialsResponse](req)
	resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
	for range req.Users { // brokers leave the names empty
		resp.Results = append(resp.Results, kmsg.DescribeUserSCRAMCredentialsResponseResult{ErrorCode: resp.ErrorCode})
	}
	return resp
}
