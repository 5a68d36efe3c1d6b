package planner

import (
	"math"
	"slices"

	"baton/cluster"
	"baton/isr"
	"baton/partition"
)

// sendUpdates sends the next request to each connected broker that has none in flight.
func (bu *brokerUpdates) sendUpdates() {
	bu.flushAnnounced()
	bu.epochs.age(bu.m.now)
	bu.replaced.age(bu.m.now)
	undecided := bu.m.scheduler.beingWritten()
	if bu.m.scheduler.isSliced() || bu.m.logComparisons.isChecking() {
		bu.both.Copy(undecided)
		bu.m.logComparisons.addChecking(&bu.both)
		bu.m.scheduler.addDeferred(&bu.both)
		undecided = &bu.both
	}
	bu.undecided = undecided
	bu.sendReplaced()
	for _, stopping := range []bool{true, false} { // the successors of a broker that shuts down wait for its request
		for _, b := range bu.m.image.Brokers() {
			l := bu.byBroker[b.ID]
			if l == nil || !l.up || l.inFlight != nil || bu.m.now < l.retryAt || bu.m.image.ShuttingDown(b.ID) != stopping {
				continue
			}
			if r, ok := bu.nextRequest(b, l); ok {
				bu.m.plan.Requests = append(bu.m.plan.Requests, r)
			}
		}
	}
}

// metadataDelay is how long, in milliseconds, UpdateMetadata waits while there is LeaderAndIsr to send or more to decide, as after a broker
// failure. Clients find the new leaders through UpdateMetadata, but brokers copy all their metadata for each such request. If more partitions
// wait for it than are left to be decided, it may wait twice as long, to be sent with the rest.
const metadataDelay Millis = 500

// delaysMetadata reports whether a broker's UpdateMetadata still waits.
func (bu *brokerUpdates) delaysMetadata(l *pendingUpdates) bool {
	wait := metadataDelay
	if l.metadata.Len() > max(firstDecided, bu.m.scheduler.backlog()) {
		wait *= 2
	}
	if bu.shrinksOnly(l) {
		wait = isrShrinkDelay
	}
	return l.knowsAll && l.metadata.Len() > 0 && bu.m.now-l.metadataSince < wait
}

// leaderAndISRDelay is how long, in milliseconds, a broker that was just sent LeaderAndIsr waits for the next request while more is being decided
// or written. Each request has a fixed cost for the broker and for Baton, and a broker failure would cause hundreds of them.
const leaderAndISRDelay Millis = 20

// delaysRequest reports whether a broker's next request waits for more partitions.
func (bu *brokerUpdates) delaysRequest(l *pendingUpdates) bool {
	return l.knowsAll && l.leaderAndISRSentAt > 0 && bu.m.now-l.leaderAndISRSentAt < leaderAndISRDelay && bu.bulk()
}

// bulk reports whether there is more to decide than one step does, or many writes are in flight.
func (bu *brokerUpdates) bulk() bool {
	return bu.m.scheduler.isSliced() || bu.m.scheduler.beingWritten().Len() > firstDecided
}

// nextRequest chooses in this order: the list of live brokers, if the broker has none yet or lacks a leader that it is about to follow;
// deletions; UpdateMetadata that has waited for long enough; LeaderAndIsr; LeaderAndIsr that only opens logs; StopReplica with delete, where the
// metadata was sent; UpdateMetadata; StopReplica. A follower ignores a leader that is not in its list of live brokers and still reports success,
// so it would count as informed.
func (bu *brokerUpdates) nextRequest(b *cluster.Broker, l *pendingUpdates) (Request, bool) {
	switch {
	case l.justRegistered && (l.liveGeneration == 0 || !l.knowsAll && l.metadata.Len() > 0):
		return bu.firstUpdateMetadata(b, l), true
	case l.liveGeneration == 0:
		return bu.updateMetadata(b, l, nil), true
	case len(l.deletions) > 0:
		return bu.metadataOfDeleted(b, l), true
	case l.justRegistered:
		if r, ok := bu.firstLeaderAndISR(b, l); ok {
			return r, true
		}
	}
	if !l.lastWasPart {
		if r, ok := bu.nextRejectedPart(b, l); ok {
			l.lastWasPart = true
			return r, true
		}
	}
	l.lastWasPart = false
	if r, ok := bu.nextUnrejected(b, l); ok {
		return r, true
	}
	return bu.nextRejectedPart(b, l)
}

