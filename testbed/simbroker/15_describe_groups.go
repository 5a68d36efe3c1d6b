package simbroker

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeGroups, v0-5. The broker is not the coordinator of any group, so the response only shows whether the client has the permission.
func describeGroups(p *process, r *request, req *kmsg.DescribeGroupsRequest) kmsg.Response {
	resp := respond[*kmsg.DescribeGroupsResponse](req)
	for _, name := range req.Groups {
		g := kmsg.NewDescribeGroupsResponseGroup()
		g.Group, g.ErrorCode = name, kerr.NotCoordinator.Code
		if !p.allows(r, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, name) {
			g.ErrorCode = kerr.GroupAuthorizationFailed.Code
		}
		resp.Groups = append(resp.Groups, g)
	}
	return resp
}
