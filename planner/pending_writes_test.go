package planner

import (
	"math/rand/v2"
	"testing"
)

// Results come in batches, in any order, and some twice. The list has to behave like a map, and must not grow while a write stays open.
func TestPendingWritesAgainstMap(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var ws pendingWrites
	want, seq := map[uint64]*change{1: {}}, uint64(1)
	ws.add(1, pendingWrite{change: want[1]})
	for range 2000 {
		for range rng.IntN(20) {
			seq += 1 + uint64(rng.IntN(5)/4) // requests to brokers get numbers, too
			want[seq] = &change{}
			ws.add(seq, pendingWrite{change: want[seq]})
		}
		first := seq - min(seq-1, rng.Uint64N(100)) + 1
		for n := first; n < first+60; n++ {
			if w, found := ws.take(n); w.change != want[n] || found != (want[n] != nil) {
				t.Fatalf("write %d: found %v, expected %v", n, found, want[n] != nil)
			}
			delete(want, n)
		}
		if w, _ := ws.get(1); w.change != want[1] || len(ws.list) > 2*len(want) {
			t.Fatalf("the first write is lost, or %d entries hold %d writes", len(ws.list), len(want))
		}
	}
	for n := range want {
		ws.take(n)
	}
	if ws.list != nil {
		t.Error("the memory is kept without a write")
	}
}
