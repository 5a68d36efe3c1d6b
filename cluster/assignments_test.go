package cluster

//tier:background The package has no goroutines and no clock.

import (
	"testing"

	"baton/partition"
)

func TestAssignmentsAreShared(t *testing.T) {
	im := NewImage(nil)
	one := partition.Assignment{Replicas: []int32{1, 2, 300}}
	a, b := im.InternAssignment(one), im.InternAssignment(partition.Assignment{Replicas: []int32{1, 2, 300}})
	if a != b || !a.Equal(&one) {
		t.Errorf("%v and %v", a, b)
	}
	one.Replicas[0] = 9 // the caller may change its own copy
	if a.Replicas[0] != 1 {
		t.Error("the list is not a copy")
	}
	for _, other := range []partition.Assignment{
		{Replicas: []int32{2, 1, 300}}, {Replicas: []int32{1, 2}}, {Replicas: []int32{1, 2}, Adding: []int32{300}},
		{Replicas: []int32{1, 2}, Removing: []int32{300}}, {Replicas: []int32{1}, Adding: []int32{2}, Removing: []int32{300}}, {},
	} {
		if got := im.InternAssignment(other); got == a || !got.Equal(&other) {
			t.Errorf("%v is %v", other, got)
		}
	}
}

func TestSharedAssignmentsAreBounded(t *testing.T) {
	im := NewImage(nil)
	for i := range int32(10 * maxUnusedAssignments) {
		if got := im.InternAssignment(partition.Assignment{Replicas: []int32{i}}); got.Replicas[0] != i {
			t.Fatal(got)
		}
	}
	if n := len(im.assignments.byKey); n > maxUnusedAssignments+1 {
		t.Errorf("%d unused assignments are kept", n)
	}
}
