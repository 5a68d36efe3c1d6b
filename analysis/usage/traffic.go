package usage

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// The time constants of the two moving averages. After writes have stopped, an average falls to a third within that time.
const (
	recentWindow = float32(5 * time.Minute / time.Second)
	dayWindow    = float32(24 * time.Hour / time.Second)
)

// copyFactor: a new replica is still being copied while it grows this many times as fast as its partition's traffic.
const copyFactor = 1.5

// traffic is how many bytes are written to a partition in a second.
type traffic struct {
	last        float32 // what the last round has measured
	recent, day float32 // moving averages, for proposals and jobs
	seconds     float32 // for how long it was observed, up to dayWindow
}

// add returns the means after a round. While a window is not full, its mean is the plain one of all rounds.
func (t traffic) add(g growth) traffic {
	t.last, t.seconds = g.rate, min(t.seconds+g.seconds, dayWindow)
	t.recent += (g.rate - t.recent) * min(g.seconds/min(t.seconds, recentWindow), 1)
	t.day += (g.rate - t.day) * min(g.seconds/t.seconds, 1)
	return t
}

// growth is how fast a log has grown between two answers of its broker. It is negative if the log has shrunk.
type growth struct{ rate, seconds float32 }

// growthOf returns false unless the replica's broker has reported it in this round and in an earlier one.
func (h *History) growthOf(r *replica, before []replica) (growth, bool) {
	b, old := h.brokers[r.broker], on(before, r.broker)
	if !b.current || old == nil || b.elapsed <= 0 {
		return growth{}, false
	}
	seconds := b.elapsed.Seconds()
	return growth{float32(float64(r.size()-old.size()) / seconds), float32(seconds)}, true
}

// observe returns a partition's traffic after a round. It marks the replicas that are being copied, and adds what the others have grown to
// their directories.
//
// A log that retention or compaction has shrunk says nothing about the traffic. Of the others, the median counts, and of two the lower one,
// so that a follower that catches up does not count.
func (h *History) observe(t traffic, before, now []replica) traffic {
	settled, smallest := 0, int64(math.MaxInt64)
	for i := range now {
		old := on(before, now[i].broker)
		if now[i].copying = old == nil || old.copying; !now[i].copying {
			settled, smallest = settled+1, min(smallest, now[i].size())
		}
	}
	rates := make([]growth, 0, 8)
	for i := range now {
		r := &now[i]
		if g, ok := h.growthOf(r, before); ok && !r.copying && g.rate >= 0 {
			rates = append(rates, g)
		}
		// A copy has ended when its sources have been removed. It counts only after the answer that has its last part.
		r.copying = r.copying && (settled > 0 || !h.brokers[r.broker].current)
	}
	var median growth
	if len(rates) > 0 {
		slices.SortFunc(rates, byRate)
		median = rates[(len(rates)-1)/2]
		t = t.add(median)
	} else if !slices.ContainsFunc(now, func(r replica) bool { return h.brokers[r.broker].current }) {
		t.last = 0 // the averages stay, because a proposal needs the traffic that the partition will have again
	}
	for i := range now {
		r := &now[i]
		g, ok := h.growthOf(r, before)
		if !ok {
			continue
		}
		usual := max(median.rate, t.recent)
		switch {
		case g.rate > copyFactor*usual: // The replica catches up.
			g.rate = usual
		case r.size()+int64(usual*g.seconds) >= smallest: // A copy that only pauses is still smaller than its sources.
			r.copying = false
		case len(rates) == 0 && g.rate > 0: // A compacted copy can stay smaller, and no other log shows the traffic.
			r.copying = false
		}
		h.brokers[r.broker].dirs[r.dir].grown += float64(g.rate) * float64(g.seconds)
	}
	return t
}

func byRate(a, b growth) int { return cmp.Compare(a.rate, b.rate) }
