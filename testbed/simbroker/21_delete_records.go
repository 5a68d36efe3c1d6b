package simbroker

import (
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteRecords, v0-2. Unlike Kafka, the leader does not wait until its followers have the new start offset.
func deleteRecords(p *process, r *request, req *kmsg.DeleteRecordsRequest) kmsg.Response {
	resp := respond[*kmsg.DeleteRecordsResponse](req)
	for _, t := range req.Topics {
		out := kmsg.DeleteRecordsResponseTopic{Topic: t.Topic}
		for _, dp := range t.Partitions {
			start, e := p.purge(r, partition.ID{Topic: t.Topic, Number: dp.Partition}, dp.Offset)
			out.Partitions = append(out.Partitions,
				kmsg.DeleteRecordsResponseTopicPartition{Partition: dp.Partition, LowWatermark: start, ErrorCode: code(e)})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// purge deletes the committed records before an offset, or all of them for -1, and returns the start of the log.
func (p *process) purge(from *request, id partition.ID, before int64) (int64, *kerr.Error) {
	if e := p.checkTopic(from, kmsg.ACLOperationDelete, id); e != nil {
		return -1, e
	}
	r, e := p.leader(id, noEpoch)
	if e != nil {
		return -1, e
	}
	if before == latestOffset {
		before = r.high
	}
	if before < 0 || before > r.high {
		return -1, kerr.OffsetOutOfRange
	}
	r.log.purge(before)
	return r.log.start, nil
}
