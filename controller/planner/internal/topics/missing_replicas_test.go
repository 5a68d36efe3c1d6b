package topics_test

import (
	"testing"

	"baton/controller/api"
	"baton/isr"
	"baton/partition/unclean"
	"baton/testbed/planner/plannertest"
	"baton/testbed/planner/scenario"
)

// shortWorld has orders-0 on broker 1, although two replicas were wanted. Unclean elections are allowed.
func shortWorld(t *testing.T) *plannertest.JobWorld {
	w := plannertest.NewJobWorld(t, 2)
	w.Settings = func(s *api.Settings) { s.Recovery.Default = unclean.TakeFirst }
	w.Topic("orders", 1, 20_000*plannertest.MB, 1)
	w.Topics["orders"].Wanted = 2
	return w
}

func TestMissingReplicaCausesNoElection(t *testing.T) {
	for name, then := range map[string]func(*plannertest.JobWorld){
		"nothing else happens":        func(*plannertest.JobWorld) {},
		"a failover":                  func(w *plannertest.JobWorld) { w.Wait(plannertest.Second); w.Claim() },
		"a failover without a record": func(w *plannertest.JobWorld) { w.History = nil; w.Claim() },
	} {
		t.Run(name, func(t *testing.T) {
			w := shortWorld(t)
			w.Claim()
			w.UntilCopying(1)
			then(w)
			w.StopBroker(1)
			w.Wait(plannertest.Minute)
			w.ExpectLedBy(isr.NoLeader)
			w.StartBroker(1)
			w.ExpectLedBy(1)
			w.Until("no replica is wanted", func() bool { return w.Topics["orders"].Wanted == 0 })
			w.ExpectReplicas(plannertest.Orders0, 1, 2)
		})
	}
}

func TestMissingReplicaStopsNoWrites(t *testing.T) {
	w := shortWorld(t)
	w.MinISR = 2
	w.Claim()
	w.Wait(2*plannertest.Minute, w.ExpectNoCopy)
	w.SetMinISR(1)
	w.UntilCopying(1)
}

func TestMissingReplicaIsAddedIfWritesHaveStopped(t *testing.T) {
	w := shortWorld(t)
	w.MinISR = 2
	w.Claim()
	w.Step(api.ChannelUp{Broker: 1, Epoch: w.Brokers[1].Epoch, Conn: uint64(w.Next()), StrictMinISR: true})
	w.UntilCopying(1)
}

func TestSubstituteOfABatonCausesNoElection(t *testing.T) {
	w := shortWorld(t)
	w.Topics["orders"].Wanted, w.Assignment(plannertest.Orders0).Replicas = 0, []int32{1, scenario.Self}
	w.Claim()
	w.ExpectReplicas(plannertest.Orders0, 1, 2)
	w.Wait(plannertest.Second)
	w.Claim()
	w.StopBroker(1)
	w.Wait(plannertest.Second)
	w.ExpectLedBy(isr.NoLeader)
}
