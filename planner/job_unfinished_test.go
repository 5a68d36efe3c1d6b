package planner_test

import (
	"testing"

	"baton/internal/job"
	"baton/isr"
	"baton/partition"
	"baton/planner"
	"baton/recovery"
)

// uncleanWorld copies orders-0 from broker 1 to the brokers that a step adds. Broker 2 is offline, and unclean elections are allowed.
func uncleanWorld(t *testing.T, after ...int32) *jobWorld {
	w := newJobWorld(t, 4)
	w.settings = func(s *planner.Settings) { s.Recovery.Default = recovery.TakeFirst }
	w.topic("orders", 1, 20_000*mb, 1, 2)
	w.claim()
	w.stopBroker(2)
	w.start(w.moves("orders", after...))
	w.until("the copy starts", func() bool { return w.assignment(tp("orders", 0)).Reassigning() })
	return w
}

func TestUnfinishedCopyCausesNoElection(t *testing.T) {
	cancel := func(w *jobWorld) {
		w.setState(job.Cancelling)
		w.until("the job ends", func() bool { return w.job.State == job.Ended })
	}
	for name, then := range map[string]func(*jobWorld){
		"nothing else happens": func(*jobWorld) {},
		"a failover":           (*jobWorld).claim,
		"the job is cancelled": cancel,
		"both":                 func(w *jobWorld) { cancel(w); w.claim(); w.wait(second); w.claim() },
	} {
		t.Run(name, func(t *testing.T) {
			w := uncleanWorld(t, 1, 3)
			w.stopBroker(1)
			then(w)
			w.wait(minute)
			w.expectLedBy(isr.NoLeader)
			w.startBroker(1)
			w.expectLedBy(1)
		})
	}
}

func TestOldReplicaIsElectedBeforeAnUnfinishedCopy(t *testing.T) {
	w := uncleanWorld(t, 3, 1)
	w.stopBroker(1)
	w.startBroker(2)
	w.expectLedBy(2)
}

func TestOperatorElectsAnUnfinishedCopy(t *testing.T) {
	w := uncleanWorld(t, 1, 3)
	w.stopBroker(1)
	w.elect(planner.Unclean)
	w.expectLedBy(3)
}

func TestCopyThatWasInSyncIsElectedUncleanly(t *testing.T) {
	for _, failover := range []bool{false, true} {
		w := uncleanWorld(t, 1, 4, 3)
		w.setISR(tp("orders", 0), 1, 3)
		w.wait(second)
		w.stopBroker(3)
		if failover {
			w.claim()
			w.wait(second)
		}
		w.stopBroker(1)
		w.startBroker(3)
		w.expectLedBy(3)
	}
}

func (w *jobWorld) elect(kind planner.ElectionType) {
	w.call(planner.ElectLeaders{Type: kind, Partitions: []partition.ID{tp("orders", 0)}, Timeout: minute})
}
