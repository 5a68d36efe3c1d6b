package server

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// LeaderAndIsr, v0-7: only Kafka's own controller sends it, if it has the role and finds Baton registered as a
// broker. Baton has no replicas and does nothing. It answers NONE, because that controller would react to an error.
// v0-4 have topic names, v5 and later topic ids.

func leaderAndISR(_ *request, req *kmsg.LeaderAndISRRequest, e *kerr.Error) kmsg.Response {
	resp := respond[*kmsg.LeaderAndISRResponse](req)
	resp.ErrorCode = codeOf(e)
	for _, p := range req.PartitionStates {
		resp.Partitions = append(resp.Partitions, kmsg.LeaderAndISRResponseTopicPartition{Topic: p.Topic, Partition: p.Partition, ErrorCode: resp.ErrorCode})
	}
	for _, t := range req.TopicStates {
		out := kmsg.LeaderAndISRResponseTopic{TopicID: t.TopicID}
		for _, p := range t.PartitionStates {
			answer := kmsg.LeaderAndISRResponseTopicPartition{Topic: t.Topic, Partition: p.Partition, ErrorCode: resp.ErrorCode}
			if req.Version < 5 {
				resp.Partitions = append(resp.Partitions, answer)
			} else {
				out.Partitions = append(out.Partitions, answer)
			}
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}