// nextUnrejected is nextRequest without partitions that were rejected.
func (bu *brokerUpdates) nextUnrejected(b *cluster.Broker, l *pendingUpdates) (Request, bool) {
	if news := bu.newLeaders(l); news != nil {
		return bu.updateMetadata(b, l, news), true
	}
	if bu.metadataBeforeFollowing(l) {
		return bu.updateMetadata(b, l, bu.nextMetadata(&l.metadata, true)), true
	}
	if bu.delaysRequest(l) {
		return Request{}, false
	}
	opens, removals := bu.logsToOpen(b.ID, l), bu.dueRemovals(b.ID, l)
	due, unknownLeader, awaitsLeaders := bu.sendableLeaderAndISR(b.ID, l)
	if awaitsLeaders {
		return Request{}, false
	}
	switch {
	case l.metadata.Len() == 0:
		l.metadataSince = 0
	case l.metadataSince == 0:
		l.metadataSince = max(bu.m.now, 1)
	}
	early := bu.delaysMetadata(l)
	switch {
	case unknownLeader:
		return bu.updateMetadata(b, l, nil), true
	case len(due) > 0:
		if !early {
			if news := bu.earlyMetadata(l); news != nil {
				return bu.updateMetadata(b, l, news), true
			}
		}
		return bu.leaderAndISR(b, l, due), true
	case len(opens) > 0:
		return bu.openLogs(b, l, opens), true
	case len(removals) > 0:
		return bu.deleteReplicas(b, l, removals), true
	case l.metadata.Len() > 0 || l.liveGeneration != bu.liveGen:
		if early && (bu.bulk() || l.metadata.Len() > firstDecided && l.metadata.Intersects(bu.m.scheduler.beingWritten())) {
			return Request{}, false
		}
		news := bu.nextMetadata(&l.metadata, l.knowsAll)
		if news.sent.Len() == 0 && l.metadata.Len() > 0 {
			return Request{}, false // all of it is being decided, and is sent after that
		}
		return bu.updateMetadata(b, l, news), true
	case l.stopReplica.Len() > 0 && bu.m.now >= l.retryStopAt:
		if bu.dropStopReplicas(b.ID, l); l.stopReplica.Len() > 0 {
			return bu.stopReplica(b, l), true
		}
	}
	return Request{}, false
}

// earlyMetadata returns the metadata that may be sent before LeaderAndIsr: that of partitions for which the broker has no LeaderAndIsr pending. It
// returns nil if there is none, and for a broker that was not sent every partition yet, because that one has no clients. If for more than half
// of these partitions no broker has a LeaderAndIsr pending, only they are sent: all brokers can then get the same request body, although at
// different times.
func (bu *brokerUpdates) earlyMetadata(l *pendingUpdates) *metadataBody {
	if !l.knowsAll {
		return nil
	}
	pending := l.metadata.Clone()
	pending.RetainAll(&l.inMetadata) // new partitions follow together: clients count the partitions of a topic
	pending.RemoveAll(bu.undecided)
	pending.RemoveAll(&l.leaderAndISR)
	all := pending.Clone()
	for _, o := range bu.byBroker {
		all.RemoveAll(&o.leaderAndISR)
	}
	if 2*all.Len() > pending.Len() {
		pending = all
	}
	for _, b := range bu.bodies {
		if b.full && 2*b.sent.Len() > pending.Len() && b.sent.SubsetOf(&pending) {
			return b
		}
	}
	if news := bu.nextMetadata(&pending, true); news.sent.Len() > 0 {
		return news
	}
	return nil
}

// finalStates returns the pending metadata that no write in flight and no pending decision is about to replace. So after a broker failure the
// old leaders are not sent once more before the new ones. A broker that was not sent every partition yet gets each topic as a whole. Otherwise
// its clients would see topics without some of their partitions, and a producer that counts them would send keys to other partitions. For the same
// reason, new partitions wait until all new partitions of their topic have a state.
func (bu *brokerUpdates) finalStates(pending *cluster.Slots, whole bool) []int32 {
	var news cluster.Slots
	last, most, creating := (*cluster.Topic)(nil), bu.maxPartitions(), false
	for slot := range pending.AllExcept(bu.undecided) {
		t, p := bu.m.image.At(slot)
		if t != last {
			if news.Len() >= most {
				break
			}
			creating = bu.m.scheduler.createsPartitionsOf(t)
		}
		if creating && p.State.LeaderEpoch == 0 && p.State.PartitionEpoch == 0 {
			last = t
			continue
		}
		news.Add(slot)
		if t != last && !whole {
			for i := range t.Partitions {
				if s := t.Partitions[i].Slot(); pending.Has(s) {
					news.Add(s)
				}
			}
		}
		last = t
	}
	out := news.List()
	bu.m.image.SortByName(out)
	return limited(bu.m, out)
}

