package balance

import (
	"cmp"
	"slices"

	"baton/cluster/disk"
	"baton/cluster/job"
)

// step is a partition with its final replicas.
type step struct {
	*part
	after   []replica
	urgency job.Urgency
	score   int64
}

// A job keeps the order of its ordinary steps, so a proposal divides these further.
const (
	repairsRack = job.Ordinary + iota
	ordinary
	// A new leader of an internal topic's partition has to load the state of groups or transactions, so these steps wait for all others.
	internalTopic
)

// orderSteps returns the partitions with other replicas, in an order in which no disk grows beyond its limit. A step needs room for its
// copies while the old replicas still exist. Partitions that find no room, or exceed Options.MaxBytes, get their old replicas back.
func (m *model) orderSteps() ([]*part, error) {
	m.report("ordering the steps")
	steps, bytes := []step{}, int64(0)
	for i := range m.parts {
		p := &m.parts[i]
		if p.reassigned() {
			steps, bytes = append(steps, step{part: p, after: p.inOldOrder()}), bytes+p.bytes()
		}
		if p.reassigned() || p.moved > 0 {
			m.assign(p, p.before)
		}
	}
	for i := range steps {
		s := &steps[i]
		s.urgency = m.urgencyOf(s)
		gain := m.gainOf(s)
		s.score = mulDiv(max(gain, 0), whole, m.diskShare.of(s.copiedBytes())+moveCharge)
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Or(cmp.Compare(a.urgency, b.urgency), cmp.Compare(b.score, a.score)) })
	m.limited = m.options.MaxBytes > 0 && bytes > m.options.MaxBytes
	order, left := m.play(steps)
	if len(left) > 0 && !m.limited {
		// An urgent step has taken the room that another one needs first. The search has made its moves in an order with room.
		for _, p := range order {
			m.assign(p, p.before)
		}
		slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.moved, b.moved) })
		order, left = m.play(steps)
		m.unordered = len(left) > 0
	}
	if m.unordered && !m.options.evensOut() && !m.options.Repair {
		return nil, noOrder(left[0].part)
	}
	return order, nil
}

func noOrder(p *part) error {
	return refuse("in no order of the steps does %s find room below %d %% of a disk: add a broker or a disk, or delete data",
		p.name(), disk.CopyLimit)
}

// play carries out the steps in their order, but lets a step wait until others have made room for it.
func (m *model) play(steps []step) (order []*part, left []step) {
	bytes := int64(0)
	for left = steps; ; {
		var waiting []step
		for i := range left {
			s := &left[i]
			if m.options.reviews {
				m.chooseDisks(s)
			}
			if !m.hasRoom(s) || m.limited && !m.isWorthBudget(s, m.options.MaxBytes-bytes) {
				waiting = append(waiting, *s)
				continue
			}
			m.assign(s.part, s.after)
			order, bytes = append(order, s.part), bytes+s.bytes()
		}
		if len(waiting) == len(left) {
			return order, left
		}
		left = waiting
	}
}

func (m *model) hasRoom(s *step) bool {
	return !slices.ContainsFunc(s.after, func(r replica) bool { return r.copied && !m.fits(r) })
}

// isWorthBudget reports whether a step belongs into a proposal that is cut. It has to help by itself, because the steps that it was
// planned with may be cut.
func (m *model) isWorthBudget(s *step, budget int64) bool {
	return s.copiedBytes() <= budget && (s.repaired || s.urgency <= job.RelievesDisk || m.gainOf(s) > 0)
}

func (s *step) copiedBytes() int64 { return (&part{now: s.after, size: s.size}).bytes() }

// removed returns the replicas that the step deletes.
func (s *step) removed() []replica {
	return slices.DeleteFunc(slices.Clone(s.before), func(r replica) bool { return on(s.after, r.broker) >= 0 })
}

// gainOf returns by how much the cost would fall if the step were the next one.
func (m *model) gainOf(s *step) (gain int64) {
	for _, r := range s.removed() {
		gain += m.brokers[r.broker].cost - m.brokers[r.broker].replicaCost(-r.size, -s.in, -piece)
	}
	for _, r := range s.after {
		if r.copied {
			gain += m.brokers[r.broker].cost - m.brokers[r.broker].replicaCost(r.size, s.in, piece)
		}
	}
	return gain
}

func (m *model) urgencyOf(s *step) job.Urgency {
	switch u := s.jobStep(m.idsOf(s.after)).Urgency(m.conditionOf(s.part)); {
	case u != job.Ordinary:
		return u
	case s.topic.internal:
		return internalTopic
	case slices.ContainsFunc(s.removed(), func(r replica) bool { return m.brokers[r.broker].disks[r.disk].OverLimit() }):
		return job.RelievesDisk
	case s.repaired:
		return repairsRack
	}
	return ordinary
}

// inOldOrder returns the partition's replicas so that those that stay keep their places, and new ones fill the gaps.
func (p *part) inOldOrder() []replica {
	added := slices.DeleteFunc(slices.Clone(p.now), func(r replica) bool { return !r.copied })
	out := make([]replica, 0, len(p.now))
	for _, r := range p.before {
		if on(p.now, r.broker) >= 0 {
			out = append(out, r)
		} else if len(added) > 0 {
			out, added = append(out, added[0]), added[1:]
		}
	}
	return append(out, added...)
}
