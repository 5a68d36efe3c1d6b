package planner_test

import (
	"slices"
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

func TestJobCountsADeletedLogThatNoAnswerHasShown(t *testing.T) {
	w := newJobWorld(t, 3)
	w.setDisks(2, 1000*mb)
	w.brokers[2].old = true
	w.topic("out", 1, 600*mb, 1, 2)
	w.topic("in", 1, 600*mb, 1, 3)
	w.start(slices.Concat(w.moves("out", 1, 3), w.moves("in", 1, 2)), func(h *job.Head) { h.Rate = 100 * mb })
	w.untilCopying(1)
	w.brokers[2].silent = true
	w.startBroker(2)
	w.until("a step", func() bool { return w.m.Job().Done == 1 })
	w.brokers[2].silent = false
	w.setState(job.Running)
	w.expectDone(w.finish(nil, w.below(2, 85)), 2, 0)
}
