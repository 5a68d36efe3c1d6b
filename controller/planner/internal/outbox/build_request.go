package outbox

import (
	"iter"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
)

// request starts a request, which is in flight from now on.
func (o *Outbox) request(kind api.RequestKind, b *cluster.Broker, q *brokerQueue) api.Request {
	o.seq++
	q.inFlight = &outstanding{seq: o.seq, kind: kind, sentAt: o.now}
	return api.Request{Kind: kind, Broker: b.ID, BrokerEpoch: b.Epoch, Conn: q.conn, Seq: o.seq, ControllerID: o.self.ID,
		ControllerEpoch: o.controllerEpoch}
}

// leaderAndISR builds a LeaderAndIsr for queued partitions, which have to be sorted by name.
func (o *Outbox) leaderAndISR(b *cluster.Broker, q *brokerQueue, due []int32) api.Request {
	return o.leaderAndISRWithout(b, q, due, &cluster.Slots{})
}

// leaderAndISRWithout builds a LeaderAndIsr for queued partitions, which have to be sorted by name, and moves them from the queue to the
// request in flight. A partition whose entry is not its current state also stays queued: one in withoutLeader, whose log the broker only
// opens, and one with the earlier of two epochs (two_epochs.go).
//
// A broker counts as a leader that knows its ISR from now on, and not from its response, because it may act on a request whose response is
// lost.
func (o *Outbox) leaderAndISRWithout(b *cluster.Broker, q *brokerQueue, due []int32, withoutLeader *cluster.Slots) api.Request {
	r := o.request(api.LeaderAndISR, b, q)
	q.waitsForLeadersSince = 0
	q.leaderAndISRSentAt = max(o.now, 1)
	q.takeTurn(leaderAndISRTurn)
	var leaders []int32
	var notCurrent cluster.Slots // they remain queued
	offline := o.offlineLists()
	r.Topics = o.topicStates(due, func(slot int32, p *cluster.Partition) *api.PartitionState {
		q.inFlight.items.Add(slot)
		if len(o.orphanedLogs) > 0 {
			o.sendOverOrphan(b.ID, q, slot)
		}
		row := o.stateToStopLeading(b.ID, q, p)
		if row == nil && q.unsent.Has(slot) {
			q.unsent.Remove(slot)
			q.inFlight.first.Add(slot)
		}
		if withoutLeader.Has(slot) {
			q.inFlight.withoutLeader.Add(slot)
			return leaderlessState(p, q.isNew.Has(slot))
		}
		if p.State.Leader == b.ID {
			o.leaderISRs.sent(slot)
			q.leads.Add(slot)
			if o.replaced.delays(slot) {
				o.epochs.add(slot) // it may have waited for its predecessor, so its followers wait from now on
			}
		} else if q.stopsLeading(b.ID, p) {
			q.inFlight.stops.Add(slot)
		}
		if !slices.Contains(leaders, p.State.Leader) {
			leaders = append(leaders, p.State.Leader)
		}
		if row != nil {
			notCurrent.Add(slot)
			return row
		}
		if !p.IsVisibleOn(b.ID) {
			return stateForRemoved(b.ID, p)
		}
		return o.rows.of(api.LeaderAndISR, slot, p, q.isNew.Has(slot), offline)
	})
	q.inFlight.named, q.inFlight.isNew = r.Topics, q.isNew.Clone()
	q.inFlight.isNew.RetainAll(&q.inFlight.items)
	q.leaderAndISR.RemoveAll(&q.inFlight.items)
	q.isNew.RemoveAll(&q.inFlight.items)
	q.leaderAndISR.AddAll(&notCurrent)
	if q.inFlight.withoutLeader.Len() > 0 {
		q.leaderAndISR.AddAll(&q.inFlight.withoutLeader)
		again := q.inFlight.isNew.Clone()
		again.RetainAll(&q.inFlight.withoutLeader)
		q.isNew.AddAll(&again)
	}
	for _, other := range o.image.Brokers() {
		if slices.Contains(leaders, other.ID) {
			r.Live = append(r.Live, *other)
		}
	}
	return r
}

