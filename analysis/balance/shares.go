package balance

import (
	"slices"
	"time"

	"baton/internal/units"
)

// Traffic causes copies only if it was observed for some time, and if the brokers have some on average.
const (
	leastObserved = time.Hour
	leastTraffic  = 100 * units.KB
)

// rackLimit has the least and the most of each load that the members in a rack can have.
type rackLimit struct {
	members     []*broker
	least, most amounts
}

// setBands computes each member's fair shares. They are equal, but the share of the disk is proportional to the capacity. A broker has at
// most one replica of a partition, and racks limit the shares further: with three replicas in three racks, each rack has one of everything.
func (m *model) setBands() {
	m.spaceKnown = !slices.ContainsFunc(m.members, func(b *broker) bool { return b.capacity == 0 })
	total, one, racks := m.totals()
	for _, l := range replicaLoads {
		weight, largest := func(*broker) int64 { return 1 }, int64(1)
		if l == diskLoad && m.spaceKnown {
			weight = func(b *broker) int64 { return b.capacity }
			for _, b := range m.members {
				largest = max(largest, b.capacity)
			}
		}
		ofBroker := func(b *broker, level int64) int64 { return min(mulDiv(level, weight(b), largest), one[l]) }
		ofRack := func(r *rackLimit, level int64) int64 {
			return min(max(sumAt(r.members, level, ofBroker), r.least[l]), r.most[l])
		}
		rackLevel := levelFor(total[l], racks, ofRack)
		for _, r := range racks {
			level := levelFor(ofRack(r, rackLevel), r.members, ofBroker)
			for _, b := range r.members {
				b.bands[l] = newBand(l, ofBroker(b, level))
			}
		}
	}
	n := int64(len(m.members))
	m.idleTraffic = m.whyTrafficIsIgnored(total[inLoad] / n)
	for _, b := range m.members {
		for _, l := range leaderLoads {
			b.bands[l] = newBand(l, total[l]/n)
		}
		b.setEntries()
		b.first = b.load
		m.busiest = max(m.busiest, b.load[inLoad])
		if m.idleTraffic != "" {
			b.idle = b.bands[inLoad]
			b.idle.scale = newScale(max(b.idle.share, leastTraffic)) // little traffic weighs little
			b.bands[inLoad].scale = 0
		}
		b.cost = b.replicaCost(0, 0, 0)
	}
	m.diskShare = newScale(max(total[diskLoad]/n, 10*floors[diskLoad]))
}

// whyTrafficIsIgnored returns why traffic causes no copies if a broker has so much on average, or "" if it does.
func (m *model) whyTrafficIsIgnored(mean int64) string {
	switch {
	case !m.options.evensOut(): // the copies are made anyway
	case m.observed() < leastObserved:
		return "it was observed for less than an hour"
	case mean < leastTraffic:
		return "it is below " + units.Rate(leastTraffic) + " for each broker"
	}
	return ""
}

// idleGain returns by how much more traffic would lower the broker's cost, if traffic counted. It is 0 if traffic does count.
func (b *broker) idleGain(in int64) int64 {
	return b.idle.cost(b.load[inLoad]) - b.idle.cost(b.load[inLoad]+in)
}

// scoreWithTraffic is score for a change that takes some traffic from one broker to another. While traffic causes no copies, a change has
// to pay both with and without it, and must not make a broker the busiest so far. Such traffic never keeps a disk full.
func (m *model) scoreWithTraffic(gain, bytes, in int64, old replica, to *broker) int64 {
	score := m.score(gain, bytes)
	if score == 0 || m.idleTraffic == "" {
		return score
	}
	from := &m.brokers[old.broker]
	overloads := func(b *broker, in int64) bool {
		return in > 0 && b.load[inLoad]+in > max(m.busiest, b.idle.high, leastTraffic/2)
	}
	score = m.score(gain+from.idleGain(-in)+to.idleGain(in), bytes)
	if overloads(to, in) || overloads(from, -in) {
		score = 0
	}
	return max(score, oneIf(from.disks[old.disk].OverLimit()))
}

func (m *model) observed() time.Duration {
	if m.doc.Load.Since.IsZero() {
		return 0
	}
	return max(m.doc.Load.Taken.Sub(m.doc.Load.Since), 0)
}

// totals returns the loads that the members share, those of one replica of every partition, and the limits of the racks with members.
func (m *model) totals() (total, one amounts, racks []*rackLimit) {
	for _, b := range m.members {
		i := slices.IndexFunc(racks, func(r *rackLimit) bool { return r.members[0].rack == b.rack })
		if i < 0 {
			i, racks = len(racks), append(racks, &rackLimit{})
		}
		racks[i].members = append(racks[i].members, b)
	}
	var fixed []replica // on bystanders
	for i := range m.parts {
		p := &m.parts[i]
		factor, size := m.factorOf(p), int64(0)
		fixed = fixed[:0]
		for _, r := range p.before {
			if size += r.size; m.brokers[r.broker].role == bystander {
				fixed = append(fixed, r)
			}
		}
		weights := amounts{diskLoad: size / int64(len(p.before)), inLoad: p.in, replicaLoad: piece}
		shared := max(factor-len(fixed), 0)
		total.add(&weights, shared)
		one.add(&weights, min(shared, 1))
		least, most := m.evenLevel(factor)
		for _, r := range racks {
			taken := m.inRack(fixed, r.members[0].rack)
			r.least.add(&weights, min(max(least-taken, 0), shared, len(r.members)))
			r.most.add(&weights, min(max(most-taken, 0), shared, len(r.members)))
		}
		if m.brokers[p.before[0].broker].role != bystander {
			total[leaderInLoad] += p.in
			total[leaderLoad] += piece
		}
	}
	return total, one, racks
}

// add adds some replicas with these weights.
func (a *amounts) add(weights *amounts, replicas int) {
	for l := range leaderInLoad {
		a[l] += int64(replicas) * weights[l]
	}
}

// factorOf returns the replication factor that a partition will have.
func (m *model) factorOf(p *part) int {
	if m.options.Factor > 0 && p.stays == free {
		return m.options.Factor
	}
	return len(p.before)
}

// levelFor returns the lowest level at which the amounts of the items add up to total. An amount must not fall when the level rises.
func levelFor[T any](total int64, items []T, amount func(T, int64) int64) int64 {
	low, high := int64(0), most
	for low < high {
		if mid := (low + high) / 2; sumAt(items, mid, amount) < total {
			low = mid + 1
		} else {
			high = mid
		}
	}
	return low
}

func sumAt[T any](items []T, level int64, amount func(T, int64) int64) (sum int64) {
	for _, item := range items {
		sum = min(sum+amount(item, level), most)
	}
	return sum
}
