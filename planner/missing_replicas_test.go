package planner_test

import (
	"testing"

	"baton/isr"
	"baton/planner"
	"baton/recovery"
)

// shortWorld has orders-0 on broker 1, although two replicas were wanted. Unclean elections are allowed.
func shortWorld(t *testing.T) *jobWorld {
	w := newJobWorld(t, 2)
	w.settings = func(s *planner.Settings) { s.Recovery.Default = recovery.TakeFirst }
	w.topic("orders", 1, 20_000*mb, 1)
	w.topics["orders"].Wanted = 2
	return w
}

func TestMissingReplicaCausesNoElection(t *testing.T) {
	for name, then := range map[string]func(*jobWorld){
		"nothing else happens":        func(*jobWorld) {},
		"a failover":                  func(w *jobWorld) { w.wait(second); w.claim() },
		"a failover without a record": func(w *jobWorld) { w.history = nil; w.claim() },
	} {
		t.Run(name, func(t *testing.T) {
			w := shortWorld(t)
			w.claim()
			w.untilCopying(1)
			then(w)
			w.stopBroker(1)
			w.wait(minute)
			w.expectLedBy(isr.NoLeader)
			w.startBroker(1)
			w.expectLedBy(1)
			w.until("no replica is wanted", func() bool { return w.topics["orders"].Wanted == 0 })
			w.expectReplicas(orders0, 1, 2)
		})
	}
}

func TestMissingReplicaStopsNoWrites(t *testing.T) {
	w := shortWorld(t)
	w.minISR = 2
	w.claim()
	w.wait(2*minute, w.expectNoCopy)
	w.setMinISR(1)
	w.untilCopying(1)
}

func TestMissingReplicaIsAddedIfWritesHaveStopped(t *testing.T) {
	w := shortWorld(t)
	w.minISR = 2
	w.claim()
	w.step(planner.ChannelUp{Broker: 1, Epoch: w.brokers[1].epoch, Conn: uint64(w.next()), StrictMinISR: true})
	w.untilCopying(1)
}

func TestSubstituteOfABatonCausesNoElection(t *testing.T) {
	w := shortWorld(t)
	w.topics["orders"].Wanted, w.assignment(orders0).Replicas = 0, []int32{1, self}
	w.claim()
	w.expectReplicas(orders0, 1, 2)
	w.wait(second)
	w.claim()
	w.stopBroker(1)
	w.wait(second)
	w.expectLedBy(isr.NoLeader)
}
