package job

import "testing"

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
