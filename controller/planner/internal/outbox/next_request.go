package outbox

import (
	"math"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/clock"
	"baton/isr"
	"baton/partition"
)

// Progress is how far the decisions have come. Requests leave out states that are about to change, and wait for more while there is much to
// decide. The outbox only reads it, and only during the call of Next.
type Progress struct {
	Writing       *cluster.Slots    // partitions whose states are being written
	Pending       *cluster.Slots    // partitions that have to be decided
	Sliced        bool              // too many partitions were pending to decide them in one step
	Portion       *cluster.Slots    // planned changes that are sent together, when the last one is written; nil: none
	WritingTopics map[string]uint64 // not 0 for topics whose znodes are being written
	ElectsLeaders bool              // partitions that have lost their leader are pending, or new leaders are being written
	ShutdownWaits bool              // a broker waits for the answer to its ControlledShutdown
	LastSeq       uint64            // the requests get the numbers that follow
}

// building is what Next works with. It is only valid during that call, and is kept so that each step uses the same memory.
type building struct {
	progress  Progress
	undecided *cluster.Slots // the partitions that no request contains, because their states may be about to change
	together  cluster.Slots  // the partitions whose replaced and new leaders are both sent their requests in this step
	seq       uint64         // of the last request
	requests  []api.Request

	both     cluster.Slots // the memory of undecided, if that is more than the writes in flight
	skipped  cluster.Slots // the memory for undecided together with a broker's parked partitions
	sendable sendable      // see emptySendable
}

// backlog returns how many partitions are pending or being written.
func (pr *Progress) backlog() int { return pr.Pending.Len() + pr.Writing.Len() }

// createsPartitionsOf reports whether the first state of one of the topic's partitions is being written, or is about to be decided.
func (pr *Progress) createsPartitionsOf(t *cluster.Topic) bool {
	if len(t.Partitions) == 1 || pr.backlog() == 0 {
		return false
	}
	return slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool {
		return !p.Known && (pr.Writing.Has(p.Slot()) || pr.Pending.Has(p.Slot()))
	})
}

// manyPartitions is the number of partitions above which a change takes several transactions, so that it pays to wait for the rest.
const manyPartitions = 250

// Next returns the next request for each connected broker that has none in flight, and the facts that have come up. It ends a step.
//
// The order matters. First the queues get the changes of the step, and expired waits end, so that the requests see both. Replaced leaders
// and their successors are served before all other brokers, because they need two connections that are free at once. The timers come last,
// because they time what is still queued.
func (o *Outbox) Next(pr Progress) ([]api.Request, []Fact) {
	o.progress, o.seq, o.requests = pr, pr.LastSeq, nil
	o.Flush()
	o.ageEpochs()
	if o.elected.Len() > 0 && !o.bulk() && !o.anyBacklog() {
		o.elected.Clear()
	}
	o.findUndecided()
	o.sendReplaced()
	o.sendToFreeBrokers()
	for _, q := range o.byBroker {
		if q.up {
			o.timeTurns(q)
			o.timeNewLogs(q)
		}
	}
	return o.requests, o.takeFacts()
}

// findUndecided collects the partitions that requests leave out in this step, because their states may be about to change.
func (o *Outbox) findUndecided() {
	pr := &o.progress
	o.undecided = pr.Writing
	if pr.Sliced || o.unwritten.Len() > 0 || pr.Portion != nil {
		o.both.Copy(pr.Writing)
		o.both.AddAll(&o.unwritten)
		if pr.Portion != nil {
			o.both.AddAll(pr.Portion)
		}
		if pr.Sliced {
			o.both.AddAll(pr.Pending)
		}
		o.undecided = &o.both
	}
}

// sendToFreeBrokers builds at most one request for each connected broker that has none in flight, and does not back off.
func (o *Outbox) sendToFreeBrokers() {
	for _, stopping := range []bool{true, false} { // the successors of a broker that shuts down wait for its request
		for _, b := range o.image.Brokers() {
			q := o.byBroker[b.ID]
			if q == nil || !q.up || q.inFlight != nil || o.now < q.retryAt || o.image.ShuttingDown(b.ID) != stopping {
				continue
			}
			if r, ok := o.nextRequest(b, q); ok {
				o.requests = append(o.requests, r)
			}
		}
	}
}

// leaderAndISRDelay is how long, in milliseconds, a broker that was just sent LeaderAndIsr waits for the next request while more is being
// decided or written. Each request has a fixed cost for the broker and for Baton, and a broker failure would cause hundreds of them.
const leaderAndISRDelay clock.Millis = 20

