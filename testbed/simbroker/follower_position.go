package simbroker

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// question is what a follower has to ask its leader, to find the offset from which it fetches.
type question int

const (
	forNothing  question = iota
	forEpochEnd          // before protocol 2.7, a Fetch response does not say where the logs diverge
	forLogStart          // after OFFSET_OUT_OF_RANGE
)

// positionRequest returns a request for followers that have a question, nil if none has one.
func (p *process) positionRequest(ready []*replica, plan *fetchPlan) kmsg.Request {
	ends := &kmsg.OffsetForLeaderEpochRequest{Version: 3, ReplicaID: p.opts.ID}
	for _, r := range ready {
		plan.sent[r.id] = position{r.leaderEpoch, r.log.end()}
		switch r.asks {
		case forEpochEnd:
			ends.Topics = append(ends.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: r.id.Topic,
				Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{
					{Partition: r.id.Number, CurrentLeaderEpoch: r.leaderEpoch, LeaderEpoch: r.log.lastEpoch()}}})
		case forLogStart:
			start := kmsg.ListOffsetsRequestTopicPartition{Partition: r.id.Number, CurrentLeaderEpoch: r.leaderEpoch, Timestamp: earliestOffset}
			return &kmsg.ListOffsetsRequest{Version: 5, ReplicaID: p.opts.ID,
				Topics: []kmsg.ListOffsetsRequestTopic{{Topic: r.id.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{start}}}}
		}
	}
	if len(ends.Topics) == 0 {
		return nil
	}
	return ends
}

// processPosition processes the response to a positionRequest.
func (p *process) processPosition(plan fetchPlan, resp kmsg.Response) {
	switch resp := resp.(type) {
	case *kmsg.OffsetForLeaderEpochResponse:
		for _, t := range resp.Topics {
			for _, pr := range t.Partitions {
				if r := p.unmoved(plan, t.Topic, pr.Partition); r != nil && !p.backOff(r, pr.ErrorCode) {
					p.takeEpochEnd(r, pr.LeaderEpoch, pr.EndOffset)
				}
			}
		}
	case *kmsg.ListOffsetsResponse:
		for _, t := range resp.Topics {
			for _, pr := range t.Partitions {
				if r := p.unmoved(plan, t.Topic, pr.Partition); r != nil && !p.backOff(r, pr.ErrorCode) {
					r.takeLogStart(pr.Offset)
				}
			}
		}
	}
}

// takeEpochEnd truncates the log. If the leader's epoch is not in the log, the follower asks again for its next older epoch (KIP-279).
func (p *process) takeEpochEnd(r *replica, epoch int32, end int64) {
	if epoch == noEpoch {
		r.log.truncate(r.high)
		r.asks = forNothing
		return
	}
	p.truncate(r, epoch, end)
	if last := r.log.lastEpoch(); last == noEpoch || last >= epoch {
		r.asks = forNothing
	}
}

// takeLogStart begins the log anew if the leader has purged all of its records.
func (r *replica) takeLogStart(start int64) {
	if r.asks = forNothing; start > r.log.end() {
		r.log.truncate(0)
		r.log.start, r.log.flushed, r.high = start, start, start
	}
}
