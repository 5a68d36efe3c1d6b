package server

import (
	"context"

	"baton/controller/api"
	"baton/epoch"
	"baton/isr"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterPartition, v0-3: ISR changes that leaders request. v0-1 have topic names, v2 and later topic ids. v1 and later
// have the recovery state. v3 has the broker epochs of the ISR's members, which ZooKeeper mode ignores.
//
// The response always has the same topics and partitions as the request. A broker stops if it cannot parse the
// response, and repeats its request forever for a partition that is missing in it.

func alterPartition(ctx context.Context, r *request, req *kmsg.AlterPartitionRequest) (kmsg.Response, error) {
	r.noteLeader(r.connection, req.BrokerID)
	call := api.AlterPartition{Broker: req.BrokerID, BrokerEpoch: epoch.Broker(req.BrokerEpoch), Version: req.Version}
	for _, t := range req.Topics {
		for i := range t.Partitions {
			call.Items = append(call.Items, alterItem(req.Version, &t, &t.Partitions[i]))
		}
	}
	reply, err := callAs[api.AlterPartitionReply](ctx, r, call)
	if err != nil {
		return nil, err
	}
	resp := newAlterPartition(r, req, reply.Err)
	if reply.Err != nil {
		return resp, nil
	}
	if len(reply.Items) != len(call.Items) {
		resp.ErrorCode = kerr.UnknownServerError.Code
		return resp, nil
	}
	items := reply.Items
	for _, t := range req.Topics {
		out := kmsg.AlterPartitionResponseTopic{Topic: t.Topic, TopidID: t.TopicID}
		out.Partitions = make([]kmsg.AlterPartitionResponseTopicPartition, 0, len(t.Partitions))
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, alterPartitionResult(p.Partition, items[0]))
			items = items[1:]
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}

func alterItem(version int16, t *kmsg.AlterPartitionRequestTopic, p *kmsg.AlterPartitionRequestTopicPartition) api.AlterItem {
	members := make(isr.Set, 0, len(p.NewISR)+len(p.NewEpochISR))
	members = append(members, p.NewISR...)
	for _, m := range p.NewEpochISR {
		members = append(members, m.BrokerID)
	}
	item := api.AlterItem{Topic: t.Topic, TopicID: t.TopicID, Number: p.Partition, Request: isr.AlterRequest{
		LeaderEpoch: epoch.Leader(p.LeaderEpoch), PartitionEpoch: epoch.Partition(p.PartitionEpoch), ISR: members,
	}}
	if version >= 1 {
		item.Request.Recovery = isr.Recovery(p.LeaderRecoveryState)
	}
	return item
}

func alterPartitionResult(number int32, re api.AlterItemReply) kmsg.AlterPartitionResponseTopicPartition {
	p := kmsg.AlterPartitionResponseTopicPartition{Partition: number, ErrorCode: codeOf(re.Err)}
	if re.Err == nil {
		p.LeaderID, p.LeaderEpoch = re.State.Leader, int32(re.State.LeaderEpoch)
		p.ISR = append(p.ISR, re.State.ISR...)
		p.LeaderRecoveryState, p.PartitionEpoch = int8(re.State.Recovery), int32(re.State.PartitionEpoch)
	}
	return p
}

func newAlterPartition(_ *request, req *kmsg.AlterPartitionRequest, e *kerr.Error) *kmsg.AlterPartitionResponse {
	return &kmsg.AlterPartitionResponse{Version: req.Version, ErrorCode: codeOf(e)}
}
