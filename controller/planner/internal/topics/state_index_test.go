package topics

import (
	"math/rand/v2"
	"slices"
	"testing"

	"baton/controller/api"
	"baton/partition"
)

// TestStateIndex: states are found whether or not they are sorted, and in any order of the lookups.
func TestStateIndex(t *testing.T) {
	var states []api.StateRead
	for _, topic := range []string{"a", "b", "c"} {
		for n := range int32(20) {
			states = append(states, api.StateRead{ID: partition.ID{Topic: topic, Number: n}, Zxid: int64(len(states))})
		}
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for _, sorted := range []bool{true, false} {
		list := slices.Clone(states)
		if !sorted {
			rng.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
		}
		x := IndexStates(list)
		look := func(s api.StateRead) {
			if got := x.Of(s.ID); got == nil || got.Zxid != s.Zxid {
				t.Fatalf("sorted %v, %v: %v", sorted, s.ID, got)
			}
			for _, id := range []partition.ID{{Topic: "a", Number: 20}, {Topic: "d"}, {}} {
				if got := x.Of(id); got != nil {
					t.Fatalf("%v is %v", id, got)
				}
			}
		}
		for _, s := range states {
			look(s)
		}
		for _, i := range rng.Perm(len(states)) {
			look(states[i])
		}
	}
	if IndexStates(nil).Of(states[0].ID) != nil || (*stateIndex)(nil).Of(states[0].ID) != nil {
		t.Error("an empty index returns a state")
	}
}
