package isr

//tier:background The package has no goroutines and no clock.

import "testing"

func TestSubsetOf(t *testing.T) {
	replicas := []int32{1, 2, 3}
	for _, c := range []struct {
		s    Set
		of   []int32
		want bool
	}{
		{replicas, replicas, true}, {Set{3, 1}, replicas, true}, {Set{1, 2, 4}, replicas, false},
		{replicas, replicas[:2], false}, {nil, nil, true}, {Set{1}, nil, false},
	} {
		if got := c.s.SubsetOf(c.of); got != c.want {
			t.Errorf("%v in %v: %v", c.s, c.of, got)
		}
	}
}

func TestDistinctInListsOfAnyLength(t *testing.T) {
	var s Set
	for id := range int32(12) {
		if s = append(s, 20-id); !s.Distinct() || append(s[:len(s):len(s)], 20).Distinct() {
			t.Errorf("%v is distinct, and is not with its first id once more", s)
		}
	}
}

func TestSameContentIgnoresOnlyTheVersion(t *testing.T) {
	state := LeaderAndISR{Leader: 1, LeaderEpoch: 4, ISR: Set{1, 2}, PartitionEpoch: 7}
	for want, change := range map[string]func(*LeaderAndISR){
		"leader=1 epoch=4 isr=[1 2] version=8":            func(l *LeaderAndISR) { l.PartitionEpoch++ },
		"leader=2 epoch=4 isr=[1 2] version=7":            func(l *LeaderAndISR) { l.Leader++ },
		"leader=1 epoch=5 isr=[1 2] version=7":            func(l *LeaderAndISR) { l.LeaderEpoch++ },
		"leader=1 epoch=4 isr=[1] version=7":              func(l *LeaderAndISR) { l.ISR = Set{1} },
		"leader=1 epoch=4 isr=[1 2] version=7 recovering": func(l *LeaderAndISR) { l.Recovery = Recovering },
	} {
		other := state
		if change(&other); other.String() != want || state.SameContent(other) != (other.PartitionEpoch == 8) {
			t.Errorf("%s: it is printed as %s, and has the same content: %v", want, other, state.SameContent(other))
		}
	}
}
