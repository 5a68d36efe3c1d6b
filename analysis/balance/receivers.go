package balance

import (
	"math/bits"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
)

// This file chooses the receiver of a replica that has to be placed. The racks count most. Then come a spare, a copy that is running
// already, the doubts about the brokers, the receiver of the job that a repair replaces, their leftover logs, and last the load.

// heldUpAfter is how many seconds a step may wait for its receiver before that counts. It is enough to delete an old log.
const heldUpAfter = 10

// waitsForOperator is the highest doubt. It is about a receiver whose step would wait because of a leftover log.
const waitsForOperator = 1 << 30

// holdsUp reports whether a receiver does not take the copy of an open step. s may be nil.
func holdsUp(s *snapshot.PartitionStep, receiver int32) bool {
	return s.Open() && s.HeldUp != nil && s.HeldUp.Receiver == receiver && s.HeldUp.Seconds >= heldUpAfter
}

// addDoubts makes some receivers the last choice: those that may not lead, that an operator wants to empty, or that have held up a step.
// The doubt about the latter grows whenever that time doubles. So two of them get their turns, but ever more rarely.
func (m *model) addDoubts() {
	for _, b := range m.receivers {
		if wasEmptied(m.doc, b.id) && m.options.Due != nil || m.cancels != nil && m.options.Repair && slices.Contains(m.cancels.Leaving, b.id) ||
			!b.mayLead() {
			b.doubt = 1
		}
	}
	blame := func(id int32, seconds int64) {
		if b := m.broker(id); b != nil && m.options.Repair {
			b.doubt = max(b.doubt, 1+bits.Len64(uint64(max(seconds+59, 0)/60)))
		}
	}
	for _, b := range m.receivers {
		if m.options.Doubted == nil {
			break
		}
		if seconds, is := m.options.Doubted(b.id); is {
			blame(b.id, seconds)
		}
	}
	if m.cancels != nil {
		for _, p := range m.doc.AllPartitions() {
			if s := p.Step; s != nil && s.HeldUp != nil && holdsUp(s, s.HeldUp.Receiver) {
				blame(s.HeldUp.Receiver, s.HeldUp.Seconds)
			}
		}
	}
	for _, b := range m.receivers {
		m.doubts = append(m.doubts, b.doubt)
	}
	slices.Sort(m.doubts)
	m.doubts = slices.Compact(m.doubts)
}

// doubtFor is the doubt about the broker as the receiver of one partition.
func (b *broker) doubtFor(p *part) int {
	if b.leftoverOf(p).waits() {
		return waitsForOperator
	}
	return b.doubt
}

func (b *broker) mayLead() bool { return b.role == member && b.info.State().May(brokerstate.Lead) }

// bestPlace returns the best new replica for a partition that gives up the one with index skip, or none if that is negative.
func (m *model) bestPlace(p *part, skip int) (best replica, gain int64, found bool) {
	for _, id := range p.info.ISR {
		if b := m.broker(id); p.hasSpareOn(id) && b != nil && b.receives && p.mayGet(b) {
			if r := p.replicaOn(b); m.fits(r) && m.keepsRacks(p, skip, r) {
				return r, 0, true
			}
		}
	}
	if r, ok := m.runningCopy(p, skip); ok {
		return r, 0, true
	}
	crowd := func(r replica) int { return m.neighbours(p, skip, m.brokers[r.broker].rack) }
	for i, doubt := range m.doubts {
		if r, ok := m.plannedPlace(p, skip, func(b *broker) bool { return b.doubtFor(p) <= doubt }); ok {
			return r, 0, true
		}
		if r, g, ok := m.bestPlaceUpTo(doubt, p, skip); ok && (!found || crowd(r) < crowd(best)) {
			best, gain, found = r, g, true
		}
		if found && i < len(m.doubts)-1 && m.keepsRacks(p, skip, best) {
			break
		}
	}
	return best, gain, found
}

// plannedPlace returns a replica on a receiver that the replaced job has chosen for the partition, if that is still a good place.
func (m *model) plannedPlace(p *part, skip int, may func(*broker) bool) (replica, bool) {
	if !m.options.Repair || !p.info.Step.Open() {
		return replica{}, false
	}
	for _, id := range p.info.Step.After {
		if b := m.broker(id); b != nil && b.receives && p.info.Step.Adds(id) && p.mayGet(b) && may(b) {
			if r := p.replicaOn(b); m.fits(r) && m.keepsRacks(p, skip, r) {
				return r, true
			}
		}
	}
	return replica{}, false
}

// isPlanned reports whether a new replica is a spare, or one that the replaced job has chosen. The search leaves it there.
func (m *model) isPlanned(p *part, r replica) bool {
	return r.spare || m.options.Repair && p.info.Step.Adds(m.brokers[r.broker].id)
}

// runningCopy is plannedPlace for a copy that has begun, and that its receiver does not hold up.
func (m *model) runningCopy(p *part, skip int) (replica, bool) {
	return m.plannedPlace(p, skip, func(b *broker) bool {
		return slices.Contains(m.given.Topic(p.topic.Name).Partition(p.info.Number).Adding, b.id) && !holdsUp(p.info.Step, b.id) &&
			!b.leftoverOf(p).waits()
	})
}

// keepReliefs lets the running copies of the replaced job go on that take a replica from a full disk.
func (m *model) keepReliefs() {
	if m.cancels == nil || !m.options.Repair || !m.options.relieves() {
		return
	}
	for i := range m.parts {
		p := &m.parts[i]
		for j, old := range p.now {
			b := &m.brokers[old.broker]
			if v := &b.disks[old.disk]; p.info.Step.Removes(b.id) && v.wasFull && v.settled().OverLimit() && m.mayRelieve(p, old) {
				if r, ok := m.runningCopy(p, j); ok {
					m.replace(p, j, r)
				}
			}
		}
	}
}

// spareLastChoices gives another preferred leader to each partition that would get one which may not lead.
func (m *model) spareLastChoices(order []*part) {
	for _, p := range order {
		if r := p.now[p.leader]; !r.copied || m.brokers[r.broker].mayLead() {
			continue
		}
		if i := slices.IndexFunc(p.now, func(r replica) bool { return r.inSync && m.brokers[r.broker].mayLead() }); i >= 0 {
			m.accountLeader(p, -1)
			p.leader = int32(i)
			m.accountLeader(p, 1)
		}
	}
}
