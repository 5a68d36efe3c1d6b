package election

import (
	"slices"
	"testing"
)

// An election waits for a forgotten replica only if the known logs lack records, until the replica is written off.
func TestForgottenReplica(t *testing.T) {
	committed, empty := &HighWatermark{End: 90, Epoch: 4}, &Log{Last: KnownEpoch(NoEpoch)}
	intact, cut := inISR(1).has(logTo(95, 4)), inISR(1).has(logTo(70, 4))
	type result struct {
		leader int32
		waits  []int32
	}
	waitsFor := func(ids ...int32) result { return result{-1, ids} }
	for name, c := range map[string]struct {
		others                []Replica
		had                   *Log // of the forgotten replica
		forgotten, writtenOff result
		lacks                 int64
	}{
		"an in-sync log is intact": {[]Replica{intact}, nil, result{leader: 1}, result{leader: 1}, 0},
		"one is intact, one is cut": {[]Replica{cut, inISR(2).has(logTo(95, 4))}, nil,
			result{leader: 2}, result{leader: 2}, 0},
		"the only log is cut":       {[]Replica{cut}, nil, waitsFor(3), result{leader: 1}, 20},
		"it was measured with more": {[]Replica{intact}, logTo(99, 4), waitsFor(3), result{leader: 1}, 0},
		"a new disk, and a log outside of the ISR": {[]Replica{inISR(1).has(empty), outOfISR(2).has(logTo(60, 4))}, nil,
			waitsFor(3), result{leader: 2}, 30},
		"another one is offline too": {[]Replica{intact, inISR(2).mayHaveMore()}, nil, waitsFor(2), waitsFor(2), 0},
	} {
		for i, want := range []result{c.forgotten, c.writtenOff} {
			lost := inISR(3).mayHaveMore().had(c.had).forgotten()
			if i == 1 {
				lost.Status = WrittenOff
			}
			d := Decide(new(restarted(append(slices.Clone(c.others), lost)...).committed(committed).minISR(1)))
			if d.Elected != want.leader || !slices.Equal(d.Awaited, want.waits) || d.Lacks != c.lacks {
				t.Errorf("%s, written off %t: %+v, want %+v", name, i == 1, d, want)
			}
		}
	}
}
