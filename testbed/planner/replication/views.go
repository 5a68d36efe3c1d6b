package replication

import (
	"cmp"
	"fmt"
	"slices"
)

// View is all that a controller can find out after an outage.
type View struct {
	replicas    [MaxReplicas]Replica
	n           int8
	LeaderEpoch int8 // of the state without a leader
	Sample      Sample
}

// Replicas returns the replicas. The epochs of deleted records are not known, and neither is the log of an offline replica.
func (v View) Replicas() []Replica { return v.replicas[:v.n] }

func (v View) String() string {
	return fmt.Sprintf("replicas %q, leader epoch %d, sample %+v", v.Replicas(), v.LeaderEpoch, v.Sample)
}

// Truth is what has happened in the histories that lead to one view. Its indexes are those of the view's replicas. Each history is an
// example, and nil if there is none.
type Truth struct {
	View
	// Better[a][b]: replica a has a committed record that b lacks.
	Better [MaxReplicas][MaxReplicas]*History
	// Lacks[a]: replica a lacks a committed record. LeastLost[a] is how many it lacks in each history, at least.
	Lacks     [MaxReplicas]*History
	LeastLost [MaxReplicas]int8
}

// Truths returns the views in which a replica is online, those with the shortest history first.
func Truths(b Bound) (all []*Truth) {
	byView := map[View]*Truth{}
	for _, p := range pasts(b) {
		History{past: p, n: b.Replicas, faults: p.faults}.outages(b, 0, func(h *History) {
			v, order := h.view()
			if !slices.ContainsFunc(v.Replicas(), func(r Replica) bool { return !r.Offline }) {
				return
			}
			t := byView[v]
			if t == nil {
				t = &Truth{View: v, LeastLost: [MaxReplicas]int8{MaxRecords, MaxRecords, MaxRecords, MaxRecords}}
				byView[v], all = t, append(all, t)
			}
			t.add(h, order[:b.Replicas])
		})
	}
	return all
}

// view returns the view after a history. Its replicas are sorted, and order has their indexes in the history.
func (h *History) view() (v View, order [MaxReplicas]int8) {
	var numbers [MaxReplicas]uint64
	seen := h.after
	for r := range h.n {
		clear(seen[r].Epochs[:seen[r].Start])
		order[r], numbers[r] = r, seen[r].number()
	}
	slices.SortFunc(order[:h.n], func(a, b int8) int { return cmp.Compare(numbers[a], numbers[b]) })
	v = View{n: h.n, LeaderEpoch: h.past.epoch + 1, Sample: h.past.sample}
	for i, r := range order[:h.n] {
		v.replicas[i] = seen[r]
	}
	return v, order
}

func (t *Truth) add(h *History, order []int8) {
	var example *History
	keep := func(in **History) {
		if *in == nil {
			if example == nil {
				example = new(*h)
			}
			*in = example
		}
	}
	var deleted int8 // on purpose, so these records are worth nothing
	for _, r := range t.Replicas() {
		deleted = max(deleted, r.Start)
	}
	for a, r := range order {
		if t.replicas[a].Offline {
			continue
		}
		lost := h.past.committed.End - max(h.kept(r), min(deleted, t.replicas[a].End))
		if t.LeastLost[a] = min(t.LeastLost[a], lost); lost > 0 {
			keep(&t.Lacks[a])
		}
		for b, other := range order {
			if !t.replicas[b].Offline && h.kept(r) > max(h.kept(other), deleted) {
				keep(&t.Better[a][b])
			}
		}
	}
}

// Wrong returns a history in which another replica would have been the better leader, if that one is worse in no history.
func (t *Truth) Wrong(leader int) *History {
	for other := range t.Replicas() {
		if h := t.Better[other][leader]; h != nil && t.Better[leader][other] == nil {
			return h
		}
	}
	return nil
}

// Ambiguous returns two histories if no controller can know whether a leader or another replica has more committed records.
func (t *Truth) Ambiguous(leader int) (right, wrong *History) {
	for other := range t.Replicas() {
		if t.Better[leader][other] != nil && t.Better[other][leader] != nil {
			return t.Better[leader][other], t.Better[other][leader]
		}
	}
	return nil, nil
}

// Safe returns an online replica than which no other one is ever better, and -1 if there is none.
func (t *Truth) Safe() int {
	for a, r := range t.Replicas() {
		if !r.Offline && !slices.ContainsFunc(t.Better[:], func(better [MaxReplicas]*History) bool { return better[a] != nil }) {
			return a
		}
	}
	return -1
}
