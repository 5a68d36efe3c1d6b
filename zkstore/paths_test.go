package zkstore

import (
	"strings"
	"testing"

	"baton/partition"
)

func TestStatePaths(t *testing.T) {
	ids := []partition.ID{{Topic: "a"}, {Topic: strings.Repeat("x", 249), Number: 1<<31 - 1}, {Topic: "b-1", Number: 10}}
	got := statePaths(ids)
	for i, want := range []string{"/brokers/topics/a/partitions/0/state", "/brokers/topics/" + ids[1].Topic + "/partitions/2147483647/state",
		"/brokers/topics/b-1/partitions/10/state"} {
		if got[i] != want || statePath(ids[i]) != want {
			t.Errorf("%s and %s, want %s", got[i], statePath(ids[i]), want)
		}
	}
	if got := statePaths(nil); len(got) != 0 {
		t.Error(got)
	}
}

// Numbers are added in any order, with gaps and repetitions.
func TestPartitionSet(t *testing.T) {
	var s partitionSet
	for i, n := range []int32{5, 0, 1, 1, 3, 2, 5, 4, 9} {
		if had := i == 3 || i == 6; s.has(n) != had {
			t.Errorf("%d: %v", n, !had)
		}
		if s.add(n); !s.has(n) {
			t.Errorf("%d was added", n)
		}
	}
	for n := range int32(12) {
		if want := n < 6 || n == 9; s.has(n) != want {
			t.Errorf("%d: %v", n, !want)
		}
	}
}
