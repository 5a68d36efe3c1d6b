package entry

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// An event has the time of its first entry, and can last for minutes. Its text gives the time of whatever happened later, because operators
// copy these times into their reports.

// maxWaves limits the times in the text of an event.
const maxWaves = 3

// wave is the changes of partitions that have followed each other without a pause.
type wave struct {
	from, until time.Time
	changes     [changeCount]int
	unclean     int // of newLeader and leaderAgain: elected from outside the ISR
}

// waves counts each partition once: by the last change of its leader, or else of its ISR.
func (e *event) waves() (out []wave) {
	weight := [changeCount]int{newLeader: 2, leaderAgain: 2, noLeader: 2, smallerISR: 1, largerISR: 1}
	last := make(map[uint64]partitionChange, len(e.decided))
	for _, d := range e.decided {
		if before, ok := last[d.partition]; !d.failed && (!ok || weight[d.change] >= weight[before.change]) {
			d.unclean = d.unclean || before.unclean
			last[d.partition] = d
		}
	}
	for _, d := range slices.SortedFunc(maps.Values(last), func(a, b partitionChange) int { return cmp.Compare(a.ms, b.ms) }) {
		at := e.Time.Add(time.Duration(d.ms) * time.Millisecond)
		if n := len(out); n == 0 || n < maxWaves && at.Sub(out[n-1].until) > burstGap {
			out = append(out, wave{from: at})
		}
		w := &out[len(out)-1]
		if w.until, w.changes[d.change] = at, w.changes[d.change]+1; d.unclean {
			w.unclean++
		}
	}
	return out
}

// when returns the time of a wave as the end of a sentence. It is empty if that is the time of the event.
func (w *wave) when(event time.Time) string {
	switch {
	case w.until.Sub(event) <= burstGap:
		return ""
	case w.until.Sub(w.from) <= burstGap:
		return " at " + clock(w.until)
	}
	return " between " + clock(w.from) + " and " + clock(w.until)
}

func clock(t time.Time) string { return t.UTC().Format("15:04:05Z") }

// count returns for how many partitions an event has a change.
func count(waves []wave, c change) (n int) {
	for _, w := range waves {
		n += w.changes[c]
	}
	return n
}
