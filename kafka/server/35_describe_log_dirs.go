package server

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeLogDirs, v0-4: tools send it to every node. The response has one directory without topics, because Java's
// AdminClient takes a response without directories for CLUSTER_AUTHORIZATION_FAILED and fails for all nodes.

func describeLogDirs(_ *request, req *kmsg.DescribeLogDirsRequest, e *kerr.Error) kmsg.Response {
	resp := respond[*kmsg.DescribeLogDirsResponse](req)
	if resp.ErrorCode = codeOf(e); e == nil {
		resp.Dirs = []kmsg.DescribeLogDirsResponseDir{{Dir: "baton-has-no-log", TotalBytes: -1, UsableBytes: -1}}
	}
	return resp
}