// nextMetadata returns the body of the next UpdateMetadata for some pending partitions. It may have been built for another broker. Unless
// knowsOthers says that the broker has all other partitions, the body has only whole topics.
func (o *Outbox) nextMetadata(pending *cluster.Slots, knowsOthers bool) *metadataBody {
	kind := wholeTopics
	if knowsOthers {
		kind = singlePartitions
	}
	if b := o.bodies.builtFor(pending, kind); b != nil {
		return b
	}
	slots := o.finalStates(pending, knowsOthers)
	if b := o.bodies.containing(slots, knowsOthers); b != nil { // what differs between the brokers may not be part of this request
		return b
	}
	return o.buildBody(pending, kind, slots)
}

// sharedPart returns another broker's body that has most of what the next request would have, or nil. It has no partition that is new
// to this broker, because clients count the partitions of a topic.
func (o *Outbox) sharedPart(q *brokerQueue, pending *cluster.Slots) *metadataBody {
	for _, b := range o.bodies.kept {
		if b.kind == singlePartitions && 2*b.sent.Len() > min(pending.Len(), o.maxPartitions()) &&
			b.sent.SubsetOf(pending) && b.sent.SubsetOf(&q.inMetadata) {
			return b
		}
	}
	return nil
}

// buildBody collects the states of slots, which were chosen from pending and are sorted by name, and keeps them for other brokers. It
// leaves out states that ZooKeeper does not have.
func (o *Outbox) buildBody(pending *cluster.Slots, kind bodyKind, slots []int32) *metadataBody {
	b := &metadataBody{pending: pending.Clone(), kind: kind}
	slots = slices.DeleteFunc(slots, o.unwritten.Has)
	offline := o.offlineLists()
	b.topics = o.topicStates(slots, func(slot int32, p *cluster.Partition) *api.PartitionState {
		b.sent.Add(slot)
		return o.rows.of(api.UpdateMetadata, slot, p, false, offline)
	})
	o.bodies.keep(b)
	return b
}

// offlineLists returns Image.OfflineReplicas for many partitions in one step. Nearly all partitions with the same assignment share a list.
func (o *Outbox) offlineLists() func(*cluster.Partition) []int32 {
	lists := map[*partition.Assignment][]int32{}
	return func(p *cluster.Partition) []int32 {
		if len(p.FailedDirBrokers()) > 0 || p.VisibleAssignment() != p.Assignment {
			return o.image.OfflineReplicas(p)
		}
		list, ok := lists[p.Assignment]
		if !ok {
			list = o.image.OfflineReplicas(p)
			lists[p.Assignment] = list
		}
		return list
	}
}

// updateMetadata builds an UpdateMetadata request with the partitions in body, or with the live brokers only if body is nil. The partitions
// move from the queue to the request in flight.
func (o *Outbox) updateMetadata(b *cluster.Broker, q *brokerQueue, body *metadataBody) api.Request {
	if body == nil {
		return o.metadataRequest(b, q, &o.liveBrokers().body)
	}
	r := o.metadataRequest(b, q, body)
	q.takeTurn(metadataTurn)
	q.metadata.RemoveAll(&body.sent)
	q.overdueRest.RemoveAll(&body.sent)
	q.inFlight.items = body.sent.Clone()
	return r
}

// metadataRequest starts an UpdateMetadata request. A body gets the number of its first request, so no two bodies have the same.
func (o *Outbox) metadataRequest(b *cluster.Broker, q *brokerQueue, body *metadataBody) api.Request {
	r, live := o.request(api.UpdateMetadata, b, q), o.liveBrokers()
	if body.seq == 0 {
		body.seq = r.Seq
	}
	r.Topics, r.Live, r.Body = body.topics, live.brokers, body.seq
	q.inFlight.named = r.Topics
	q.inFlight.liveGeneration, q.inFlight.liveBrokers = o.liveGen, live.ids
	// Until the broker responds, it certainly knows only the brokers that are in both lists. If the response is lost, it may have either list,
	// and it ignores a leader that it does not know.
	if q.liveGeneration != o.liveGen {
		q.liveBrokers = live.common(q.liveBrokers)
	}
	return r
}

// common returns the given brokers that are also in the list. It returns a new map, because the queues of several brokers share theirs.
func (l *liveList) common(brokers map[int32]bool) map[int32]bool {
	inBoth := map[int32]bool{}
	for id := range brokers {
		if l.ids[id] {
			inBoth[id] = true
		}
	}
	return inBoth
}

// liveList is the list of live brokers as UpdateMetadata has it.
type liveList struct {
	gen     uint64
	brokers []cluster.Broker // the live brokers and Baton
	ids     map[int32]bool   // the ids of the live brokers, without Baton's
	body    metadataBody     // the body of an UpdateMetadata without partitions
}

