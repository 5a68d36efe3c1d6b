package simbroker

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const noOperations = math.MinInt32 // the client did not request authorized operations

// Metadata, v0-12, from the metadata cache. The nodes are the live brokers with an endpoint on the client's listener. The controller is
// the cached id, even if it is not among the nodes. A Metadata request does not create topics.
func metadata(p *process, r *request, req *kmsg.MetadataRequest) kmsg.Response {
	resp := respond[*kmsg.MetadataResponse](req)
	resp.ControllerID, resp.AuthorizedOperations = p.cache.controller, noOperations
	if p.clusterID != "" {
		resp.ClusterID = &p.clusterID
	}
	for _, b := range p.cache.nodes(r.listener) {
		n := kmsg.MetadataResponseBroker{NodeID: b.id, Rack: b.rack}
		n.Host, n.Port = hostPort(b.endpoints[r.listener])
		resp.Brokers = append(resp.Brokers, n)
	}
	if req.Topics == nil || req.Version == 0 && len(req.Topics) == 0 {
		for _, name := range slices.Sorted(maps.Keys(p.cache.sizes)) {
			if p.allowsTopic(r, kmsg.ACLOperationDescribe, name) {
				resp.Topics = append(resp.Topics, p.describe(name, r, req.IncludeTopicAuthorizedOperations))
			}
		}
		return resp
	}
	for _, t := range req.Topics {
		name, known := "", true
		if t.Topic != nil {
			name = *t.Topic
		} else {
			name, known = p.cache.names[t.TopicID]
		}
		if !known {
			out := kmsg.NewMetadataResponseTopic()
			out.TopicID, out.ErrorCode = t.TopicID, kerr.UnknownTopicID.Code
			resp.Topics = append(resp.Topics, out)
			continue
		}
		resp.Topics = append(resp.Topics, p.describe(name, r, req.IncludeTopicAuthorizedOperations))
	}
	return resp
}

func (c *cache) nodes(listener string) (out []liveBroker) {
	for _, b := range c.live {
		if b.endpoints[listener] != "" {
			out = append(out, b)
		}
	}
	slices.SortFunc(out, func(a, b liveBroker) int { return cmp.Compare(a.id, b.id) })
	return out
}

func (p *process) describe(name string, r *request, withOperations bool) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic = &name
	if p.kafka < v2_5 {
		out.AuthorizedOperations = 0
	}
	if !p.allowsTopic(r, kmsg.ACLOperationDescribe, name) {
		out.ErrorCode = kerr.TopicAuthorizationFailed.Code
		return out
	}
	if withOperations {
		out.AuthorizedOperations = p.topicOperations(r, name)
	}
	out.TopicID, out.IsInternal = p.cache.ids[name], name == "__consumer_offsets" || name == "__transaction_state"
	for id, ps := range p.cache.partitions {
		if id.Topic == name {
			out.Partitions = append(out.Partitions, p.describePartition(id, &ps, r))
		}
	}
	slices.SortFunc(out.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return cmp.Compare(a.Partition, b.Partition) })
	if len(out.Partitions) == 0 {
		out.ErrorCode = kerr.UnknownTopicOrPartition.Code
	}
	return out
}

func (p *process) describePartition(id partition.ID, ps *kmsg.UpdateMetadataRequestTopicPartition,
	r *request) kmsg.MetadataResponseTopicPartition {
	mp := kmsg.NewMetadataResponseTopicPartition()
	mp.Partition, mp.Leader, mp.LeaderEpoch = id.Number, ps.Leader, ps.LeaderEpoch
	mp.Replicas, mp.ISR, mp.OfflineReplicas = ps.Replicas, ps.ISR, ps.OfflineReplicas
	if p.cache.address(ps.Leader, r.listener) != "" {
		return mp
	}
	mp.ErrorCode, mp.Leader = kerr.LeaderNotAvailable.Code, -1
	// 2.4 checks whether the broker itself is alive, not the leader, and leaves out the leader epoch.
	alive := p.cache.alive(ps.Leader)
	if p.kafka < v2_5 {
		alive, mp.LeaderEpoch = p.cache.alive(p.opts.ID), noEpoch
	}
	if alive && r.Version >= 6 {
		mp.ErrorCode = kerr.ListenerNotFound.Code
	}
	return mp
}
