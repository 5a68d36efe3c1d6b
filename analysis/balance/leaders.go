package balance

// elector chooses preferred leaders.
type elector struct {
	*model
	price int64 // of each partition that gets another preferred leader
}

// handoff is a change of a partition's preferred leader to the replica at a place.
type handoff struct {
	place
	from, to  *broker
	in, price int64
}

// chooseLeaders evens out the loads of the leaders. If replicas change anyway, it also does so for small gains.
func (m *model) chooseLeaders(reassigns bool) {
	m.countLeaders()
	if m.options.replaces() || !reassigns && m.outside(leaderLoads, startDistance) == 0 {
		return
	}
	e := &elector{m, min(percent/5, m.members[0].bands[leaderLoad].scale.of(piece)/16+1)}
	if gain := m.improve(leaderLoads, e.changeLeaders, e.changeInChains); !reassigns && gain < leastGain {
		for i := range m.parts {
			m.parts[i].leader = 0
		}
		m.countLeaders()
	}
}

// mayLead reports whether the replica with index i may become the preferred leader. Unless the proposal evens out the load, only the
// partitions that lose their preferred leader get another one.
func (m *model) mayLead(p *part, i int) bool {
	if p.stays != free || !m.options.evensOut() && p.now[0].broker == p.before[0].broker {
		return false
	}
	first, r := p.now[0], p.now[i]
	return i == 0 || r.inSync && m.brokers[r.broker].mayLead() && m.brokers[first.broker].role == member
}

func (e *elector) handoff(at place) handoff {
	p := &e.parts[at.part]
	h := handoff{place: at, from: &e.brokers[p.now[p.leader].broker], to: &e.brokers[p.now[at.index].broker], in: p.in}
	switch p.before[0].broker {
	case h.from.index:
		h.price = e.price
	case h.to.index:
		h.price = -e.price
	}
	return h
}

func (e *elector) apply(at place) {
	p := &e.parts[at.part]
	e.accountLeader(p, -1)
	p.leader = at.index
	e.accountLeader(p, 1)
}

// gain returns by how much the cost of the broker's leaders falls if it leads so much more.
func (b *broker) gain(in, count int64) int64 { return b.leaderCost(0, 0) - b.leaderCost(in, count) }

// changeLeaders changes the leaders of single partitions.
func (e *elector) changeLeaders() bool {
	best := func(item int) (best place, bestGain int64) {
		p := &e.parts[item]
		for i := range p.now {
			if int32(i) == p.leader || !e.mayLead(p, i) {
				continue
			}
			e.work++
			h := e.handoff(place{int32(item), int32(i)})
			if gain := h.from.gain(-h.in, -piece) + h.to.gain(h.in, piece) - h.price; gain > bestGain {
				best, bestGain = h.place, gain
			}
		}
		return best, bestGain
	}
	return descend(e.model, search[place]{activity: "choosing leaders", items: len(e.parts), best: best, apply: e.apply})
}

// changeInChains changes the leaders of two partitions at a time: a broker gets one, and passes another one on or back.
func (e *elector) changeInChains() bool {
	if e.outside(leaderLoads, 0) == 0 {
		return false
	}
	sample := e.sampler(e.mayLead)
	return descend(e.model, search[[2]place]{activity: "choosing leaders", items: len(e.members),
		best:  func(item int) ([2]place, int64) { return e.bestChain(e.members[item], sample(e.members[item])) },
		apply: func(chain [2]place) { e.apply(chain[0]); e.apply(chain[1]) }})
}

func (e *elector) bestChain(b *broker, places []place) (best [2]place, bestGain int64) {
	var gets, passes []handoff
	for _, at := range places {
		p := &e.parts[at.part]
		if p.leader != at.index {
			gets = append(gets, e.handoff(at))
			continue
		}
		for i := range p.now {
			if int32(i) != p.leader && e.mayLead(p, i) {
				passes = append(passes, e.handoff(place{at.part, int32(i)}))
			}
		}
	}
	e.work += int64(len(gets) * len(passes))
	for _, g := range gets {
		relief := g.from.gain(-g.in, -piece)
		for _, p := range passes {
			gain := b.gain(g.in-p.in, 0) - g.price - p.price
			if g.from == p.to {
				gain += g.from.gain(p.in-g.in, 0)
			} else {
				gain += relief + p.to.gain(p.in, piece)
			}
			if gain > bestGain {
				best, bestGain = [2]place{g.place, p.place}, gain
			}
		}
	}
	return best, bestGain
}