// delaysRequest reports whether a broker's next request waits for more partitions.
func (o *Outbox) delaysRequest(q *brokerQueue) bool {
	return q.knowsAll && q.leaderAndISRSentAt > 0 && o.now-q.leaderAndISRSentAt < leaderAndISRDelay && o.bulk() && !o.hasLastLeaders(q)
}

// hasLastLeaders reports whether all new leaders are written, and a broker has to be sent some of them. Only smaller ISRs follow, so it
// does not wait for more.
func (o *Outbox) hasLastLeaders(q *brokerQueue) bool {
	return !o.progress.ElectsLeaders && o.elected.Intersects(&q.leaderAndISR)
}

// bulk reports whether there is more to decide than one step does, or many writes are in flight.
func (o *Outbox) bulk() bool {
	return o.progress.Sliced || o.progress.Writing.Len() > manyPartitions
}

// anyBacklog reports whether a broker that answers still has to be sent many new leader epochs.
func (o *Outbox) anyBacklog() bool {
	for id, q := range o.byBroker {
		if min(q.changed.Len(), q.leaderAndISR.Len()-q.parked.Len()) > manyPartitions && o.Answers(id) {
			return true
		}
	}
	return false
}

// nextRequest chooses in this order: the list of live brokers, if the broker has none yet or lacks a leader that it is about to follow;
// overdue requests (overdue.go); deletions; LeaderAndIsr; LeaderAndIsr that only opens logs; StopReplica with delete, where the metadata
// was sent; UpdateMetadata; StopReplica; a probe. A follower ignores a leader that is not in its list of live brokers and still reports
// success, so it would count as informed.
func (o *Outbox) nextRequest(b *cluster.Broker, q *brokerQueue) (api.Request, bool) {
	switch {
	case q.justRegistered && (q.liveGeneration == 0 || !q.knowsAll && o.hasMetadata(q)):
		return o.firstUpdateMetadata(b, q), true
	case q.liveGeneration == 0:
		return o.updateMetadata(b, q, nil), true
	case o.now < q.listsUntil, o.staysFree(b.ID, q):
		return api.Request{}, false
	}
	if r, ok := o.nextOverdue(b, q); ok {
		return r, true
	}
	switch {
	case q.deletions.Len() > 0:
		return o.metadataOfDeleted(b, q), true
	case q.justRegistered:
		if r, ok := o.firstLeaderAndISR(b, q); ok {
			return r, true
		}
	}
	return o.betweenRejected(b, q, o.nextUnrejected)
}

// betweenRejected lets the parts of rejected requests take turns with the requests of next, so that neither can keep the other waiting.
func (o *Outbox) betweenRejected(b *cluster.Broker, q *brokerQueue,
	next func(*cluster.Broker, *brokerQueue) (api.Request, bool)) (api.Request, bool) {
	if !q.lastWasPart {
		if r, ok := o.nextRejectedPart(b, q); ok {
			q.lastWasPart = true
			return r, true
		}
	}
	q.lastWasPart = false
	if r, ok := next(b, q); ok {
		return r, true
	}
	return o.nextRejectedPart(b, q)
}

// nextUnrejected chooses a request in the usual order of nextRequest, from LeaderAndIsr on, without the partitions that the broker has
// rejected. Metadata with new leaders may go first (metadata_pace.go). logsToOpen and dueRemovals have to run before sendableLeaderAndISR,
// because they end the withholdings and drop the removals that would keep a partition from being sent.
func (o *Outbox) nextUnrejected(b *cluster.Broker, q *brokerQueue) (api.Request, bool) {
	if r, ok := o.newLeaders(b, q); ok {
		return r, true
	}
	if o.metadataBeforeFollowing(q) {
		return o.updateMetadata(b, q, o.nextMetadata(&q.metadata, true)), true
	}
	if o.delaysRequest(q) {
		return api.Request{}, false
	}
	opens, removals := o.logsToOpen(b.ID, q), o.dueRemovals(b.ID, q)
	due, unknownLeader, awaitsLeaders := o.sendableLeaderAndISR(b.ID, q)
	switch {
	case awaitsLeaders:
	case unknownLeader:
		return o.updateMetadata(b, q, nil), true
	case len(due) > 0:
		return o.leaderAndISR(b, q, due), true
	case len(opens) > 0:
		return o.openLogs(b, q, opens), true
	case len(removals) > 0:
		return o.deleteReplicas(b, q, removals), true
	case !o.stopsFirst(q) && (o.hasMetadata(q) || q.liveGeneration != o.liveGen):
		if o.delaysMetadata(q) && (o.bulk() || q.metadata.Len() > manyPartitions && q.metadata.Intersects(o.progress.Writing)) {
			return api.Request{}, false
		}
		body, more := o.metadataOf(q, &q.metadata)
		if body.sent.Len() == 0 && o.hasMetadata(q) {
			break // all of it is being decided, and is sent after that; a probe does not wait for it
		}
		return o.partOfMetadata(b, q, body, more), true
	case q.stopReplica.Len() > 0 && o.now >= q.retryStopAt:
		o.dropStopReplicas(b.ID, q)
		if !q.stopReplica.SubsetOf(&o.unwritten) {
			return o.stopReplica(b, q, &o.unwritten), true
		}
	}
	if q.needsProbe() {
		return o.updateMetadata(b, q, nil), true
	}
	return api.Request{}, false
}