// sendableLeaderAndISR returns the LeaderAndIsr entries that can be sent now, and whether one of them names a leader that is not in the broker's
// list of live brokers. Entries that no longer apply are dropped. Those whose leader is offline wait for the election. Those with a write in
// flight wait, too: ZooKeeper may already have more ISR members than the image, and a restarted leader that is sent the older ISR would
// acknowledge records without them. They are sent after the write's result, or after the election that the leader's restart causes.
//
// awaitsLeaders: the broker would only be sent partitions to follow, and more partitions wait for other brokers.
func (bu *brokerUpdates) sendableLeaderAndISR(broker int32, l *pendingUpdates) (due []int32, unknownLeader, awaitsLeaders bool) {
	most, knowsAll := bu.maxPartitionsFor(l), !slices.ContainsFunc(bu.m.image.Brokers(), func(b *cluster.Broker) bool { return !l.liveBrokers[b.ID] })
	due = make([]int32, 0, min(l.leaderAndISR.Len(), most))
	leads, waits := false, false
	for slot := range l.leaderAndISR.AllExcept(bu.undecided) {
		if l.suspects.Has(slot) {
			continue
		}
		t, p := bu.m.image.At(slot)
		ready, unknown := bu.isSendable(broker, l, t, p, knowsAll)
		if !ready {
			continue
		}
		if bu.waitsForOther(broker, l, p) {
			waits = true
			continue
		}
		leads = leads || p.State.Leader == broker || l.stopsLeading(broker, p)
		unknownLeader = unknownLeader || unknown
		if due = append(due, slot); len(due) == most {
			break
		}
	}
	if waits && !leads && bu.awaitsLeaders(l) {
		return nil, false, true
	}
	if !waits {
		l.waitsForLeadersSince = 0
	}
	bu.m.image.SortByName(due)
	return due, unknownLeader, false
}

// isSendable reports whether a LeaderAndIsr entry can be sent now, and whether its leader is missing in the broker's list of live brokers. An entry
// that no longer applies is dropped.
func (bu *brokerUpdates) isSendable(broker int32, l *pendingUpdates, t *cluster.Topic, p *cluster.Partition, knowsAll bool) (ready, unknownLeader bool) {
	if !p.Known || !p.IsVisibleOn(broker) && !l.stopsLeading(broker, p) {
		l.dropLeaderAndISR(p.Slot())
		return false, false
	}
	if p.StateError() != "" || t.Held != "" || bu.mustWait(broker, l, t, p) {
		return false, false // the entry is kept, because it may have to tell the broker that the replica is new
	}
	switch leader := p.State.Leader; leader {
	case isr.NoLeader:
	case broker:
		if bu.m.image.Restarted(p, broker) {
			return false, false
		}
	default:
		if bu.m.image.Broker(leader) == nil {
			return false, false
		}
		unknownLeader = !knowsAll && !l.liveBrokers[leader]
	}
	return true, unknownLeader
}

// mustWait reports whether a partition is sent to a broker later: its log is measured first, the broker has just rejected it, or has to delete an
// old replica first. A leader stops leading before it deletes its replica.
func (bu *brokerUpdates) mustWait(broker int32, l *pendingUpdates, t *cluster.Topic, p *cluster.Partition) bool {
	if len(l.awaitingMeasurement)+len(l.delayed)+len(l.removals) == 0 {
		return false
	}
	id := partition.ID{Topic: t.Name, Number: p.Number}
	return bu.awaitsMeasurement(broker, l, id, p) || l.delayed[id].until > bu.m.now || l.removals[id] != nil && !l.stopsLeading(broker, p)
}

// dropStopReplicas drops the StopReplica entries of replicas that are not assigned to the broker any more.
func (bu *brokerUpdates) dropStopReplicas(broker int32, l *pendingUpdates) {
	for slot := range l.stopReplica.All() {
		if _, p := bu.m.image.At(slot); !p.IsVisibleOn(broker) {
			l.stopReplica.Remove(slot)
		}
	}
}

// maxPartitions returns how many partitions one request may name.
func (bu *brokerUpdates) maxPartitions() int {
	if bu.m.settings.MaxPerRequest > 0 {
		return bu.m.settings.MaxPerRequest
	}
	return math.MaxInt
}

// maxPartitionsFor returns the same for one broker.
func (bu *brokerUpdates) maxPartitionsFor(l *pendingUpdates) int {
	if l.maxPartitions > 0 {
		return min(l.maxPartitions, bu.maxPartitions())
	}
	return bu.maxPartitions()
}

func limited[T any](m *Machine, list []T) []T {
	return list[:min(len(list), m.brokerUpdates.maxPartitions())]
}

// allUpToDate reports whether no connected broker has pending updates for a partition.
func (bu *brokerUpdates) allUpToDate(p *cluster.Partition) bool {
	for _, l := range bu.byBroker {
		if l.up && !l.isUpToDate(p.Slot()) {
			return false
		}
	}
	return true
}
