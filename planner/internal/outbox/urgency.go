package outbox

import "baton/cluster"

// If a broker has to be sent more states than one request has room for, those go first that let writes go on. The metadata of new leaders
// follows the first two levels; see metadata_pace.go.

// urgency is how long a partition's state can wait for a broker. Lower values go first.
type urgency int

const (
	changesLeader    urgency = iota // the broker starts or stops leading: until then no write succeeds, or writes are lost
	followsNewLeader                // it is in sync, so writes with acks=all wait until it fetches from the new leader
	keepsLeading                    // writes with acks=all may wait for a replica that has left the ISR, and its followers wait for it
	keepsFollowing                  // it is in sync, and its leader rejects its fetches until it has the new leader epoch
	noWriteWaits                    // it is not in sync, or probably has the state
	leadsNewLog                     // it creates the log of a new partition, which its followers wait for
	followsNewLog
	urgencies
)

// urgencyOf says how urgent a queued state is.
func (q *brokerQueue) urgencyOf(broker int32, p *cluster.Partition) urgency {
	leads, w := p.State.Leader == broker, q.workOf(p.Slot())
	switch {
	case q.stopsLeading(broker, p):
		return changesLeader
	case w == createLog && leads:
		return leadsNewLog
	case w == createLog:
		return followsNewLog
	case w == repeatState || !p.State.ISR.Has(broker):
		return noWriteWaits
	case q.elected.Has(p.Slot()) && leads:
		return changesLeader
	case q.elected.Has(p.Slot()):
		return followsNewLeader
	case leads:
		return keepsLeading
	}
	return keepsFollowing
}

// sendable is the states that a broker can be sent now.
type sendable struct {
	slots [urgencies][]int32
	// writesWait: more urgent states are about to follow, after another broker's answer or in the next portion of a controlled shutdown.
	writesWait bool
}

// fillRequest returns the most urgent states that one request has room for, sorted by name. A broker answers only when it has done all of a
// request, so many new logs neither join more urgent states, nor begin while those are about to follow. One log joins each request, or
// goes alone when it is overdue, so that they never wait for ever. The first request to a broker is not limited by time: the broker may
// have just started, and then keeps only the high watermarks of the replicas that it names.
func (o *Outbox) fillRequest(q *brokerQueue, s *sendable) (due []int32) {
	var load workload
	most := o.maxPartitionsFor(q)
	for u, slots := range s.slots {
		if q.started && urgency(u) == leadsNewLog && (len(due) > 0 || s.writesWait) {
			all := load
			all[createLog] += len(slots) + len(s.slots[followsNewLog])
			if q.expected(all) > requestTime/2 {
				if len(due) == 0 && !o.hasWaited(q.waitingSince[leaderAndISRTurn]) {
					return nil
				}
				most = min(most, len(due)+1)
			}
		}
		for _, slot := range slots {
			w := q.workOf(slot)
			if len(due) == most || q.started && q.isFull(load, w) {
				break
			}
			load[w]++
			due = append(due, slot)
		}
	}
	o.image.SortByName(due)
	return due
}
