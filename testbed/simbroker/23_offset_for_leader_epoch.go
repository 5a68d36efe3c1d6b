package simbroker

import (
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OffsetForLeaderEpoch, v0-4: the end offset of a leader epoch. Clients use it to detect a truncated log.
func offsetForLeaderEpoch(p *process, from *request, req *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	resp := respond[*kmsg.OffsetForLeaderEpochResponse](req)
	for _, t := range req.Topics {
		out := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, op := range t.Partitions {
			pr := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			pr.Partition, pr.LeaderEpoch, pr.EndOffset = op.Partition, noEpoch, -1
			r, e := p.leader(partition.ID{Topic: t.Topic, Number: op.Partition}, op.CurrentLeaderEpoch)
			if !p.allowsClusterAction(from) && !p.allowsTopic(from, kmsg.ACLOperationDescribe, t.Topic) {
				e = kerr.TopicAuthorizationFailed
			}
			if pr.ErrorCode = code(e); e == nil {
				pr.LeaderEpoch, pr.EndOffset, _ = r.log.endOf(op.LeaderEpoch)
			}
			out.Partitions = append(out.Partitions, pr)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}
