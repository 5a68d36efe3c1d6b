package outbox

import (
	"iter"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// builder builds requests from the image, and keeps what the requests to several brokers share.
type builder struct {
	*env
	*decisions
	queues    *queues
	carryOver *carryOver
	leaders   *Leaders

	seq            uint64 // of the last request
	live           liveList
	rows           sharedStates
	bodies         sharedBodies
	deletionBodies sharedBodies // their sets have the numbers of queues.deleted
}

// numberAfter gives the next requests the numbers that follow seq.
func (bu *builder) numberAfter(seq uint64) { bu.seq = seq }

// request starts a request, which is in flight from now on.
func (bu *builder) request(kind api.RequestKind, q *brokerQueue) api.Request {
	bu.seq++
	q.inFlight = &outstanding{seq: bu.seq, kind: kind, sentAt: bu.now}
	return api.Request{Kind: kind, Broker: q.id, BrokerEpoch: q.epoch, Conn: q.conn, Seq: bu.seq, ControllerID: bu.self.ID,
		ControllerEpoch: bu.controllerEpoch}
}

// leaderAndISR builds a LeaderAndIsr for queued partitions, which have to be sorted by name.
func (bu *builder) leaderAndISR(q *brokerQueue, due []int32) api.Request {
	return bu.leaderAndISRWithout(q, due, &cluster.Slots{})
}

// leaderAndISRWithout builds a LeaderAndIsr for queued partitions, which have to be sorted by name, and moves them from the queue to the
// request in flight. A partition whose entry is not its current state also stays queued: one in withoutLeader, whose log the broker only
// opens, and one with the earlier of two epochs (two_epochs.go).
//
// A broker counts as a leader that knows its ISR from now on, and not from its response, because it may act on a request whose response is
// lost.
func (bu *builder) leaderAndISRWithout(q *brokerQueue, due []int32, withoutLeader *cluster.Slots) api.Request {
	r := bu.request(api.LeaderAndISR, q)
	q.waitsForLeadersSince = 0
	q.leaderAndISRSentAt = max(bu.now, 1)
	q.takeTurn(leaderAndISRTurn)
	var leaders []int32
	var notCurrent cluster.Slots // they remain queued
	offline, hasOrphans := bu.offlineLists(), len(bu.carryOver.orphansOf(q.id)) > 0
	r.Topics = bu.topicStates(due, func(slot int32, p *cluster.Partition) *api.PartitionState {
		q.inFlight.items.Add(slot)
		if hasOrphans {
			bu.carryOver.sendOverOrphan(q, slot)
		}
		row := bu.leaders.stateToStopLeading(q, p)
		if row == nil && q.unsent.Has(slot) {
			q.unsent.Remove(slot)
			q.inFlight.first.Add(slot)
		}
		if withoutLeader.Has(slot) {
			q.inFlight.withoutLeader.Add(slot)
			return leaderlessState(p, q.isNew.Has(slot))
		}
		if p.State.Leader != isr.NoLeader {
			q.sentLeader.Add(slot)
		}
		if p.State.Leader == q.id {
			bu.leaders.leaderSent(slot)
			q.leads.Add(slot)
		} else if q.stopsLeading(p) {
			q.inFlight.stops.Add(slot)
		}
		if !slices.Contains(leaders, p.State.Leader) {
			leaders = append(leaders, p.State.Leader)
		}
		if row != nil {
			notCurrent.Add(slot)
			return row
		}
		if !p.IsVisibleOn(q.id) {
			return stateForRemoved(q.id, p)
		}
		return bu.rows.of(api.LeaderAndISR, slot, p, q.isNew.Has(slot), offline)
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
	for _, other := range bu.image.Brokers() {
		if slices.Contains(leaders, other.ID) {
			r.Live = append(r.Live, *other)
		}
	}
	return r
}

// nextMetadata returns the body of the next UpdateMetadata for some pending partitions. It may have been built for another broker. Unless
// knowsOthers says that the broker has all other partitions, the body has only whole topics.
func (bu *builder) nextMetadata(pending *cluster.Slots, knowsOthers bool) *metadataBody {
	kind := wholeTopics
	if knowsOthers {
		kind = singlePartitions
	}
	if b := bu.bodies.builtFor(pending, kind); b != nil {
		return b
	}
	slots := bu.finalStates(pending, knowsOthers)
	if b := bu.bodies.containing(slots, knowsOthers); b != nil { // what differs between the brokers may not be part of this request
		return b
	}
	return bu.buildBody(pending, kind, slots)
}

// finalStates returns the pending metadata that no write in flight and no pending decision is about to replace. So after a broker failure
// the old leaders are not sent once more before the new ones. A broker that was not sent every partition yet gets each topic as a whole.
// Otherwise its clients would see topics without some of their partitions, and a producer that counts them would send keys to other
// partitions. For the same reason, new partitions wait until all new partitions of their topic have a state.
func (bu *builder) finalStates(pending *cluster.Slots, knowsOthers bool) []int32 {
	var final cluster.Slots
	last, most, creating := (*cluster.Topic)(nil), bu.maxPartitions(), false
	for slot := range pending.AllExcept(bu.undecided) {
		t, p := bu.image.At(slot)
		if t != last {
			if final.Len() >= most {
				break
			}
			creating = bu.progress.createsPartitionsOf(t)
		}
		if creating && p.State.LeaderEpoch == 0 && p.State.PartitionEpoch == 0 {
			last = t
			continue
		}
		final.Add(slot)
		if t != last && !knowsOthers {
			for i := range t.Partitions {
				if s := t.Partitions[i].Slot(); pending.Has(s) {
					final.Add(s)
				}
			}
		}
		last = t
	}
	out := final.List()
	bu.image.SortByName(out)
	return firstOf(out, bu.maxPartitions())
}

// sharedPart returns another broker's body that has most of what the next request would have, or nil. It has no partition that is new
// to this broker, because clients count the partitions of a topic.
func (bu *builder) sharedPart(q *brokerQueue, pending *cluster.Slots) *metadataBody {
	for _, b := range bu.bodies.kept {
		if b.kind == singlePartitions && 2*b.sent.Len() > min(pending.Len(), bu.maxPartitions()) &&
			b.sent.SubsetOf(pending) && b.sent.SubsetOf(&q.inMetadata) {
			return b
		}
	}
	return nil
}

// buildBody collects the states of slots, which were chosen from pending and are sorted by name, and keeps them for other brokers. It
// leaves out states that ZooKeeper does not have.
func (bu *builder) buildBody(pending *cluster.Slots, kind bodyKind, slots []int32) *metadataBody {
	b := &metadataBody{pending: pending.Clone(), kind: kind}
	slots = slices.DeleteFunc(slots, bu.unwritten.Has)
	offline := bu.offlineLists()
	b.topics = bu.topicStates(slots, func(slot int32, p *cluster.Partition) *api.PartitionState {
		b.sent.Add(slot)
		return bu.rows.of(api.UpdateMetadata, slot, p, false, offline)
	})
	bu.bodies.keep(b)
	return b
}

// offlineLists returns Image.OfflineReplicas for many partitions in one step. Nearly all partitions with the same assignment share a list.
func (bu *builder) offlineLists() func(*cluster.Partition) []int32 {
	lists := map[*partition.Assignment][]int32{}
	return func(p *cluster.Partition) []int32 {
		if len(p.FailedDirBrokers()) > 0 || p.VisibleAssignment() != p.Assignment {
			return bu.image.OfflineReplicas(p)
		}
		list, ok := lists[p.Assignment]
		if !ok {
			list = bu.image.OfflineReplicas(p)
			lists[p.Assignment] = list
		}
		return list
	}
}

// updateMetadata builds an UpdateMetadata request with the partitions in body, or with the live brokers only if body is nil. The partitions
// move from the queue to the request in flight.
func (bu *builder) updateMetadata(q *brokerQueue, body *metadataBody) api.Request {
	if body == nil {
		return bu.metadataRequest(q, &bu.liveBrokers().body)
	}
	r := bu.metadataRequest(q, body)
	q.takeTurn(metadataTurn)
	q.metadata.RemoveAll(&body.sent)
	q.overdueRest.RemoveAll(&body.sent)
	q.inFlight.items = body.sent.Clone()
	return r
}

// metadataRequest starts an UpdateMetadata request. A body gets the number of its first request, so no two bodies have the same.
func (bu *builder) metadataRequest(q *brokerQueue, body *metadataBody) api.Request {
	r, live := bu.request(api.UpdateMetadata, q), bu.liveBrokers()
	if body.seq == 0 {
		body.seq = r.Seq
	}
	r.Topics, r.Live, r.Body = body.topics, live.brokers, body.seq
	q.inFlight.named = r.Topics
	q.inFlight.liveGeneration, q.inFlight.liveBrokers = bu.liveGen, live.ids
	// Until the broker responds, it certainly knows only the brokers that are in both lists. If the response is lost, it may have either list,
	// and it ignores a leader that it does not know.
	if !q.knowsLive() {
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
func (bu *builder) liveBrokers() *liveList {
	if bu.live.gen != bu.liveGen {
		bu.live = liveList{gen: bu.liveGen, ids: map[int32]bool{}}
		for _, other := range bu.image.Brokers() {
			bu.live.brokers = append(bu.live.brokers, *other)
			bu.live.ids[other.ID] = true
		}
		bu.live.brokers = append(bu.live.brokers, bu.Self())
	}
	return &bu.live
}

// topicStates returns the entries of a request for partitions that are sorted by topic. They share one allocation. state is called exactly
// once for each partition, in order, because callers note in it what they send.
func (bu *builder) topicStates(slots []int32, state func(slot int32, p *cluster.Partition) *api.PartitionState) []api.TopicStates {
	var last *cluster.Topic
	topics := 0
	for _, slot := range slots {
		if t, _ := bu.image.At(slot); t != last {
			topics, last = topics+1, t
		}
	}
	out, all, first := make([]api.TopicStates, 0, topics), make([]*api.PartitionState, 0, len(slots)), 0
	last = nil
	for _, slot := range slots {
		t, p := bu.image.At(slot)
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

// stopReplica builds a StopReplica without delete. Its partitions move from the queue to the request in flight: stopReplicaReplied returns
// those that the broker did not stop, and requeue all of them if the request is lost or rejected. Those in except remain queued.
func (bu *builder) stopReplica(q *brokerQueue, except *cluster.Slots) api.Request {
	r := bu.request(api.StopReplica, q)
	q.takeTurn(stopReplicaTurn)
	most := q.stopReplicaLimit()
	due := make([]int32, 0, min(q.stopReplica.Len(), most))
	for slot := range q.stopReplica.AllExcept(except) {
		if len(due) == most {
			break
		}
		q.stopReplica.Remove(slot)
		if _, p := bu.image.At(slot); p.Known {
			q.inFlight.items.Add(slot)
			q.stopped.Add(slot)
			due = append(due, slot)
		}
	}
	bu.image.SortByName(due)
	offline := bu.offlineLists()
	r.Topics = bu.topicStates(due, func(slot int32, p *cluster.Partition) *api.PartitionState {
		if q.stopsWithoutEpoch {
			row := &api.PartitionState{Number: p.Number, State: p.State, Assignment: p.VisibleAssignment()}
			row.State.LeaderEpoch = epoch.UnknownLeader
			return row
		}
		return bu.rows.of(api.StopReplica, slot, p, false, offline)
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
