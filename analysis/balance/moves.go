package balance

import (
	"cmp"
	"slices"
)

const (
	// A move must pay: copying a whole share of a disk has to lower the cost by 1/bytesPerGain.
	bytesPerGain = 4
	// moveCharge is added to the bytes of each move when moves are compared, so that few large replicas move instead of many small ones.
	moveCharge = 2 * percent
	// shortlist is how many receivers are tried for a replica, as long as that finds moves.
	shortlist = 4
	// portions is into how many portions the replicas are divided at most. It is a prime, so that it fits no replication factor.
	portions = 11
)

// move puts a replica in the place of another one.
type move struct {
	place
	to replica
}

// mover moves and exchanges replicas.
type mover struct {
	*model
	places   []place // the replicas that may move
	undo     []move
	byRack   [][]*broker // the receivers in each rack, in their order
	unsorted int         // moves since the receivers were sorted
	// toLeftovers: a replica may move to a broker on which it continues a leftover log.
	toLeftovers bool
}

// improveReplicas makes the moves and exchanges that pay. Unless the proposal evens out the load, it only finds better places for the
// replicas that are copied anyway.
func (m *model) improveReplicas() {
	if m.options.evensOut() && m.outside(replicaLoads, startDistance) == 0 {
		return
	}
	mv := &mover{model: m}
	for i := range m.parts {
		for j := range m.parts[i].now {
			if m.movable(&m.parts[i], j) {
				mv.places = append(mv.places, place{int32(i), int32(j)})
			}
		}
	}
	moveAll := func() bool { return mv.moveReplicas(mv.places, len(m.receivers)) }
	stages := []func() bool{mv.moveQuickly, moveAll, mv.exchangeReplicas}
	if m.options.evensOut() && slices.ContainsFunc(mv.places, func(at place) bool { return m.parts[at.part].leftovers != nil }) {
		stages = append(stages, mv.moveToLeftovers)
	}
	if gain := m.improve(replicaLoads, stages...); m.options.evensOut() && gain < leastGain {
		for _, u := range slices.Backward(mv.undo) {
			m.replace(&m.parts[u.part], int(u.index), u.to)
		}
	}
}

// moveToLeftovers is the last stage, for the load that no other receiver can take. A broker that was emptied while it was offline has a
// leftover of each of its former replicas.
func (mv *mover) moveToLeftovers() bool {
	mv.toLeftovers = true
	defer func() { mv.toLeftovers = false }()
	return mv.moveReplicas(mv.places, len(mv.receivers))
}

// movable reports whether the replica with index i may move for the sake of the load.
func (m *model) movable(p *part, i int) bool {
	r := p.now[i]
	return r.copied && !m.isPlanned(p, r) || m.options.evensOut() && p.stays == free && !p.topic.internal && m.brokers[r.broker].role == member
}

// moveQuickly makes single moves with two shortcuts for large clusters: it tries few receivers, and takes the replicas in portions.
func (mv *mover) moveQuickly() (changed bool) {
	n := min(len(mv.places)/(2*exactItems)+1, portions)
	portion := make([]place, 0, len(mv.places)/n+1)
	for first := range n {
		portion = portion[:0]
		for i := first; i < len(mv.places); i += n { // each portion has some of every topic
			portion = append(portion, mv.places[i])
		}
		if !mv.moveReplicas(portion, shortlist) {
			break
		}
		changed = true
	}
	return changed
}

// moveReplicas makes single moves, and tries so many receivers for each replica.
func (mv *mover) moveReplicas(places []place, tries int) bool {
	mv.sortReceivers()
	return descend(mv.model, search[move]{activity: "moving replicas", items: len(places), apply: mv.apply,
		best: func(item int) (move, int64) { return mv.bestMove(places[item], tries) }})
}

func (mv *mover) apply(c move) {
	p := &mv.parts[c.part]
	mv.undo = append(mv.undo, move{c.place, p.now[c.index]})
	mv.replace(p, int(c.index), c.to)
	if mv.unsorted++; mv.unsorted > len(mv.receivers)/16 {
		mv.sortReceivers()
	}
}

