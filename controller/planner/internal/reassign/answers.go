package reassign

import (
	"slices"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
)

// A broker whose host has died stays registered and in sync until its session expires. So the ISR does not prove that the replicas which
// stay are there. Baton asks them first, and only then removes a replica from the ISR or the assignment. Until then nothing has changed,
// so no write waits, and nothing has to be undone if one of them has failed.
//
// The removed log is deleted when they have also accepted the leader epoch of that change.

const (
	// stayingWait is how long the end of a reassignment waits for the answer of a follower that stays.
	stayingWait api.Millis = waits.StayingReplicasMS
	// freshFor is how old the first answer of a round may be when the last one arrives.
	freshFor api.Millis = 1_000
)

// question asks some in-sync replicas whether they run. It takes rounds until one has all answers soon after each other, because a broker
// may have died while another one was awaited.
type question struct {
	since, askedAt api.Millis // the start of the first round, and of the current one
	round          int        // 0 before the first one
	after          uint64     // answers count for requests with a higher number
	awaited        isr.Set    // those that have not answered in this round
	silent         isr.Set    // those that have let a round reach its limit; later rounds do not wait for them
}

// ask begins or continues a question, and has the brokers probed that have not answered in this round. Callers repeat it until it is over.
// silent then has the brokers that have not answered within the limit. A round that has reached the limit, or has taken so long that its
// first answers prove nothing, is followed by another one.
func (rs *Reassignments) ask(q *question, p *cluster.Partition, brokers isr.Set, limit api.Millis) (silent isr.Set, over bool) {
	now := rs.env.Now
	if q.round == 0 {
		q.since, q.askedAt, q.round, q.after = now, now, 1, rs.env.Seq
	}
	silent = brokers.Filter(func(b int32) bool { return !rs.hasAnsweredRound(q, p, b) })
	for _, b := range silent {
		rs.env.Outbox.Probe(b, q.after)
	}
	q.awaited = silent.Filter(func(b int32) bool { return !q.silent.Has(b) })
	switch age := now - q.askedAt; {
	case len(q.awaited) > 0 && age < limit:
		return nil, false
	case len(q.awaited) == 0 && age <= max(freshFor, q.askedAt-q.since): // each round may take longer, so that slow brokers get through
		return silent, true
	}
	q.silent, q.askedAt, q.round, q.after = slices.Concat(q.silent, q.awaited), now, q.round+1, rs.env.Seq
	return rs.ask(q, p, brokers, limit)
}

// hasAnsweredRound reports whether a replica's broker has answered a request since the round began. One that has restarted does not count,
// because it may lack records until an election has compared its log. Nor does one that is proven to be stalled, which may answer although
// it cannot replicate.
func (rs *Reassignments) hasAnsweredRound(q *question, p *cluster.Partition, b int32) bool {
	status := rs.env.Image.ReplicaStatus(p, b)
	return (status == partition.Alive || status == partition.ShuttingDown) && rs.env.Outbox.HasAnsweredAfter(b, q.after) &&
		!rs.env.Image.BrokerState(b).Is(brokerstate.Stalled)
}

// hasAllAnswers reports whether the last awaited answer of a round has arrived.
func (rs *Reassignments) hasAllAnswers(q *question, id partition.ID) bool {
	p := rs.env.Image.Partition(id)
	return p != nil && len(q.awaited) > 0 && !q.awaited.Any(func(b int32) bool { return !rs.hasAnsweredRound(q, p, b) })
}

// shrinkQuestion is the question before a reassignment shrinks an ISR. It holds for one state of the partition.
type shrinkQuestion struct {
	question
	state epoch.Partition
}

// MayShrinkTo reports whether the replicas of a partition's next state have just answered. If not, they are asked, and the partition is
// decided again. After the limit, only the next leader has to answer: without it, the partition would have no working leader.
func (rs *Reassignments) MayShrinkTo(id partition.ID, p *cluster.Partition, next isr.LeaderAndISR) bool {
	q := rs.shrinks[id]
	if q == nil || q.state != p.State.PartitionEpoch {
		q = &shrinkQuestion{state: p.State.PartitionEpoch}
		rs.shrinks[id] = q
	}
	silent, over := rs.ask(&q.question, p, next.ISR, stayingWait)
	if over && silent.Has(next.Leader) {
		q.question = question{}
		rs.ask(&q.question, p, next.ISR, stayingWait)
		return false
	}
	if over {
		delete(rs.shrinks, id)
	}
	return over
}

// recheckShrinks has the partitions decided again whose questions have reached their limit, and drops those that are outdated.
func (rs *Reassignments) recheckShrinks() {
	for id, q := range rs.shrinks {
		switch p := rs.env.Image.Partition(id); {
		case p == nil || p.State.PartitionEpoch != q.state || !p.Assignment.Reassigning():
			delete(rs.shrinks, id)
		case rs.env.Now-q.askedAt >= stayingWait:
			rs.env.Scheduler.Recheck(id)
		}
	}
}

// ProbeAnswered has the partitions decided again whose questions have all answers.
func (rs *Reassignments) ProbeAnswered() {
	for id, q := range rs.shrinks {
		if rs.hasAllAnswers(&q.question, id) {
			rs.env.Scheduler.Recheck(id)
		}
	}
	for it := range rs.earlyEnds {
		if rs.hasAllAnswers(&it.end.question, it.ID) {
			rs.dropPace(it.ID.Topic) // the answers would be outdated by the topic's next turn
			rs.env.Scheduler.Recheck(it.ID)
		}
	}
}

// BrokerAnswered has the partitions decided again whose removed replicas can be deleted now.
func (rs *Reassignments) BrokerAnswered() {
	for id := range rs.work.Each(&rs.unanswered, func(w *removalWork) bool { return w.removals != nil && w.removals.unanswered }) {
		if p := rs.env.Image.Partition(id); p != nil && rs.stayingHaveAccepted(p) {
			rs.env.Scheduler.Recheck(id)
		}
	}
}

// hasAccepted reports whether a replica has accepted the current leader epoch.
func (rs *Reassignments) hasAccepted(p *cluster.Partition, b int32) bool {
	return rs.env.Image.EligibleForISR(p, b) && rs.env.Outbox.HasAccepted(b, p.Slot())
}

func (rs *Reassignments) stayingHaveAccepted(p *cluster.Partition) bool {
	return !p.State.ISR.Any(func(b int32) bool { return !rs.hasAccepted(p, b) })
}
