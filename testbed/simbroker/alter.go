package simbroker

import (
	"cmp"
	"maps"
	"slices"

	"baton/kafka/wire"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterItem is one requested ISR change. A replica has at most one pending change. frozen means that the controller rejected it, so the
// leader requests no other change until its next leader epoch.
type alterItem struct {
	id             partition.ID
	topicID        [16]byte // at the time of the change: the topic may be recreated before it is sent
	isr            []int32
	expand         bool
	leaderEpoch    int32
	partitionEpoch int32
	frozen         bool
}

// alterQueue has at most one item per partition. The broker has at most one AlterPartition request in flight.
type alterQueue struct {
	items map[partition.ID]*alterItem
	busy  bool
}

const alterRetry = 50 * ms // after a top-level error

// alterISR requests an ISR change. If an earlier change of the partition, from an older leader epoch, is still queued, that one is sent
// first, and the caller tries again later.
func (p *process) alterISR(r *replica, isr []int32, expand bool) {
	if p.isr.items[r.id] != nil {
		return
	}
	r.pending = &alterItem{id: r.id, isr: isr, expand: expand, leaderEpoch: r.leaderEpoch, partitionEpoch: r.partitionEpoch}
	r.pending.topicID = p.cache.ids[r.id.Topic]
	if p.ibp < v2_7 {
		p.writeISR(r)
		return
	}
	p.isr.items[r.id] = r.pending
	p.sendAlters()
}

// sendAlters sends all queued changes, unless a request is in flight.
func (p *process) sendAlters() {
	if p.isr.busy || len(p.isr.items) == 0 {
		return
	}
	p.isr.busy = true
	sent := slices.SortedFunc(maps.Values(p.isr.items), func(a, b *alterItem) int { return partition.Compare(a.id, b.id) })
	ids := map[string][16]byte{}
	for _, it := range sent {
		ids[it.id.Topic] = cmp.Or(it.topicID, p.cache.ids[it.id.Topic])
	}
	broker := p.epoch
	p.alters.send(controllerCall{
		build: func(version versionsOf) (kmsg.Request, bool) {
			v, ok := version(wire.AlterPartition, alterVersions.in(p.ibp))
			return alterRequest(p.opts.ID, broker, v, sent, ids), ok
		},
		notController: func(resp kmsg.Response) bool { return alterNotController(resp.(*kmsg.AlterPartitionResponse)) },
		done:          func(resp kmsg.Response) { p.processAlterPartition(resp.(*kmsg.AlterPartitionResponse), sent, ids) },
	})
}

// alterRequest creates an AlterPartition request. v2+ name topics by id, so if one topic has no id, v1 is used. v3 has an epoch for
// each ISR member, which is -1 in ZooKeeper mode.
func alterRequest(broker int32, epoch int64, version int16, items []*alterItem, ids map[string][16]byte) kmsg.Request {
	for _, id := range ids {
		if id == ([16]byte{}) {
			version = min(version, 1)
		}
	}
	req := kmsg.NewPtrAlterPartitionRequest()
	req.Version, req.BrokerID, req.BrokerEpoch = version, broker, epoch
	for _, it := range items {
		n := len(req.Topics)
		if n == 0 || req.Topics[n-1].Topic != it.id.Topic {
			req.Topics = append(req.Topics, kmsg.AlterPartitionRequestTopic{Topic: it.id.Topic, TopicID: ids[it.id.Topic]})
			n++
		}
		ap := kmsg.AlterPartitionRequestTopicPartition{Partition: it.id.Number, LeaderEpoch: it.leaderEpoch, PartitionEpoch: it.partitionEpoch, NewISR: it.isr}
		for _, id := range it.isr {
			ap.NewEpochISR = append(ap.NewEpochISR, kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: id, BrokerEpoch: noBrokerEpoch})
		}
		req.Topics[n-1].Partitions = append(req.Topics[n-1].Partitions, ap)
	}
	return req
}

// alterNotController reports NOT_CONTROLLER, at the top level or for a partition. The channel then looks up the controller again.
func alterNotController(resp *kmsg.AlterPartitionResponse) bool {
	if resp.ErrorCode == kerr.NotController.Code {
		return true
	}
	for _, t := range resp.Topics {
		for _, ap := range t.Partitions {
			if ap.ErrorCode == kerr.NotController.Code {
				return true
			}
		}
	}
	return false
}

// processAlterPartition processes a response. Changes that it does not name remain queued and are sent again.
func (p *process) processAlterPartition(resp *kmsg.AlterPartitionResponse, sent []*alterItem, ids map[string][16]byte) {
	retry := func() {
		p.isr.busy = false
		p.sendAlters()
	}
	if resp.ErrorCode != 0 {
		p.logf("AlterPartition: %v", kerr.ErrorForCode(resp.ErrorCode))
		p.after(alterRetry, retry)
		return
	}
	requested := make(map[partition.ID]*alterItem, len(sent))
	for _, it := range sent {
		requested[it.id] = it
	}
	var changed []partition.ID
	for _, t := range resp.Topics {
		name := t.Topic
		if resp.Version >= 2 {
			name = nameOf(t.TopidID, ids)
		}
		for i := range t.Partitions {
			id := partition.ID{Topic: name, Number: t.Partitions[i].Partition}
			if it := requested[id]; it != nil && p.isr.items[id] == it {
				delete(p.isr.items, id)
				if p.processAlteredPartition(it, &t.Partitions[i]) {
					changed = append(changed, id)
				}
			}
		}
	}
	p.wakePartitions(changed)
	retry()
}

// nameOf returns the name of the topic with an id, "" if there is none.
func nameOf(id [16]byte, ids map[string][16]byte) string {
	for name, is := range ids {
		if is == id {
			return name
		}
	}
	return ""
}

// processAlteredPartition processes the result for one partition like a 3.3-3.9 leader. It reports whether the ISR has changed.
func (p *process) processAlteredPartition(it *alterItem, ap *kmsg.AlterPartitionResponseTopicPartition) (changed bool) {
	r := p.parts[it.id]
	if r == nil || r.role != leading || r.pending != it {
		return false // the broker has processed a newer LeaderAndIsr
	}
	switch ap.ErrorCode {
	case 0:
		if ap.LeaderEpoch != r.leaderEpoch || ap.PartitionEpoch < r.partitionEpoch {
			return false
		}
		r.isr, r.partitionEpoch, r.pending = slices.Clone(ap.ISR), ap.PartitionEpoch, nil
		p.advance(r)
		p.settleProduces(r)
		return true
	case kerr.OperationNotAttempted.Code, kerr.IneligibleReplica.Code:
		r.pending = nil // back to the committed ISR; a later fetch of the follower triggers a new request
		p.advance(r)
	case kerr.UnknownTopicOrPartition.Code, kerr.FencedLeaderEpoch.Code, kerr.InvalidUpdateVersion.Code,
		kerr.InvalidRequest.Code, kerr.UnknownTopicID.Code, codeNewLeaderElected:
		it.frozen = true // until the next leader epoch
		p.logf("%v: ISR frozen by %v", it.id, kerr.ErrorForCode(ap.ErrorCode))
	default:
		p.isr.items[it.id] = it // sent again at once
	}
	return false
}

const codeNewLeaderElected int16 = 108
