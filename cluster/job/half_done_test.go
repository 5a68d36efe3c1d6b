package job

import (
	"testing"

	"baton/partition"
)

func TestHalfDoneStepsAreNamed(t *testing.T) {
	r := Result{Cancelled: true, Done: 1}
	for n, replicas := range [][]int32{{1, 2}, {3, 2}, {3, 4}, {7, 8}} {
		s := Step{Topic: "t", Created: 5, Partition: int32(n), Before: []int32{1, 2}, After: []int32{3, 4}}
		a := &partition.Assignment{Replicas: replicas}
		r.HalfDone = r.HalfDone.With(&s, s.State(5, a), a)
	}
	if got, want := r.summary(4), "cancelled with 1 of 4 steps done, 1 half done (t-1)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
