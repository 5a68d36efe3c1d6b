package simbroker

import (
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// StopReplica, v0-4. v0-2 have one delete flag and no leader epochs. If the broker or controller epoch is stale, the response names no
// partitions.
func stopReplica(p *process, from *request, req *kmsg.StopReplicaRequest) kmsg.Response {
	resp := respond[*kmsg.StopReplicaResponse](req)
	resp.ErrorCode = p.checkControl(from, req.BrokerEpoch, req.ControllerEpoch, req.IsKRaftController)
	if resp.ErrorCode == kerr.StaleBrokerEpoch.Code || resp.ErrorCode == kerr.StaleControllerEpoch.Code {
		return resp
	}
	for _, t := range req.Topics {
		for _, s := range stopStates(req, &t) {
			pc := kmsg.StopReplicaResponsePartition{Topic: t.Topic, Partition: s.Partition}
			if pc.ErrorCode = resp.ErrorCode; pc.ErrorCode == 0 {
				pc.ErrorCode = p.stopOne(partition.ID{Topic: t.Topic, Number: s.Partition}, s.LeaderEpoch, s.Delete)
			}
			resp.Partitions = append(resp.Partitions, pc)
		}
	}
	return resp
}

// stopStates converts all versions to the form of v3. If a partition is named twice, the last state is used, and the response has one
// result [observed 3.9.1].
func stopStates(req *kmsg.StopReplicaRequest, t *kmsg.StopReplicaRequestTopic) (out []kmsg.StopReplicaRequestTopicPartitionState) {
	all, index := allStopStates(req, t), map[int32]int{}
	for _, s := range all {
		if at, twice := index[s.Partition]; twice {
			out[at] = s
			continue
		}
		index[s.Partition] = len(out)
		out = append(out, s)
	}
	return out
}

func allStopStates(req *kmsg.StopReplicaRequest, t *kmsg.StopReplicaRequestTopic) []kmsg.StopReplicaRequestTopicPartitionState {
	var numbers []int32
	switch {
	case req.Version >= 3:
		return t.PartitionStates
	case req.Version == 0:
		numbers = []int32{t.Partition}
	default:
		numbers = t.Partitions
	}
	var out []kmsg.StopReplicaRequestTopicPartitionState
	for _, n := range numbers {
		out = append(out, kmsg.StopReplicaRequestTopicPartitionState{Partition: n, LeaderEpoch: epochUnknown, Delete: req.DeletePartitions})
	}
	return out
}

func (p *process) stopOne(id partition.ID, epoch int32, del bool) int16 {
	r := p.parts[id]
	if r == nil {
		// A log from before a restart is deleted all the same.
		if del {
			p.deleteLog(id)
		}
		return 0
	}
	switch {
	case r.offline && (del || p.kafka >= v2_6):
		return kerr.KafkaStorageError.Code
	case r.offline: // on newer brokers, these requests wait for their time-out [observed 2.4.1, 2.8.2]
		r.failProduces(kerr.KafkaStorageError)
	case epoch == epochDuringDelete || epoch == epochUnknown:
	case epoch < r.leaderEpoch, epoch == r.leaderEpoch && p.kafka < v3_4_1: // KAFKA-13972
		return kerr.FencedLeaderEpoch.Code
	}
	if del {
		p.release(r, idle)
		delete(p.parts, id)
		p.deleteLog(id)
		p.wake(id)
		return 0
	}
	// Only followers stop: a leader continues to lead until a LeaderAndIsr names the new leader.
	if r.role == following {
		r.role = idle
	}
	return 0
}
