package planner_test

import (
	"slices"
	"testing"

	"baton/epoch"
	"baton/internal/job"
	"baton/partition"
	"baton/planner"
)

// The leader has restarted and may have lost records, and the only other in-sync replica has gone offline.
func TestJobEndsNoStepBeforeADueElection(t *testing.T) {
	w := newJobWorld(t, 4)
	w.topic("orders", 1, 5*mb, 1)
	w.brokers[4].frozen = true
	w.start(w.moves("orders", 1, 3, 4))
	w.untilInSync(orders0, 3)
	w.step(planner.SettingsChanged{Settings: planner.Settings{RetryAfter: second, LogComparisonWait: minute, MinComparisonWait: minute}})
	w.brokers[1].epoch, w.brokers[3].epoch = epoch.Broker(w.next()), 0
	w.events = append(w.events, planner.BrokersChanged{Brokers: w.registered()}) // the cancellation overtakes what follows from it
	w.cancel()
	if a := w.assignment(orders0); !slices.Contains(a.Replicas, 3) {
		t.Errorf("the in-sync replica 3 was dropped: %+v in %v", *a, w.states[orders0].State)
	}
}

// The broker has not restarted since it hosted an earlier topic of this name, which had higher leader epochs.
func TestJobDeletesALeftoverLogWithAHigherEpoch(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 1, 20*mb, 1, 2)
	w.brokers[3].logs[orders0], w.brokers[3].fences = &job.Log{Dir: "/0", Size: mb}, true
	w.start(w.moves("orders", 1, 3))
	w.expectDone(w.finish(nil), 1, 0)
}

// The last Baton has written the end of a step, but no new leader epoch. So an old leader could still add the copy to the ISR.
func TestJobFencesAnOldLeaderBeforeItDeletesADroppedCopy(t *testing.T) {
	w := oneCopy(t, 500*mb, 1, 3)
	*w.assignment(orders0) = partition.Assignment{Replicas: []int32{1, 2}}
	w.job.State, w.oldLeaders = job.Cancelling, true
	before := w.states[orders0].State.LeaderEpoch
	w.claim()
	w.until("the copy is deleted", func() bool { return len(w.brokers[3].logs) == 0 })
	if w.states[orders0].State.LeaderEpoch == before {
		t.Error("the leader still has the epoch in which broker 3 was a replica")
	}
}

// The power has failed. Only broker 1 has shut down in time, and the others are still registered.
func TestJobDropsNoOldReplicaBeforeTheOthersHaveAnswered(t *testing.T) {
	w := newJobWorld(t, 4)
	w.topic("orders", 1, 5*mb, 1, 2)
	w.brokers[4].frozen = true
	w.start(w.moves("orders", 3, 4))
	w.untilInSync(orders0, 3)
	w.brokers[2].hangs, w.brokers[3].hangs = true, true
	w.stopBroker(1)
	w.setState(job.Cancelling)
	w.wait(18 * second)
	w.stopBroker(2)
	w.stopBroker(3)
	w.wait(minute)
	if a := w.assignment(orders0); !slices.Contains(a.Replicas, 1) {
		t.Errorf("replica 1 was dropped: %+v in %v", *a, w.states[orders0].State)
	}
}
