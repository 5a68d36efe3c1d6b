package usage

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestTheSorterKeepsEveryReplica(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var s sorter
	for range 500 {
		all := make([]found, r.IntN(40))
		lowest, numbers := -r.Int32N(2), 1+r.Int32N(50) // some numbers cannot be counted
		for i, broker := range r.Perm(len(all)) {
			all[i] = found{lowest + r.Int32N(numbers), newReplica(int32(broker), 0, int64(i))}
		}
		want := slices.SortedFunc(slices.Values(all), byNumberAndBroker)
		if s.sort(all); !slices.Equal(all, want) {
			t.Fatalf("got %v, expected %v", all, want)
		}
	}
}