// stopsFirst reports whether a broker that shuts down is sent StopReplica now, while the ISRs without it are being written. A leader that
// writes the ISR itself would add a follower again that still fetches, and writes with acks=all would then wait for it.
func (o *Outbox) stopsFirst(q *brokerQueue) bool {
	return o.settings.LeadersWriteISR && o.now >= q.retryStopAt && q.stopReplica.Intersects(o.progress.Writing)
}

// finalStates returns the pending metadata that no write in flight and no pending decision is about to replace. So after a broker failure
// the old leaders are not sent once more before the new ones. A broker that was not sent every partition yet gets each topic as a whole.
// Otherwise its clients would see topics without some of their partitions, and a producer that counts them would send keys to other
// partitions. For the same reason, new partitions wait until all new partitions of their topic have a state.
func (o *Outbox) finalStates(pending *cluster.Slots, knowsOthers bool) []int32 {
	var final cluster.Slots
	last, most, creating := (*cluster.Topic)(nil), o.maxPartitions(), false
	for slot := range pending.AllExcept(o.undecided) {
		t, p := o.image.At(slot)
		if t != last {
			if final.Len() >= most {
				break
			}
			creating = o.progress.createsPartitionsOf(t)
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
	o.image.SortByName(out)
	return limited(o, out)
}

// sendableLeaderAndISR returns the entries of the next LeaderAndIsr, and whether one that can be sent now names a leader that is not in the
// broker's list of live brokers. Entries that no longer apply are dropped. Those whose leader is offline wait for the election. Those with
// a write in flight wait, too: ZooKeeper may already have more ISR members than the image, and a restarted leader that is sent the older
// ISR would acknowledge records without them. They are sent after the write's result, or after the election that the leader's restart
// causes.
//
// awaitsLeaders: the broker would only be sent partitions to follow, and more partitions wait for other brokers.
func (o *Outbox) sendableLeaderAndISR(broker int32, q *brokerQueue) (due []int32, unknownLeader, awaitsLeaders bool) {
	if q.leaderAndISR.Len() == 0 { // most brokers in most steps
		q.waitsForLeadersSince = 0
		return nil, false, false
	}
	if o.stillAwaitsLeaders(broker, q) {
		return nil, false, true
	}
	all := o.emptySendable()
	most, knowsLive := o.maxPartitionsFor(q), q.liveGeneration == o.liveGen
	leads, waits := false, false
	skipped := o.undecided
	enoughLogs := o.newLogsPerRequest(q)
	hasManyLogs := q.started && q.isNew.Len() > 2*enoughLogs
	if q.parked.Len() > 0 || hasManyLogs {
		o.skipped.Copy(skipped)
		o.skipped.AddAll(&q.parked)
		skipped = &o.skipped
	}
	for slot := range q.leaderAndISR.AllExcept(skipped) {
		if q.isolated.Has(slot) {
			continue
		}
		t, p := o.image.At(slot)
		ready, unknown := o.isSendable(broker, q, t, p, knowsLive)
		if !ready {
			continue
		}
		u := q.urgencyOf(broker, p)
		if hasManyLogs && u == followsNewLog {
			q.onlyFollowed.Add(slot)
		}
		if o.waitsForOther(broker, q, p) {
			waits, q.lastWaiting = true, slot
			all.writesWait = all.writesWait || u < noWriteWaits
			all.leadersWait = all.leadersWait || u <= followsNewLeader
			continue
		}
		leads = leads || p.State.Leader == broker || q.stopsLeading(broker, p)
		unknownLeader = unknownLeader || unknown
		if len(all.slots[u]) < most {
			all.slots[u] = append(all.slots[u], slot)
			if hasManyLogs && u >= leadsNewLog && len(all.slots[u]) == enoughLogs {
				o.skipNewLogs(q, u)
			}
		}
	}
	if waits && !leads && o.awaitsLeaders(q) {
		return nil, false, true
	}
	if all.othersWait = waits; !waits {
		q.waitsForLeadersSince = 0
	}
	return o.fillRequest(q, all), unknownLeader, false
}

// skipNewLogs ends the search for new logs of an urgency, and for less urgent ones, because the request is full of them. Otherwise each of
// the many requests of a large creation would look at all of its partitions.
func (o *Outbox) skipNewLogs(q *brokerQueue, u urgency) {
	logs := q.isNew.Clone()
	logs.RemoveAll(&q.opened)
	logs.RemoveAll(&q.leads)
	if u == followsNewLog {
		logs.RetainAll(&q.onlyFollowed)
	}
	o.skipped.AddAll(&logs)
}

// isSendable reports whether a queued LeaderAndIsr entry can be sent now, and whether its leader is missing in the broker's list of live
// brokers. knowsLive says that the broker has the current list. An entry that no longer applies is dropped, and one that may wait for long
// is parked, so that later steps skip it.
func (o *Outbox) isSendable(broker int32, q *brokerQueue, t *cluster.Topic, p *cluster.Partition,
	knowsLive bool) (ready, unknownLeader bool) {
	if !p.Known || !p.IsVisibleOn(broker) && !q.stopsLeading(broker, p) {
		q.dropLeaderAndISR(p.Slot())
		return false, false
	}
	leader := p.State.Leader
	isFollower := leader != isr.NoLeader && leader != broker
	if p.StateError() != "" || t.Held != "" || o.held.Has(p.Slot()) || o.isWithheld(broker, q, p) ||
		o.hasRestartedInISR(broker, p) || isFollower && o.image.Broker(leader) == nil {
		q.parked.Add(p.Slot()) // the entry is kept, because it may have to tell the broker that the replica is new
		return false, false
	}
	if o.mayReturnToISR(broker, q, p) || o.awaitsRetryOrRemoval(broker, q, t, p) || o.awaitsOrder(broker, p.Slot()) ||
		o.unwritten.Has(p.Slot()) {
		return false, false
	}
	return true, isFollower && !knowsLive && !q.liveBrokers[leader]
}

// awaitsRetryOrRemoval reports whether a partition is sent to a broker later: the broker has just rejected it, or has to delete an old
// replica first. A leader stops leading before it deletes its replica.
func (o *Outbox) awaitsRetryOrRemoval(broker int32, q *brokerQueue, t *cluster.Topic, p *cluster.Partition) bool {
	if len(q.delayed)+q.removals.len() == 0 {
		return false
	}
	id := partition.ID{Topic: t.Name, Number: p.Number}
	return q.delayed[id].until > o.now || q.removals.get(id) != nil && !q.stopsLeading(broker, p)
}

// dropStopReplicas drops the StopReplica entries of replicas that are not assigned to the broker any more, that it leads again, or that are
// online again after a storage error. Such a request would stop a replica that has to run, until its next leader epoch.
func (o *Outbox) dropStopReplicas(broker int32, q *brokerQueue) {
	for slot := range q.stopReplica.All() {
		_, p := o.image.At(slot)
		stops := o.image.ShuttingDown(broker) || slices.Contains(p.FailedDirBrokers(), broker)
		if !stops || !p.IsVisibleOn(broker) || p.State.Leader == broker {
			q.stopReplica.Remove(slot)
		}
	}
}

// maxPartitions returns how many partitions one request may name.
func (o *Outbox) maxPartitions() int {
	if o.settings.MaxPerRequest > 0 {
		return o.settings.MaxPerRequest
	}
	return math.MaxInt
}

// maxPartitionsFor returns how many partitions a request to one broker may name. The limit is lower after a large request was lost.
func (o *Outbox) maxPartitionsFor(q *brokerQueue) int {
	if q.maxPartitions > 0 {
		return min(q.maxPartitions, o.maxPartitions())
	}
	return o.maxPartitions()
}

func limited[T any](o *Outbox, list []T) []T { return firstOf(list, o.maxPartitions()) }
