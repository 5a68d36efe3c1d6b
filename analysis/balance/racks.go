package balance

import (
	"cmp"
	"slices"
	"strings"
)

// This file has the rules for racks. A partition is even if no replica could move to a rack that has two fewer than its own. It gets less
// even if the loss of its fullest racks, however many, takes more replicas than before.

// racksOf returns in how many racks the replicas are.
func (m *model) racksOf(replicas []replica) (n int) {
	for i, r := range replicas {
		if rack := m.brokers[r.broker].rack; rack != noRack && m.inRack(replicas[:i], rack) == 0 {
			n++
		}
	}
	return n
}

// inRack returns how many of the replicas are in a rack. Brokers without a rack share none.
func (m *model) inRack(replicas []replica, rack int32) (n int) {
	for i := range replicas {
		if rack != noRack && m.brokers[replicas[i].broker].rack == rack {
			n++
		}
	}
	return n
}

// rackGain is positive if a move makes the partition more even, and negative if it makes it less even.
func (m *model) rackGain(p *part, from, to int32) int {
	if from == to {
		return 0
	}
	return m.inRack(p.now, from) - m.inRack(p.now, to) - 1
}

// isCrowded reports whether the brokers of the cluster would let the partition be more even.
func (m *model) isCrowded(p *part) bool {
	fullest := 0
	for _, r := range p.now {
		fullest = max(fullest, m.inRack(p.now, m.brokers[r.broker].rack))
	}
	for rack := 0; fullest > 1 && rack < len(m.racks); rack++ {
		if m.inRack(p.now, int32(rack)) < min(fullest-1, m.racks[rack]) {
			return true
		}
	}
	return false
}

// lessEven reports whether the replicas after a step are less even than those before. If their number changes, they are compared with
// the best that adding or removing replicas could reach.
func (m *model) lessEven(before, after []replica) bool {
	if len(m.racks) == 0 || m.racksOf(after) == len(after) {
		return false
	}
	had, has := m.rackCounts(before), m.rackCounts(after)
	for range len(before) - len(after) {
		had[slices.Index(had, slices.Max(had))]--
	}
	if len(after) > len(before) {
		spare := slices.DeleteFunc(slices.Clone(m.members), func(b *broker) bool { return on(before, b.index) >= 0 })
		for range min(len(after)-len(before), len(spare)) {
			best := slices.MinFunc(spare, func(a, b *broker) int { return cmp.Compare(had[a.rack], had[b.rack]) })
			had[best.rack]++
			spare = slices.DeleteFunc(spare, func(b *broker) bool { return b == best })
		}
	}
	slices.Sort(had)
	slices.Sort(has)
	more := 0
	for i := range slices.Backward(has) {
		if more += has[i] - had[i]; more > 0 {
			return true
		}
	}
	return false
}

// allLoseARack reports whether each of the partitions is in fewer racks than before.
func (m *model) allLoseARack(parts []*part) bool {
	return !slices.ContainsFunc(parts, func(p *part) bool { return m.racksOf(p.now) >= m.racksOf(p.before) })
}

// lackingRacks names the racks in which partitions have fewer replicas than before, or than in their other racks.
func (m *model) lackingRacks(parts []*part) string {
	lacks := make([]bool, m.allRacks)
	for _, p := range parts {
		had, has := m.rackCounts(p.before), m.rackCounts(p.now)
		for rack, n := range has {
			lacks[rack] = lacks[rack] || n < had[rack] || len(p.now) > len(p.before) && n == slices.Min(has[:len(m.racks)])
		}
	}
	var racks []string
	for i := range m.brokers {
		if b := &m.brokers[i]; b.rack != noRack && lacks[b.rack] {
			racks, lacks[b.rack] = append(racks, "rack "+b.rackName), false
		}
	}
	return cmp.Or(strings.Join(racks, " and in "), "the rack that lacks a replica")
}

// moreEven reports whether a step spreads a partition better over the racks.
func (m *model) moreEven(before, after []replica) bool {
	return m.racksOf(after) > m.racksOf(before) || len(after) == len(before) && m.lessEven(after, before) && !m.lessEven(before, after)
}

// rackCounts returns the number of replicas in each rack. A broker whose rack is unknown counts where Kafka would have placed its replica:
// in the emptiest one.
func (m *model) rackCounts(replicas []replica) []int {
	counts, unknown := make([]int, m.allRacks), 0
	for _, r := range replicas {
		if rack := m.brokers[r.broker].rack; rack != noRack {
			counts[rack]++
		} else {
			unknown++
		}
	}
	for range unknown {
		counts[slices.Index(counts, slices.Min(counts[:len(m.racks)]))]++
	}
	return counts
}

// evenLevel returns how many replicas an even partition has at least and at most in a rack with enough brokers.
func (m *model) evenLevel(factor int) (least, most int) {
	for level := 1; level <= factor; level++ {
		places := 0
		for _, brokers := range m.racks {
			places += min(brokers, level)
		}
		if places >= factor {
			return level - int(oneIf(places > factor)), level
		}
	}
	return factor, factor
}

// repairRacks moves replicas until the partition is even, as far as the racks have room.
func (m *model) repairRacks(p *part) {
	for m.isCrowded(p) {
		best, bestIndex, bestRank := replica{}, -1, [2]int64{}
		for i, old := range slices.Backward(p.now) { // the preferred leader stays if the gains are equal
			from := &m.brokers[old.broker]
			if from.role != member || m.inRack(p.now, from.rack) < 2 {
				continue
			}
			r, gain, found := m.bestPlace(p, i)
			rank := [2]int64{int64(m.rackGain(p, from.rack, m.brokers[r.broker].rack)), gain + from.evenGain(-old.size, -p.in, -piece)}
			if found && rank[0] > 0 && slices.Compare(rank[:], bestRank[:]) > 0 {
				best, bestIndex, bestRank = r, i, rank
			}
		}
		if bestIndex < 0 {
			return
		}
		m.replace(p, bestIndex, best)
		p.repaired = true
	}
}

// neighbours ranks a rack for a new replica that replaces the one with index skip; the lowest is best. It counts the replicas that stay
// there. Those that have yet to leave only break ties, so that each is replaced in its own rack.
func (m *model) neighbours(p *part, skip int, rack int32) (n int) {
	for i, r := range p.now {
		switch b := &m.brokers[r.broker]; {
		case i == skip || rack == noRack || b.rack != rack:
		case m.leaves(p, r):
			n++
		default:
			n += len(p.now)
		}
	}
	return n
}
