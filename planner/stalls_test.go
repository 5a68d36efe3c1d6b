package planner_test

import (
	"testing"

	"baton/internal/stall"
	"baton/partition"
	"baton/planner"
)

func (w *jobWorld) stallOf(broker int32) planner.Event {
	return planner.BrokersStalled{Brokers: []stall.Broker{{ID: broker, Epoch: w.brokers[broker].epoch}}}
}

func TestStalledLeaderIsNotReplacedByAGap(t *testing.T) {
	w := gapWorld(t, 1, 2)
	w.call(planner.ChangeDrained{Drain: []planner.DrainedBroker{{ID: 1, PerSecond: 100}}})
	w.step(w.stallOf(1))
	w.expectLedBy(1)
	w.readGap(2, 0)
	w.expectLedBy(2)
}

func TestStalledBrokerIsNotCalledDrained(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 1, mb, 1, 2, 3)
	w.claim()
	w.step(w.stallOf(2))
	w.stopBroker(1)
	w.expectLedBy(3)
	if got := w.decisions[len(w.decisions)-1].Replicas[1].Verdict; got != partition.HasStalled {
		t.Errorf("replica 2 %v", got)
	}
}
