package outbox

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/clock"
)

// Registration returns a number that is another one for each registration of a broker, 0 if the broker is not registered.
func (qs *queues) Registration(broker int32) int {
	if q := qs.byBroker[broker]; q != nil {
		return q.registration
	}
	return 0
}

// Registered reports whether a broker has a queue. In a machine that only answers questions, the brokers of the image have none.
func (qs *queues) Registered(broker int32) bool { return qs.byBroker[broker] != nil }

// Connected reports whether a broker can be sent requests.
func (qs *queues) Connected(broker int32) bool {
	return qs.Registered(broker) && qs.byBroker[broker].up
}

// UpToDate reports whether a broker is registered, and has confirmed the newest state of a partition.
func (qs *queues) UpToDate(broker, slot int32) bool {
	return qs.Registered(broker) && qs.byBroker[broker].isUpToDate(slot)
}

// LacksLeaderAndISR reports whether a broker is registered, and has not confirmed the newest LeaderAndIsr of a partition.
func (qs *queues) LacksLeaderAndISR(broker, slot int32) bool {
	return qs.Registered(broker) && qs.byBroker[broker].lacksLeaderAndISR(slot)
}

// HasAccepted reports whether a broker has its log of a partition open, and has answered the newest LeaderAndIsr for it.
func (qs *queues) HasAccepted(broker, slot int32) bool {
	q := qs.byBroker[broker]
	return q != nil && q.opened.Has(slot) && !q.unsent.Has(slot) && !q.lacksLeaderAndISR(slot)
}

// WasSentLeader reports whether a broker was sent a leader of a partition under its registration. A measurement has its own connection,
// and can overtake that request. So the replica may begin to fetch after it has answered that it knows no leader.
func (qs *queues) WasSentLeader(broker, slot int32) bool {
	return qs.Registered(broker) && qs.byBroker[broker].sentLeader.Has(slot)
}

// Ignores reports whether a broker has answered that it already knows the leader epoch that this controller has written for a partition.
func (qs *queues) Ignores(broker, slot int32) bool {
	return qs.Registered(broker) && qs.byBroker[broker].ignored.Has(slot)
}

// IsMeasurable reports whether a connected broker can be asked what a partition's log contains. It opens the log when it is sent
// LeaderAndIsr, and can only answer for topics that it knows from UpdateMetadata.
func (qs *queues) IsMeasurable(broker, slot int32) bool {
	q := qs.byBroker[broker]
	return q != nil && q.up && q.opened.Has(slot) && q.inMetadata.Has(slot)
}

// Measurable returns the partitions among slots whose logs a broker can be asked about: it is connected, has opened the log, and has the
// partition in its metadata.
func (qs *queues) Measurable(broker int32, slots *cluster.Slots) (out cluster.Slots) {
	if q := qs.byBroker[broker]; q != nil && q.up {
		out = slots.Clone()
		out.RetainAll(&q.opened)
		out.RetainAll(&q.inMetadata)
	}
	return out
}

// Backlog counts the partitions whose newest state a registered broker has not confirmed, and the requests that it has not answered: the
// one in flight, and one of each kind that will follow.
func (qs *queues) Backlog(broker int32) (partitions, requests int) {
	q := qs.byBroker[broker]
	partitions = max(q.leaderAndISR.Len(), q.metadata.Len(), q.removals.len(), q.deletions.Len())
	if q.inFlight != nil {
		partitions = max(partitions, q.inFlight.items.Len(), len(q.inFlight.removals), q.inFlight.deletions.Len())
	}
	metadata := q.metadata.Len() > 0 || q.deletions.Len() > 0 || !q.knowsLive()
	for _, due := range []bool{q.inFlight != nil, q.leaderAndISR.Len() > 0, metadata, q.stopReplica.Len() > 0, q.removals.len() > 0} {
		if due {
			requests++
		}
	}
	return partitions, requests
}

