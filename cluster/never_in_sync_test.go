package cluster

import "testing"

// A leader that writes the ISR itself may have added and removed the copy in the version that was not read.
func TestASkippedStateEndsNeverInSync(t *testing.T) {
	var p Partition
	p.SetUnfinishedCopies([]int32{4})
	p.SetNeverInSync([]int32{4})
	p.State.PartitionEpoch++
	if p.FollowNeverInSync(); len(p.NeverInSync()) != 1 {
		t.Fatal("the next state has ended it")
	}
	p.State.PartitionEpoch += 2
	if p.FollowNeverInSync(); len(p.NeverInSync()) != 0 {
		t.Fatal("it has outlasted a skipped state")
	}
}
