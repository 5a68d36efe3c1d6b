package brokers_test

import (
	"slices"
	"strings"
	"testing"

	"baton/cluster/stall"
	"baton/controller/api"
	"baton/partition"
	"baton/testbed/planner/plannertest"
	"baton/testbed/planner/scenario"
)

func TestOnlyAnElectionOfNamedPartitionsEndsADemotion(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, plannertest.MB, 1, 2)
	w.States[plannertest.Orders0].State.Leader = 2
	w.Demoted, w.Rebalances = []api.DemotedBroker{{ID: 1, Epoch: w.Brokers[1].Epoch}}, true
	w.Claim()
	w.Call(api.ElectLeaders{Type: api.Preferred, All: true, Timeout: plannertest.Second})
	if w.Wait(plannertest.Minute); w.States[plannertest.Orders0].State.Leader != 2 {
		t.Fatal("the demoted broker leads")
	}
	w.Call(api.ElectLeaders{Type: api.Preferred, Partitions: []partition.ID{plannertest.Orders0}, Timeout: plannertest.Second})
	if w.States[plannertest.Orders0].State.Leader != 1 {
		t.Error("the election has not given the leadership back")
	}
}

func TestStalledLeaderIsReplacedInAMinimalISR(t *testing.T) {
	w, id := plannertest.NewJobWorld(t, 3), plannertest.ID("orders", 0)
	w.MinISR = 2
	w.Topic("orders", 1, plannertest.MB, 1, 2, 3)
	w.Claim()
	w.SetISR(id, 1, 2)
	expect := func(leader int32, members ...int32) {
		t.Helper()
		if got := w.States[id].State; got.Leader != leader || !slices.Equal(got.ISR, members) {
			t.Fatalf("the state is %v, want leader %d and the ISR %v", got, leader, members)
		}
	}
	// The drain alone would move no leader to broker 2.
	w.Call(api.ChangeDrained{Drain: []api.DrainedBroker{{ID: 1, Who: "ann", PerSecond: 1}, {ID: 2, PerSecond: 1}}})
	w.Step(w.StallOf(1))
	expect(2, 1, 2)
	if d := w.Decisions[len(w.Decisions)-1]; d.Strategy != partition.Stalled || d.Asked.Who != "ann" {
		t.Errorf("the journal gets %s, requested by %+v", d.Strategy, d.Asked)
	}
	w.SetISR(id, 1, 2, 3)
	expect(2, 2, 3)
}

func TestStalledLeaderIsNotReplacedByAGap(t *testing.T) {
	w := plannertest.GapWorld(t, 1, 2)
	w.Call(api.ChangeDrained{Drain: []api.DrainedBroker{{ID: 1, PerSecond: 100}}})
	w.Step(w.StallOf(1))
	w.ExpectLedBy(1)
	w.ReadGap(2, 0)
	w.ExpectLedBy(2)
}

// The leader was never sent the ISR without its stalled follower, so it has committed no record without that follower.
func TestStalledFollowerLeadsIfItsRemovalWasNeverSent(t *testing.T) {
	w := scenario.NewWorld(false)
	w.Play(t, "claim min-log-wait=60000\nbroker 1@11 2@12\ntopic t id=1 : 1,2\nstate t-0 leader=1 epoch=4 isr=1,2 version=7",
		"connect", "settle", "drain 2", "settle", "disconnect 1")
	w.Step(api.BrokersStalled{Brokers: []stall.Broker{{ID: 2, Epoch: 12}}})
	if got := w.Play(t, "config t", "settle", "image"); !strings.Contains(got, "leader 1 epoch 5 isr [1]") {
		t.Fatalf("the stalled follower has not left the ISR: %s", got)
	}
	got := w.Play(t, "brokers\nbroker 2@12", "config t", "settle", "measured\n2 t-0 0..90 4 sent=4", "config t", "settle", "image")
	if !strings.Contains(got, "leader 2 ") {
		t.Errorf("the follower does not lead at once: %s", got)
	}
}

func TestStalledBrokerIsNotCalledDrained(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, plannertest.MB, 1, 2, 3)
	w.Claim()
	w.Step(w.StallOf(2))
	w.StopBroker(1)
	w.ExpectLedBy(3)
	if got := w.Decisions[len(w.Decisions)-1].Replicas[1].Verdict; got != partition.HasStalled {
		t.Errorf("replica 2 %v", got)
	}
}

func TestStalledBrokerLeavesAnISRThatItsCopyJoinsLater(t *testing.T) {
	w, id := plannertest.NewJobWorld(t, 4), plannertest.Orders0
	w.Topic("orders", 1, 20_000*plannertest.MB, 2, 3)
	w.Claim()
	w.Start(w.Moves("orders", 2, 3, 1))
	w.Until("the copy starts", func() bool { return w.Assignment(id).Reassigning() })
	w.Call(api.ChangeDrained{Drain: []api.DrainedBroker{{ID: 1, PerSecond: 1}}})
	w.Step(w.StallOf(1))
	w.Step(w.StallOf(1))
	w.SetISR(id, 2, 3, 1)
	w.Wait(plannertest.Second)
	if got := w.States[id].State; got.ISR.Has(1) {
		t.Errorf("the stalled broker stays in the ISR: %v", got)
	}
}

func TestRecoveredFollowerReplacesAStalledLeader(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 1, plannertest.MB, 1, 2)
	w.Claim()
	w.Call(api.ChangeDrained{Drain: []api.DrainedBroker{{ID: 1, PerSecond: 1}, {ID: 2, PerSecond: 1}}})
	w.Step(api.BrokersStalled{Brokers: []stall.Broker{{ID: 1, Epoch: w.Brokers[1].Epoch}, {ID: 2, Epoch: w.Brokers[2].Epoch}}})
	w.Wait(plannertest.Second)
	w.ExpectLedBy(1)
	w.Step(w.StallOf(1))
	w.Wait(plannertest.Second)
	w.ExpectLedBy(2)
}