// liveBrokers returns the list of live brokers, and builds it only after a change. It includes this Baton, because brokers and clients find
// the controller there. Requests share the list, so it is replaced, and never changed.
func (o *Outbox) liveBrokers() *liveList {
	if o.live.gen != o.liveGen {
		o.live = liveList{gen: o.liveGen, ids: map[int32]bool{}}
		for _, other := range o.image.Brokers() {
			o.live.brokers = append(o.live.brokers, *other)
			o.live.ids[other.ID] = true
		}
		o.live.brokers = append(o.live.brokers, o.Self())
	}
	return &o.live
}

// topicStates returns the entries of a request for partitions that are sorted by topic. They share one allocation. state is called exactly
// once for each partition, in order, because callers note in it what they send.
func (o *Outbox) topicStates(slots []int32, state func(slot int32, p *cluster.Partition) *api.PartitionState) []api.TopicStates {
	var last *cluster.Topic
	topics := 0
	for _, slot := range slots {
		if t, _ := o.image.At(slot); t != last {
			topics, last = topics+1, t
		}
	}
	out, all, first := make([]api.TopicStates, 0, topics), make([]*api.PartitionState, 0, len(slots)), 0
	last = nil
	for _, slot := range slots {
		t, p := o.image.At(slot)
		if t != last {
			out, first, last = append(out, api.TopicStates{Name: t.Name, ID: t.ID}), len(all), t
		}
		all = append(all, state(slot, p))
		out[len(out)-1].Partitions = all[first:len(all):len(all)]
	}
	return out
}

// partitionsOf iterates over the partitions in a request.
func partitionsOf(topics []api.TopicStates) iter.Seq[partition.ID] {
	return func(yield func(partition.ID) bool) {
		for _, t := range topics {
			for i := range t.Partitions {
				if !yield(partition.ID{Topic: t.Name, Number: t.Partitions[i].Number}) {
					return
				}
			}
		}
	}
}

// Self returns Baton's entry in the list of live brokers. If the brokers have racks, Baton gets the rack of one of them: with a rack of its
// own, or none, the brokers would place the replicas of the topics that they create badly.
func (o *Outbox) Self() cluster.Broker {
	self := o.self
	self.Rack, self.HasRack = "", false
	for _, b := range o.image.Brokers() {
		if b.HasRack {
			self.Rack, self.HasRack = b.Rack, true
			break
		}
	}
	return self
}

// stopReplica builds a StopReplica without delete. Its partitions move from the queue to the request in flight: stopReplicaReplied returns
// those that the broker did not stop, and requeue all of them if the request is lost or rejected. Those in except remain queued.
func (o *Outbox) stopReplica(b *cluster.Broker, q *brokerQueue, except *cluster.Slots) api.Request {
	r := o.request(api.StopReplica, b, q)
	q.takeTurn(stopReplicaTurn)
	most := o.stopReplicaLimit(q)
	due := make([]int32, 0, min(q.stopReplica.Len(), most))
	for slot := range q.stopReplica.AllExcept(except) {
		if len(due) == most {
			break
		}
		q.stopReplica.Remove(slot)
		if _, p := o.image.At(slot); p.Known {
			q.inFlight.items.Add(slot)
			q.stopped.Add(slot)
			due = append(due, slot)
		}
	}
	o.image.SortByName(due)
	offline := o.offlineLists()
	r.Topics = o.topicStates(due, func(slot int32, p *cluster.Partition) *api.PartitionState {
		if q.stopsWithoutEpoch {
			row := &api.PartitionState{Number: p.Number, State: p.State, Assignment: p.VisibleAssignment()}
			row.State.LeaderEpoch = epoch.UnknownLeader
			return row
		}
		return o.rows.of(api.StopReplica, slot, p, false, offline)
	})
	return r
}

// addPartition appends a partition. The caller adds partitions in order, so those of a topic follow each other.
func addPartition(r *api.Request, t *cluster.Topic, p api.PartitionState) {
	if n := len(r.Topics); n == 0 || r.Topics[n-1].Name != t.Name {
		r.Topics = append(r.Topics, api.TopicStates{Name: t.Name, ID: t.ID})
	}
	last := &r.Topics[len(r.Topics)-1]
	last.Partitions = append(last.Partitions, &p)
}
