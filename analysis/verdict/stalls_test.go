package verdict

import (
	"testing"

	"baton/analysis/snapshot"
	"baton/partition"
)

// The verdict advises to kill a stalled leader only if each of its partitions has a successor.
func TestAGapIsNoSuccessorOfAStalledLeader(t *testing.T) {
	all, gaps := []int32{1, 2, 3}, []partition.Gap{{Broker: 2, To: 30}}
	s := scan{d: &snapshot.Document{Topics: []snapshot.Topic{{Name: "t", Partitions: []snapshot.Partition{
		{Replicas: all, Leader: 1, ISR: all, Gaps: gaps}, {Number: 1, Replicas: all, Leader: 1, ISR: all[:2], Gaps: gaps}}}}}}
	if n := s.onlyInSync(1); n != 1 {
		t.Errorf("%d partitions have no successor, want 1", n)
	}
}
