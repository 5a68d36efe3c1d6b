package planner

import "baton/cluster"

// Clients find a new leader through UpdateMetadata. After a broker failure, most partitions keep their leader and only lose an in-sync replica, and
// ZooKeeper needs longer for them than for the new leaders. So brokers are sent the new leaders in one UpdateMetadata as soon as all of them are
// written, and the rest later. Brokers copy all their metadata for each such request, so this order must not lead to more requests. If it would, and
// the rest does not take long either, one request has everything.

// isrShrinkDelay is how long UpdateMetadata waits at most, while there is more to decide, if it has nothing but smaller ISRs and offline replicas.
const isrShrinkDelay = 10 * metadataDelay

// metadataNews says for the partitions in the pending metadata of brokers what has changed.
type metadataNews struct {
	leaders cluster.Slots // partitions with another leader
	others  cluster.Slots // partitions where more has changed than the ISR, which has shrunk, and which replicas are online
}

// forget drops a partition that does not exist any more.
func (n *metadataNews) forget(slot int32) {
	n.leaders.Remove(slot)
	n.others.Remove(slot)
}

// newLeader notes that a partition has another leader.
func (bu *brokerUpdates) newLeader(slot int32) { bu.news.leaders.Add(slot) }

// dropDelivered drops the partitions that no broker still has to be sent.
func (bu *brokerUpdates) dropDelivered() {
	if bu.news.leaders.Len()+bu.news.others.Len() == 0 {
		return
	}
	var pending cluster.Slots
	for _, l := range bu.byBroker {
		pending.AddAll(&l.metadata)
		if l.inFlight != nil && l.inFlight.kind == UpdateMetadata {
			pending.AddAll(&l.inFlight.items)
		}
	}
	pending.AddAll(&bu.announced)
	bu.news.leaders.RetainAll(&pending)
	bu.news.others.RetainAll(&pending)
}

// shrinksOnly reports whether a broker's pending metadata has nothing but smaller ISRs and offline replicas.
func (bu *brokerUpdates) shrinksOnly(l *pendingUpdates) bool {
	return l.liveGeneration == bu.liveGen && !bu.news.leaders.Intersects(&l.metadata) && !bu.news.others.Intersects(&l.metadata)
}

// newLeaders returns the metadata with the new leaders, if it is time to send only that to a broker: all new leaders are written, and the broker has
// been sent LeaderAndIsr for them.
func (bu *brokerUpdates) newLeaders(l *pendingUpdates) *metadataBody {
	if !l.knowsAll || bu.m.scheduler.electsLeaders() || !bu.news.leaders.Intersects(&l.metadata) || bu.news.leaders.Intersects(&l.leaderAndISR) {
		return nil
	}
	leaders := bu.news.leaders.Clone()
	leaders.RetainAll(&l.metadata)
	leaders.RetainAll(&l.inMetadata) // as in earlyMetadata
	leaders.RemoveAll(bu.undecided)
	if !l.sendsNewLeaders && !bu.precedeRest(l, leaders.Len()) {
		return nil
	}
	news := bu.sameMetadata(&leaders)
	if news == nil {
		news = bu.nextMetadata(&leaders, true)
	}
	if news.sent.Len() == 0 {
		return nil
	}
	l.newLeadersSentAt, l.sendsNewLeaders = max(bu.m.now, 1), news.sent.Len() < leaders.Len()
	return news
}

// metadataBeforeFollowing reports whether a broker is sent its metadata now, before the partitions that it will follow. During a controlled shutdown the
// old leader rejects its clients. They have to find the new one before its connections close, so they hear of it as soon as it leads.
func (bu *brokerUpdates) metadataBeforeFollowing(l *pendingUpdates) bool {
	if !bu.m.shutdowns.anyWaits() || !l.knowsAll || l.leaderAndISR.Len() == 0 || l.metadata.Len() > firstDecided || !bu.news.leaders.Intersects(&l.metadata) ||
		!l.metadata.SubsetOf(&l.inMetadata) || l.metadata.Intersects(bu.undecided) {
		return false
	}
	pending := l.metadata.Clone()
	return bu.confirmedByLeaders(&pending) && len(bu.finalStates(&l.metadata, true)) > 0
}

// precedeRest reports whether the new leaders are sent before the rest of a broker's pending metadata.
func (bu *brokerUpdates) precedeRest(l *pendingUpdates, leaders int) bool {
	all, left := l.metadata.Len(), bu.m.scheduler.backlog()
	if !bu.bulk() || l.metadataSince == 0 || l.newLeadersSentAt > 0 && bu.m.now-l.newLeadersSentAt < metadataDelay {
		return false
	}
	return exceedsDelay(bu.m.now-l.metadataSince, all, left) || bu.requests(leaders)+bu.requests(all-leaders) <= bu.requests(all)
}

// requests returns how many requests are needed for a number of partitions.
func (bu *brokerUpdates) requests(partitions int) int {
	most := bu.maxPartitions()
	return partitions/most + min(1, partitions%most)
}

// sameMetadata returns a body with exactly these partitions that was built for another broker, nil if there is none.
func (bu *brokerUpdates) sameMetadata(slots *cluster.Slots) *metadataBody {
	for _, b := range bu.bodies {
		if b.full && b.sent.Equal(slots) {
			return b
		}
	}
	return nil
}

// exceedsDelay reports whether UpdateMetadata would be due before all of it is written, at the pace since it began to wait. left is how many of the
// pending partitions are not written yet.
func exceedsDelay(waited Millis, pending, left int) bool {
	return waited*Millis(pending) >= 2*metadataDelay*Millis(pending-left)
}