// Withholds reports whether a registered broker has answered everything, and lacks only states that it cannot be sent yet, or that
// it has rejected and gets again after a pause.
func (qs *queues) Withholds(broker int32) bool {
	q := qs.byBroker[broker]
	for slot := range q.leaderAndISR.AllExcept(&q.parked) {
		if _, rejected := q.delayed[qs.image.ID(slot)]; !rejected {
			return false
		}
	}
	_, requests := qs.Backlog(broker)
	return q.up && q.leaderAndISR.Len() > 0 && requests == 1
}

// KnownToAll reports whether all connected brokers have confirmed the metadata of some partitions, and their replicas LeaderAndIsr.
func (qs *queues) KnownToAll(slots *cluster.Slots) bool {
	for b, q := range qs.byBroker {
		if q.up && qs.LacksAny(b, slots) {
			return false
		}
	}
	return true
}

// LacksAny reports whether a registered broker has not confirmed the metadata of one of some partitions, or its LeaderAndIsr.
func (qs *queues) LacksAny(broker int32, slots *cluster.Slots) bool {
	q := qs.byBroker[broker]
	return q.metadata.Intersects(slots) || q.leaderAndISR.Intersects(slots) ||
		q.inFlight != nil && q.inFlight.kind != api.StopReplica && q.inFlight.items.Intersects(slots)
}

// Serves reports whether a broker answers, has its log of a partition open, and has not been told to stop it for its shutdown.
func (qs *queues) Serves(broker, slot int32) bool {
	q := qs.byBroker[broker]
	return qs.IsInTime(broker) && q.opened.Has(slot) && !(qs.image.ShuttingDown(broker) && (q.stopReplica.Has(slot) || q.stopped.Has(slot)))
}

// AllUpToDate reports whether no connected broker has pending updates for a partition.
func (qs *queues) AllUpToDate(p *cluster.Partition) bool {
	for _, q := range qs.byBroker {
		if q.up && !q.isUpToDate(p.Slot()) {
			return false
		}
	}
	return true
}

// Reach is how far the registered brokers know the partitions of a topic at all. Later states of these partitions do not change it.
type Reach struct {
	Missing        int // the replicas without a confirmed LeaderAndIsr, and for each broker the partitions that its metadata lacks
	Complete       int // the brokers whose metadata has all partitions
	UnawareLeaders int // the brokers that lead a partition for which they have not answered a LeaderAndIsr
	// LastNewLog is when a broker that lacks a replica has last created a log of any topic. New logs wait in one queue.
	LastNewLog clock.Millis
}

// ReachOf counts what the registered brokers have confirmed of a topic. The calls that create topics and partitions wait by it.
func (qs *queues) ReachOf(t *cluster.Topic) (r Reach) {
	for id, q := range qs.byBroker {
		complete, unaware := true, false
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if !q.inMetadata.Has(p.Slot()) {
				r.Missing, complete = r.Missing+1, false
			}
			if !q.opened.Has(p.Slot()) && slices.Contains(p.Assignment.Replicas, id) {
				r.Missing, unaware = r.Missing+1, unaware || p.State.Leader == id && q.lacksLeaderAndISR(p.Slot())
				r.LastNewLog = max(r.LastNewLog, q.createdLogAt)
			}
		}
		if complete {
			r.Complete++
		}
		if unaware {
			r.UnawareLeaders++
		}
	}
	return r
}

// slowAnswer is from when on a request without a response shows that its broker is busy.
const slowAnswer clock.Millis = 1_000

// IsSlow reports whether a broker takes long for its current request, or has just done so for another one. The work that a request causes,
// such as fetching for thousands of replicas, goes on after the response, so a broker stays slow for twice as long as it has needed.
func (qs *queues) IsSlow(broker int32) bool {
	q := qs.byBroker[broker]
	return q != nil && (qs.now < q.slowUntil || q.inFlight != nil && qs.now >= q.inFlight.sentAt+slowAnswer)
}
