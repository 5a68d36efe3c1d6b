package simbroker

import (
	"slices"

	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// LeaderAndIsr, v0-7. v0-1 have no topic level, v5+ have topic ids in request and response. After a top-level error, the response also
// names every partition of the request.
func leaderAndISR(p *process, from *request, req *kmsg.LeaderAndISRRequest) kmsg.Response {
	resp := respond[*kmsg.LeaderAndISRResponse](req)
	resp.ErrorCode = p.checkControl(from, req.BrokerEpoch, req.ControllerEpoch, req.IsKRaftController)
	for _, t := range topicStates(req) {
		out := kmsg.LeaderAndISRResponseTopic{TopicID: t.TopicID}
		for _, ps := range p.uniqueStates(&t) {
			pc := kmsg.LeaderAndISRResponseTopicPartition{Topic: t.Topic, Partition: ps.Partition, ErrorCode: resp.ErrorCode}
			if resp.ErrorCode == 0 {
				pc.ErrorCode = p.processState(partition.ID{Topic: t.Topic, Number: ps.Partition}, ps, t.TopicID, req.IsKRaftController)
			}
			out.Partitions, resp.Partitions = append(out.Partitions, pc), append(resp.Partitions, pc)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// topicStates converts v0-1, which name the topic in each partition, to the later form.
func topicStates(req *kmsg.LeaderAndISRRequest) []kmsg.LeaderAndISRRequestTopicState {
	if req.Version >= 2 {
		return req.TopicStates
	}
	var out []kmsg.LeaderAndISRRequestTopicState
	for _, ps := range req.PartitionStates {
		out = append(out, kmsg.LeaderAndISRRequestTopicState{Topic: ps.Topic, PartitionStates: []kmsg.LeaderAndISRRequestTopicPartition{ps}})
	}
	return out
}

// uniqueStates removes duplicates of a partition: the last state with a higher leader epoch remains. Kafka checks all partitions before it
// changes any [observed 3.9.1].
func (p *process) uniqueStates(t *kmsg.LeaderAndISRRequestTopicState) (out []*kmsg.LeaderAndISRRequestTopicPartition) {
	index := map[int32]int{}
	for i := range t.PartitionStates {
		ps := &t.PartitionStates[i]
		at, twice := index[ps.Partition]
		if !twice {
			index[ps.Partition] = len(out)
			out = append(out, ps)
			continue
		}
		r := p.parts[partition.ID{Topic: t.Topic, Number: ps.Partition}]
		if r == nil || ps.LeaderEpoch > r.leaderEpoch {
			out[at] = ps
		}
	}
	return out
}

// processState processes one partition.
func (p *process) processState(id partition.ID, ps *kmsg.LeaderAndISRRequestTopicPartition, topicID [16]byte, kraft bool) int16 {
	r := p.parts[id]
	if r == nil {
		// Kafka keeps the Partition object even if the request fails. Its leader epoch is -1.
		r = &replica{id: id, leaderEpoch: -1, partitionEpoch: -1, leader: -1}
		p.parts[id] = r
	}
	if r.offline {
		return kerr.KafkaStorageError.Code
	}
	result := p.checkState(r, ps, topicID, kraft)
	if r.log == nil && p.kafka < v3_3 {
		// An old broker takes each partition of the request without an open log for one in a failed directory, also one that it has
		// rejected.
		p.markOffline(r)
	}
	return result
}

// checkState applies the state if the broker accepts it. The first matching case applies.
func (p *process) checkState(r *replica, ps *kmsg.LeaderAndISRRequestTopicPartition, topicID [16]byte, kraft bool) int16 {
	have, none := p.topicIDOf(r), [16]byte{}
	switch {
	case topicID != none && have != none && topicID != have:
		return kerr.InconsistentTopicID.Code
	case ps.LeaderEpoch > r.leaderEpoch:
		if !slices.Contains(ps.Replicas, p.opts.ID) {
			return kerr.UnknownTopicOrPartition.Code
		}
		return p.apply(r, ps, topicID)
	case ps.LeaderEpoch < r.leaderEpoch:
		return kerr.StaleControllerEpoch.Code
	case topicID != none && have == none && r.log != nil:
		r.log.topicID = topicID // topic ids arrive without a new epoch
		if p.kafka >= v3_0 {
			return 0
		}
	case topicID == none && have != none && ps.Leader != p.opts.ID && p.kafka >= v3_1:
		return 0 // the fetcher continues without the id
	case kraft:
		return p.apply(r, ps, topicID)
	}
	return kerr.StaleControllerEpoch.Code
}

// apply applies a partition's new state.
func (p *process) apply(r *replica, ps *kmsg.LeaderAndISRRequestTopicPartition, topicID [16]byte) int16 {
	known := ps.Leader == p.opts.ID || p.cache.alive(ps.Leader)
	// A state with a lower partition epoch is ignored, with success as the result.
	if known && ps.ZKVersion < r.partitionEpoch && p.kafka >= v3_3 {
		return 0
	}
	if err := p.openLog(r, ps, topicID); err != nil {
		p.markOffline(r)
		return kerr.KafkaStorageError.Code
	}
	switch {
	case ps.Leader == p.opts.ID:
		p.lead(r, ps)
	case known:
		p.follow(r, ps)
	default:
		// If the leader is -1 or not in the live list, the broker creates the log and returns success, but does not store the state or
		// its leader epoch. So the same request succeeds once the leader is known [observed 3.9.1].
		p.logf("%v: leader %d is not known, ignored", r.id, ps.Leader)
	}
	return 0
}
