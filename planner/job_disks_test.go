package planner_test

import (
	"testing"

	"baton/internal/job"
	"baton/planner"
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

func TestJobChecksTheSpaceAgainAfterADiskHasFailed(t *testing.T) {
	w := newJobWorld(t, 3)
	w.setDisks(3, 310*mb, 1000*mb)
	w.topic("orders", 1, 300*mb, 1, 2)
	w.start(w.moves("orders", 1, 3))
	w.until("the throttle is set", func() bool { return w.listed(orders0, 3) })
	w.setDisks(3, 310*mb)
	w.step(planner.LogDirFailed{Brokers: []int32{3}})
	w.until("the step waits for space", func() bool { return w.waitOf(job.WaitSpace) != nil }, func() { w.expectReplicas(orders0, 1, 2) })
}
