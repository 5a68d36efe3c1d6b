package planner_test

import (
	"testing"

	"baton/internal/job"
)

func TestJobLeavesRoomForReplicasThatCatchUp(t *testing.T) {
	w := newJobWorld(t, 3)
	w.setDisks(3, 1000*mb)
	w.topic("refills", 1, 700*mb, 1, 3)
	w.topic("orders", 1, 300*mb, 1, 2)
	id := tp("refills", 0)
	w.states[id].State.ISR, w.brokers[3].logs[id].Size, w.brokers[3].frozen = []int32{1}, 0, true
	w.start(w.moves("orders", 1, 3))
	w.untilWait(job.WaitSpace, "broker 3 has no disk")
	w.expectReplicas(orders0, 1, 2)
}
