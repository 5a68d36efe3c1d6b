package server

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// StopReplica, v0-4: like LeaderAndIsr, answered with NONE for every partition. v0 has one partition per entry, v1-2
// a list of numbers, v3 and later structs. kmsg swaps two header fields of v4. That does not matter here: they are
// not used, and both orders have the same length.

func stopReplica(_ *request, req *kmsg.StopReplicaRequest, e *kerr.Error) kmsg.Response {
	resp := respond[*kmsg.StopReplicaResponse](req)
	resp.ErrorCode = codeOf(e)
	add := func(topic string, n int32) {
		resp.Partitions = append(resp.Partitions, kmsg.StopReplicaResponsePartition{Topic: topic, Partition: n, ErrorCode: resp.ErrorCode})
	}
	for _, t := range req.Topics {
		if req.Version == 0 {
			add(t.Topic, t.Partition)
		}
		for _, n := range t.Partitions {
			add(t.Topic, n)
		}
		for _, p := range t.PartitionStates {
			add(t.Topic, p.Partition)
		}
	}
	return resp
}
