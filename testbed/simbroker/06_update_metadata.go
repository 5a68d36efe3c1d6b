package simbroker

import (
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// leaderDeleted is the leader of a partition whose topic is being deleted.
const leaderDeleted int32 = -2

// UpdateMetadata, v0-8. Partition states replace the cached ones, without a check of their epochs. The list of live brokers replaces
// the cached list.
func updateMetadata(p *process, from *request, req *kmsg.UpdateMetadataRequest) kmsg.Response {
	resp := respond[*kmsg.UpdateMetadataResponse](req)
	if resp.ErrorCode = p.checkControl(from, req.BrokerEpoch, req.ControllerEpoch, req.IsKRaftController); resp.ErrorCode != 0 {
		return resp
	}
	c := &p.cache
	c.controller = max(req.ControllerID, -1)
	clear(c.live)
	for i := range req.LiveBrokers {
		b := newLiveBroker(&req.LiveBrokers[i], req.Version)
		c.live[b.id] = b
	}
	for _, ps := range req.PartitionStates { // v0-4
		c.put(ps.Topic, ps)
	}
	for _, t := range req.TopicStates {
		for _, ps := range t.PartitionStates {
			c.put(t.Topic, ps)
		}
		if t.TopicID != ([16]byte{}) || p.kafka >= v3_1 { // v5-6 have no topic ids, which removes the cached id
			c.setTopicID(t.Topic, t.TopicID)
		}
		if c.sizes[t.Topic] == 0 {
			c.setTopicID(t.Topic, [16]byte{})
		}
	}
	p.wakeAll()
	return resp
}

func (c *cache) put(topic string, ps kmsg.UpdateMetadataRequestTopicPartition) {
	id, before := partition.ID{Topic: topic, Number: ps.Partition}, len(c.partitions)
	if ps.Leader == leaderDeleted {
		delete(c.partitions, id)
	} else {
		c.partitions[id] = ps
	}
	if c.sizes[topic] += len(c.partitions) - before; c.sizes[topic] == 0 {
		delete(c.sizes, topic)
	}
}

// setTopicID stores a topic id. A zero id removes the cached one.
func (c *cache) setTopicID(topic string, id [16]byte) {
	delete(c.names, c.ids[topic])
	if id == ([16]byte{}) {
		delete(c.ids, topic)
		return
	}
	c.ids[topic], c.names[id] = id, topic
}
