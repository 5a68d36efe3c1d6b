package balance

import (
	"cmp"
	"slices"
)

const (
	// A search evaluates at most so many changes. That bounds its time without a clock, which would make proposals differ.
	baseEffort       = 30_000_000
	effortPerReplica = 130
	// A brief search gets one part in briefShare of that. The largest gains come first, so it finds out whether there are any.
	briefShare = 20
	// exactItems is up to how many items descend makes only the best change. Beyond it, three quarters of the best score are enough.
	exactItems = 5000
	// Of more items, descend follows up one in window, until their scores are half of the best that it has left out. Scoring all items
	// again is faster than keeping them all in order.
	window = 16
	// reportEvery is after how many items descend reports its progress.
	reportEvery = 1 << 14
	// sampleSize is how many replicas of a broker are tried in pairs.
	sampleSize = 96
)

// place names a replica by the index of its partition and its index in part.now.
type place struct{ part, index int32 }

// search is a kind of change, which can be made to each of some items.
type search[C any] struct {
	activity string
	items    int
	best     func(item int) (change C, score int64) // the score is 0 if no change of the item is worth making
	apply    func(C)
}

// descend makes the changes with the highest scores, and reports whether it has made any. It scores all items once. Afterwards it scores
// only the leading item again, because a change seldom raises the scores of other items. Those wait for the next call.
func descend[C any](m *model, s search[C]) (changed bool) {
	q := make(queue, 0, s.items)
	for item := 0; item < s.items && m.spend(s.activity, item); item++ {
		if _, score := s.best(item); score > 0 {
			q = append(q, scored{score, int32(item)})
		}
	}
	q, floor := q.best(max(exactItems, s.items/window))
	for n := 0; len(q) > 0 && m.spend(s.activity, n); n++ {
		change, score := s.best(int(q[0].item))
		enough := q[0].score
		if s.items > exactItems {
			enough -= enough / 4
		}
		switch {
		case score <= floor/2:
			q = q.pop()
		case score < enough:
			q[0].score = score
			q.sink(0)
		default:
			s.apply(change)
			changed = true
		}
	}
	return changed
}

// improve lowers the cost of some loads, and returns by how much. It repeats the first stage that changes something, so the slower ones
// come last. In a large cluster, a stage has to gain a thousandth of the cost, because a load that cannot reach its band allows tiny
// gains for a long time.
func (m *model) improve(loads []load, stages ...func() bool) (gain int64) {
	effort := int64(baseEffort)
	for i := range m.brokers {
		effort += m.brokers[i].load[replicaLoad] / piece * effortPerReplica
	}
	if m.options.brief {
		effort /= briefShare
	}
	m.searched, m.workLimit = loads, m.work+effort
	start := m.unevenness(loads)
	for i := 0; i < len(stages); i++ {
		before := m.unevenness(loads)
		if stages[i]() && (len(m.parts) <= exactItems || before-m.unevenness(loads) >= before/1000) {
			i = -1
		}
	}
	return start - m.unevenness(loads)
}

// spend counts the nth item of an activity, and reports whether the search may go on.
func (m *model) spend(activity string, n int) bool {
	if n%reportEvery == 0 {
		m.report(activity)
	}
	m.work++
	m.exhausted = m.exhausted || m.work > m.workLimit
	return m.work <= m.workLimit
}

func (m *model) report(activity string) {
	if m.options.Progress != nil {
		m.options.Progress(activity, m.outside(m.searched, 0))
	}
}

type scored struct {
	score int64
	item  int32
}

// before breaks ties by the item, so that the order is the same everywhere.
func (s scored) before(other scored) bool {
	return s.score > other.score || s.score == other.score && s.item < other.item
}

// queue is a heap with the highest score first.
type queue []scored

// best turns a list into a queue of its n best items. It also returns the highest score of the others.
func (q queue) best(n int) (best queue, next int64) {
	for i := len(q)/2 - 1; i >= 0; i-- {
		q.sink(i)
	}
	if len(q) <= n {
		return q, 0
	}
	for range n {
		best = append(best, q[0])
		q = q.pop()
	}
	return best, q[0].score
}

func (q queue) pop() queue {
	q[0], q = q[len(q)-1], q[:len(q)-1]
	q.sink(0)
	return q
}

func (q queue) sink(i int) {
	for child := 2*i + 1; child < len(q); i, child = child, 2*child+1 {
		if child+1 < len(q) && q[child+1].before(q[child]) {
			child++
		}
		if !q[child].before(q[i]) {
			return
		}
		q[i], q[child] = q[child], q[i]
	}
}

// sampler returns a function that returns a broker's replicas for which include is true, as they are now. Of many replicas, it returns
// sampleSize: the largest, the busiest, and some of every size.
func (m *model) sampler(include func(p *part, i int) bool) func(*broker) []place {
	all := make([][]place, len(m.brokers))
	for i := range m.parts {
		p := &m.parts[i]
		for j, r := range p.now {
			if include(p, j) {
				all[r.broker] = append(all[r.broker], place{int32(i), int32(j)})
			}
		}
		m.work += int64(len(p.now))
	}
	return func(b *broker) []place {
		if len(all[b.index]) > sampleSize {
			all[b.index] = m.sample(all[b.index])
		}
		return all[b.index]
	}
}

func (m *model) sample(places []place) (out []place) {
	const third = sampleSize / 3
	m.work += 20 * int64(len(places))
	takeHeaviest := func(weight func(*part) int64) {
		slices.SortFunc(places, func(a, b place) int {
			return cmp.Or(cmp.Compare(weight(&m.parts[b.part]), weight(&m.parts[a.part])), cmp.Compare(a.part, b.part))
		})
		out, places = append(out, places[:third]...), places[third:]
	}
	takeHeaviest(func(p *part) int64 { return p.in })
	takeHeaviest(func(p *part) int64 { return p.size })
	for i := range third {
		out = append(out, places[i*(len(places)-1)/(third-1)])
	}
	return out
}
