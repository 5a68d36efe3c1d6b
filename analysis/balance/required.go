package balance

import (
	"cmp"
	"slices"

	"baton/cluster/disk"
	"baton/internal/units"
)

// doRequired makes the changes that were asked for, whatever they cost. The largest partitions come first, because they are the hardest
// to place.
func (m *model) doRequired() error {
	var parts []*part
	for i := range m.parts {
		if p := &m.parts[i]; p.stays == free && m.needsChange(p) {
			parts = append(parts, p)
		}
	}
	slices.SortStableFunc(parts, func(a, b *part) int { return cmp.Compare(b.size, a.size) })
	for n, p := range parts {
		if n%reportEvery == 0 {
			m.report("placing replicas")
		}
		if m.options.evensOut() {
			m.repairRacks(p)
			continue
		}
		if m.options.Repair {
			m.replaceLost(p)
			continue
		}
		if err := cmp.Or(m.moveFromLeavers(p), m.changeFactor(p)); err != nil {
			return err
		}
	}
	if m.options.evensOut() {
		return nil
	}
	return m.checkRacks(parts)
}

// needsChange reports whether the partition is not yet as the options ask.
func (m *model) needsChange(p *part) bool {
	switch o := m.options; {
	case o.reviews:
		return false
	case o.evensOut():
		return m.isCrowded(p)
	case o.Factor > 0:
		return len(p.now) != o.Factor && p.stays != notSelected
	}
	return slices.ContainsFunc(p.now, func(r replica) bool { return m.leaves(p, r) })
}

func (m *model) moveFromLeavers(p *part) error {
	for i := range p.now {
		if m.brokers[p.now[i].broker].role != leaver {
			continue
		}
		r, _, found := m.bestPlace(p, i)
		if !found {
			return m.noPlace(p)
		}
		m.replace(p, i, r)
	}
	return nil
}

func (m *model) changeFactor(p *part) error {
	for len(p.now) < m.factorOf(p) {
		r, _, found := m.bestPlace(p, -1)
		if !found {
			return m.noPlace(p)
		}
		p.now = append(p.now, r)
		m.account(p, r, 1)
	}
	for len(p.now) > m.factorOf(p) {
		i := m.mostDispensable(p)
		m.account(p, p.now[i], -1)
		p.now = slices.Delete(p.now, i, i+1)
	}
	return nil
}

// bestPlaceUpTo is bestPlace among the brokers with at most some doubt. The rack counts most, then a leftover log, and then the load.
func (m *model) bestPlaceUpTo(doubt int, p *part, skip int) (best replica, bestGain int64, found bool) {
	fewest := 0
	m.work += int64(len(m.receivers))
	for _, b := range m.receivers {
		n := 2*m.neighbours(p, skip, b.rack) + int(oneIf(b.leftoverOf(p) != nil))
		if found && n > fewest || b.doubtFor(p) > doubt || !p.mayGet(b) {
			continue
		}
		r := p.replicaOn(b)
		if gain := b.evenGain(r.size, p.in, piece); m.fits(r) && (!found || n < fewest || gain > bestGain) {
			best, bestGain, fewest, found = r, gain, n, true
		}
	}
	return best, bestGain, found
}

// evenGain returns by how much the broker's cost falls if it has so much more. Inside of the bands, it prefers loads near the share.
func (b *broker) evenGain(size, in, count int64) int64 {
	gain := b.cost - b.replicaCost(size, in, count) + b.idleGain(in)
	for l, more := range [...]int64{diskLoad: size, inLoad: in, replicaLoad: count} {
		gain += (square(b.bands[l].deviation(b.load[l])) - square(b.bands[l].deviation(b.load[l]+more))) / 50
	}
	return gain
}

// mostDispensable returns the index of the replica to remove: one that is offline or out of sync, else one in the fullest rack,
// else a follower, and of these the one whose broker gains most.
func (m *model) mostDispensable(p *part) (best int) {
	var bestRank []int64
	for i, r := range p.now {
		b := &m.brokers[r.broker]
		rank := []int64{p.harm(b.id), int64(max(m.inRack(p.now, b.rack), 1)), oneIf(b.id != p.info.Leader),
			oneIf(r.broker != p.before[0].broker), b.evenGain(-r.size, -p.in, -piece)}
		if slices.Compare(rank, bestRank) >= 0 {
			best, bestRank = i, rank
		}
	}
	return best
}

func oneIf(is bool) int64 {
	if is {
		return 1
	}
	return 0
}

// noPlace returns why no broker can get another replica of a partition.
func (m *model) noPlace(p *part) error {
	var full []int32
	for _, b := range m.receivers {
		if p.mayGet(b) {
			full = append(full, b.id)
		}
	}
	switch {
	case len(full) > 0:
		return refuse("%s (%s) would fill a disk of %s beyond %d %%: add a broker or a disk, or delete data", p.name(), units.Size(p.size),
			brokerList(full), disk.CopyLimit)
	case len(m.options.To) > 0:
		return refuse("%s would have two replicas on one broker: add a broker without a replica of it to --to", p.name())
	}
	return refuse("%s needs %d brokers, and each that may receive it has a replica already%s: add a broker, or choose a lower factor with "+
		"`baton replication-factor`", p.name(), m.factorOf(p), m.exclusions())
}
