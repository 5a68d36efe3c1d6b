package outbox

import (
	"testing"

	"baton/epoch"
	"baton/partition"
)

// Broker 1 has a LeaderAndIsr pending all the time, as during a drain, and a topic is deleted.
func TestARemovalDoesNotWaitForAllLeaderAndISR(t *testing.T) {
	w := newWorld(t)
	w.changeLeaderEpoch()
	w.o.DeleteReplica(1, partition.ID{Topic: "x"}, epoch.LeaderDuringDelete, w)
	for range 6 {
		w.changeLeaderEpoch()
		w.answer(1)
	}
	w.wantCodes(0)
}
