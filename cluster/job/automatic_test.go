package job

import (
	"slices"
	"testing"

	"baton/partition"
)

func TestRepairKeepsTheRunningMoves(t *testing.T) {
	move := func(number int32, state StepState) StepStatus {
		return StepStatus{Step{Topic: "t", Partition: number, Before: []int32{1, 2}, After: []int32{1, 2}, Move: &DiskMove{1, "/a", "/b"}}, state}
	}
	j := Job{Steps: []Step{{Topic: "t", Before: []int32{1, 2}, After: []int32{1, 3}},
		{Topic: "t", Partition: 1, Before: []int32{1, 2}, After: []int32{3, 2}}, move(2, StepWaiting).Step}}
	j.KeepMoves([]StepStatus{move(0, StepRunning), move(1, StepRunning), move(2, StepRunning), move(3, StepWaiting), move(4, StepDone)})
	if len(j.Steps) != 4 || j.Steps[3].Partition != 0 || j.Head.Steps != 4 || j.DiskMoves != 2 {
		t.Errorf("got %+v", j)
	}
}

// The repair was proposed when the inherited copy was complete, and that copy is taken back after all.
func TestInheritedChangeKeepsTheOrderOfItsReplicas(t *testing.T) {
	h := Head{Inherited: &Inherited{Changes: []Step{{Topic: "t", Before: []int32{4, 5, 1}, After: []int32{5, 2, 1}}}}}
	s := &Step{Topic: "t", Before: []int32{5, 2, 1}, After: []int32{3, 2, 1}}
	got := h.ChangeOf(s, &partition.Assignment{Replicas: []int32{5, 2, 1, 4}, Adding: []int32{2}, Removing: []int32{4}})
	if !slices.Equal(got.Before, []int32{4, 5, 1}) || !slices.Equal(got.After, s.Before) {
		t.Errorf("got %+v", got)
	}
}