// sortReceivers puts the brokers first that lack the most, and then those with the least load.
func (mv *mover) sortReceivers() {
	type key struct{ lack, deviation int64 }
	keys := make([]key, len(mv.brokers))
	for _, b := range mv.receivers {
		k := &keys[b.index]
		for _, l := range replicaLoads {
			if k.deviation += b.bands[l].deviation(b.load[l]); b.load[l] < b.bands[l].low {
				k.lack += b.distance(l)
			}
		}
		b.hungry = k.lack > 0
	}
	slices.SortFunc(mv.receivers, func(a, b *broker) int {
		x, y := keys[a.index], keys[b.index]
		return cmp.Or(cmp.Compare(y.lack, x.lack), cmp.Compare(x.deviation, y.deviation), cmp.Compare(a.id, b.id))
	})
	mv.unsorted, mv.byRack = 0, make([][]*broker, len(mv.racks))
	for _, b := range mv.receivers {
		if b.rack != noRack {
			mv.byRack[b.rack] = append(mv.byRack[b.rack], b)
		}
	}
}

// candidates returns the receivers for a replica on a broker. If each rack has one replica of the partition, only those in its rack count.
func (mv *mover) candidates(p *part, from *broker) []*broker {
	if len(p.now) == mv.allRacks && mv.racksOf(p.now) == mv.allRacks {
		return mv.byRack[from.rack]
	}
	return mv.receivers
}

// bestMove returns the best move of a replica.
func (mv *mover) bestMove(at place, tries int) (best move, bestScore int64) {
	p := &mv.parts[at.part]
	old := p.now[at.index]
	from := &mv.brokers[old.broker]
	relief := from.cost - from.replicaCost(-old.size, -p.in, -piece)
	try := func(to *broker) bool {
		if mv.work++; !mv.mayTry(p, int(at.index), to) {
			return false
		}
		r := p.replicaOn(to)
		score := mv.scoreWithTraffic(relief+to.cost-to.replicaCost(r.size, p.in, piece), p.extraBytes(old, r), p.in, old, to)
		if score > bestScore && mv.fits(r) {
			if score = p.spread(score, r); score > bestScore {
				best, bestScore = move{at, r}, score
			}
		}
		return true
	}
	if old.copied { // the way back refunds the bytes
		for _, r := range p.before {
			try(&mv.brokers[r.broker])
		}
	}
	for _, to := range mv.candidates(p, from) {
		if tries == 0 || relief <= 0 && !to.hungry { // then neither broker gains
			break
		}
		if try(to) {
			tries--
		}
	}
	return best, bestScore
}

// mayMove reports whether the replica with index i may move to a broker, if that has room. The partition must not get less even, and
// a last choice gets nothing that could stay where it is.
func (m *model) mayMove(p *part, i int, to *broker) bool {
	return m.rackGain(p, m.brokers[p.now[i].broker].rack, to.rack) >= 0 && to.receives && to.doubtFor(p) == 0 && p.mayGet(to)
}

// mayTry is mayMove for the current stage of the search.
func (mv *mover) mayTry(p *part, i int, to *broker) bool {
	return mv.mayMove(p, i, to) && (mv.toLeftovers || to.leftoverOf(p) == nil)
}

// extraBytes returns what it adds to the bytes that are copied if a replica takes the place of another one.
func (p *part) extraBytes(old, r replica) (bytes int64) {
	if r.copied {
		bytes += p.size
	}
	if old.copied {
		bytes -= p.size
	}
	return bytes
}

// score returns a change's gain for each byte, or 0 if the gain does not pay for the bytes.
func (m *model) score(gain, bytes int64) int64 {
	const noise = 64 // of rounding, which must not let a replica go back and forth
	if gain <= 0 && bytes >= 0 {
		return 0
	}
	price := m.diskShare.signed(bytes)
	if gain -= price / bytesPerGain; gain <= noise {
		return 0
	}
	return mulDiv(gain, whole, max(price, 0)+moveCharge)
}

// spread lowers a score by up to an eighth if the replica's broker gets other replicas of the topic. So a topic is spread over the
// receivers if their gains are nearly equal.
func (p *part) spread(score int64, r replica) int64 {
	if !r.copied || p.topic.received == nil {
		return score
	}
	return score - score/128*int64(min(p.topic.received[r.broker], 16))
}
