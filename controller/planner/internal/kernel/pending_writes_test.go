package kernel

import (
	"math/rand/v2"
	"testing"
)

// Results come in batches, in any order, and some twice. The list has to behave like a map, and must not grow while a write stays open.
func TestPendingWritesAgainstMap(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var ws PendingWrites
	want, seq := map[uint64]*Change{1: {}}, uint64(1)
	ws.add(1, PendingWrite{Change: want[1]})
	for range 2000 {
		for range rng.IntN(20) {
			seq += 1 + uint64(rng.IntN(5)/4) // requests to brokers get numbers, too
			want[seq] = &Change{}
			ws.add(seq, PendingWrite{Change: want[seq]})
		}
		first := seq - min(seq-1, rng.Uint64N(100)) + 1
		for n := first; n < first+60; n++ {
			if w, found := ws.Take(n); w.Change != want[n] || found != (want[n] != nil) {
				t.Fatalf("write %d: found %v, expected %v", n, found, want[n] != nil)
			}
			delete(want, n)
		}
		if w, _ := ws.get(1); w.Change != want[1] || len(ws.list) > 2*len(want) {
			t.Fatalf("the first write is lost, or %d entries hold %d writes", len(ws.list), len(want))
		}
	}
	for n := range want {
		ws.Take(n)
	}
	if ws.list != nil {
		t.Error("the memory is kept without a write")
	}
}
