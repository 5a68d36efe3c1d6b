package server

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterReplicaLogDirs, v0-2: sent to one specific node, and Baton has no log directories. If it forwarded the
// request, another broker would move its replicas.

func alterReplicaLogDirs(_ *request, req *kmsg.AlterReplicaLogDirsRequest, e *kerr.Error) kmsg.Response {
	resp := respond[*kmsg.AlterReplicaLogDirsResponse](req)
	for _, d := range req.Dirs {
		for _, t := range d.Topics {
			out := kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic}
			for _, n := range t.Partitions {
				out.Partitions = append(out.Partitions, kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: n, ErrorCode: cmp.Or(e, kerr.LogDirNotFound).Code})
			}
			resp.Topics = append(resp.Topics, out)
		}
	}
	return resp
}
