package balance

import (
	"cmp"
	"slices"
)

// partners is with how many other brokers a broker tries exchanges.
const partners = 12

// exchange is two moves in opposite directions, in an order in which each has room.
type exchange [2]move

// half is one move of an exchange.
type half struct {
	move
	size, in, bytes int64 // of the replica that leaves, and what the move adds to the bytes that are copied
}

// exchangeReplicas makes exchanges for the brokers that are outside of a band. They help if single replicas are too large, or if a broker
// has too much of one load and too little of another.
func (mv *mover) exchangeReplicas() bool {
	if mv.outside(replicaLoads, 0) == 0 {
		return false
	}
	sample := mv.sampler(mv.movable)
	return descend(mv.model, search[exchange]{activity: "exchanging replicas", items: len(mv.members),
		best:  func(item int) (exchange, int64) { return mv.bestExchange(mv.members[item], sample) },
		apply: func(e exchange) { mv.apply(e[0]); mv.apply(e[1]) }})
}

func (mv *mover) bestExchange(a *broker, sample func(*broker) []place) (best exchange, bestScore int64) {
	if a.cost == 0 {
		return best, 0
	}
	tries := partners
	for _, b := range mv.opposites(a) {
		gives := mv.halves(sample(a), a, b)
		if len(gives) == 0 {
			continue
		}
		takes := mv.halves(sample(b), b, a)
		mv.work += int64(len(gives) * len(takes))
		for i := range gives {
			old := mv.parts[gives[i].part].now[gives[i].index]
			for j := range takes {
				g, t := &gives[i], &takes[j]
				gain := a.cost - a.replicaCost(t.to.size-g.size, t.in-g.in, 0) + b.cost - b.replicaCost(g.to.size-t.size, g.in-t.in, 0)
				if score := mv.scoreWithTraffic(gain, g.bytes+t.bytes, g.in-t.in, old, b); score > bestScore {
					if e, ok := mv.orderExchange(g.move, t.move); ok {
						best, bestScore = e, score
					}
				}
			}
		}
		if tries--; tries == 0 {
			break
		}
	}
	return best, bestScore
}

// opposites returns the receivers, those first that differ most from a broker in its worst load.
func (mv *mover) opposites(a *broker) []*broker {
	l := slices.MaxFunc(replicaLoads, func(x, y load) int { return cmp.Compare(a.distance(x), a.distance(y)) })
	sign := int64(cmp.Compare(a.load[l], a.bands[l].share))
	mv.work += 10 * int64(len(mv.receivers))
	return slices.SortedFunc(slices.Values(mv.receivers), func(x, y *broker) int {
		return cmp.Or(cmp.Compare(sign*x.bands[l].deviation(x.load[l]), sign*y.bands[l].deviation(y.load[l])), cmp.Compare(x.id, y.id))
	})
}

// halves returns the allowed moves of those replicas that are still on a broker.
func (mv *mover) halves(places []place, from, to *broker) (out []half) {
	mv.work += int64(len(places))
	for _, at := range places {
		p := &mv.parts[at.part]
		if old := p.now[at.index]; old.broker == from.index && mv.mayTry(p, int(at.index), to) {
			r := p.replicaOn(to)
			out = append(out, half{move{at, r}, old.size, p.in, p.extraBytes(old, r)})
		}
	}
	return out
}

// orderExchange returns an order in which the first move has room now, and the second one after the first.
func (mv *mover) orderExchange(x, y move) (exchange, bool) {
	for _, e := range [...]exchange{{x, y}, {y, x}} {
		freed, second := mv.parts[e[0].part].now[e[0].index], e[1].to
		if second.disk == freed.disk {
			second.size -= freed.size
		}
		if mv.fits(e[0].to) && mv.fits(second) {
			return e, true
		}
	}
	return exchange{}, false
}
