package outbox

import (
	"slices"

	"baton/cluster"
	"baton/isr"
	"baton/partition"
)

// selector finds the entries of a broker's queue that can be sent now.
type selector struct {
	*env
	*decisions
	carryOver *carryOver
	leaders   *Leaders

	// These are kept so that each step uses the same memory.
	skipped  cluster.Slots // undecided together with a broker's parked partitions
	sendable sendable      // see emptySendable
}

// sendableLeaderAndISR returns the entries of the next LeaderAndIsr, and whether one that can be sent now names a leader that is not in the
// broker's list of live brokers. Entries that no longer apply are dropped. Those whose leader is offline wait for the election. Those with
// a write in flight wait, too: ZooKeeper may already have more ISR members than the image, and a restarted leader that is sent the older
// ISR would acknowledge records without them. They are sent after the write's result, or after the election that the leader's restart
// causes.
//
// awaitsLeaders: the broker would only be sent partitions to follow, and more partitions wait for other brokers.
func (se *selector) sendableLeaderAndISR(q *brokerQueue) (due []int32, unknownLeader, awaitsLeaders bool) {
	if q.leaderAndISR.Len() == 0 { // most brokers in most steps
		q.waitsForLeadersSince = 0
		return nil, false, false
	}
	if se.leaders.stillAwaitsLeaders(q) {
		return nil, false, true
	}
	all := se.emptySendable()
	most, knowsLive := q.partitionLimit(), q.knowsLive()
	leads, waits := false, false
	skipped := se.undecided
	enoughLogs := q.newLogsPerRequest()
	hasManyLogs := q.started && q.isNew.Len() > 2*enoughLogs
	if q.parked.Len() > 0 || hasManyLogs {
		se.skipped.Copy(skipped)
		se.skipped.AddAll(&q.parked)
		skipped = &se.skipped
	}
	for slot := range q.leaderAndISR.AllExcept(skipped) {
		if q.isolated.Has(slot) {
			continue
		}
		t, p := se.image.At(slot)
		ready, unknown := se.isSendable(q, t, p, knowsLive)
		if !ready {
			continue
		}
		u := q.urgencyOf(p)
		if hasManyLogs && u == followsNewLog {
			q.onlyFollowed.Add(slot)
		}
		if se.leaders.waitsForOther(q, p) {
			waits, q.lastWaiting = true, slot
			all.writesWait = all.writesWait || u < noWriteWaits
			all.leadersWait = all.leadersWait || u <= followsNewLeader
			continue
		}
		leads = leads || p.State.Leader == q.id || q.stopsLeading(p)
		unknownLeader = unknownLeader || unknown
		if len(all.slots[u]) < most {
			all.slots[u] = append(all.slots[u], slot)
			if hasManyLogs && u >= leadsNewLog && len(all.slots[u]) == enoughLogs {
				se.skipNewLogs(q, u)
			}
		}
	}
	if waits && !leads && se.leaders.awaitsLeaders(q) {
		return nil, false, true
	}
	if all.othersWait = waits; !waits {
		q.waitsForLeadersSince = 0
	}
	return q.fillRequest(all), unknownLeader, false
}

// skipNewLogs ends the search for new logs of an urgency, and for less urgent ones, because the request is full of them. Otherwise each of
// the many requests of a large creation would look at all of its partitions.
func (se *selector) skipNewLogs(q *brokerQueue, u urgency) {
	logs := q.isNew.Clone()
	logs.RemoveAll(&q.opened)
	logs.RemoveAll(&q.leads)
	if u == followsNewLog {
		logs.RetainAll(&q.onlyFollowed)
	}
	se.skipped.AddAll(&logs)
}

// isSendable reports whether a queued LeaderAndIsr entry can be sent now, and whether its leader is missing in the broker's list of live
// brokers. knowsLive says that the broker has the current list. An entry that no longer applies is dropped, and one that may wait for long
// is parked, so that later steps skip it.
func (se *selector) isSendable(q *brokerQueue, t *cluster.Topic, p *cluster.Partition, knowsLive bool) (ready, unknownLeader bool) {
	if !p.Known || !p.IsVisibleOn(q.id) && !q.stopsLeading(p) {
		q.dropLeaderAndISR(p.Slot())
		return false, false
	}
	leader := p.State.Leader
	isFollower := leader != isr.NoLeader && leader != q.id
	if p.StateError() != "" || t.Held != "" || se.held.Has(p.Slot()) || q.isWithheld(p) ||
		se.hasRestartedInISR(q.id, p) || isFollower && se.image.Broker(leader) == nil {
		q.parked.Add(p.Slot()) // the entry is kept, because it may have to tell the broker that the replica is new
		return false, false
	}
	if se.leaders.mayReturnToISR(q, p) || q.awaitsRetryOrRemoval(t, p) || se.carryOver.awaitsOrder(q.id, p.Slot()) ||
		se.unwritten.Has(p.Slot()) {
		return false, false
	}
	return true, isFollower && !knowsLive && !q.liveBrokers[leader]
}

// canSend reports whether a partition's LeaderAndIsr is pending for a broker, and can be sent now.
func (se *selector) canSend(q *brokerQueue, t *cluster.Topic, p *cluster.Partition) bool {
	if !q.leaderAndISR.Has(p.Slot()) || q.isolated.Has(p.Slot()) {
		return false
	}
	ready, unknownLeader := se.isSendable(q, t, p, false)
	return ready && !unknownLeader
}

// awaitsRetryOrRemoval reports whether a partition is sent to a broker later: the broker has just rejected it, or has to delete an old
// replica first. A leader stops leading before it deletes its replica.
func (q *brokerQueue) awaitsRetryOrRemoval(t *cluster.Topic, p *cluster.Partition) bool {
	if len(q.delayed)+q.removals.len() == 0 {
		return false
	}
	id := partition.ID{Topic: t.Name, Number: p.Number}
	return q.delayed[id].until > q.now || q.removals.get(id) != nil && !q.stopsLeading(p)
}

// dropStopReplicas drops the StopReplica entries of replicas that are not assigned to the broker any more, that it leads again, or that are
// online again after a storage error. Such a request would stop a replica that has to run, until its next leader epoch.
func (q *brokerQueue) dropStopReplicas() {
	for slot := range q.stopReplica.All() {
		_, p := q.image.At(slot)
		stops := q.image.ShuttingDown(q.id) || slices.Contains(p.FailedDirBrokers(), q.id)
		if !stops || !p.IsVisibleOn(q.id) || p.State.Leader == q.id {
			q.stopReplica.Remove(slot)
		}
	}
}
