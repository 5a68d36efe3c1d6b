package planner_test

import (
	"slices"
	"testing"

	"baton/internal/job"
	"baton/planner"
)

// automaticWorld replaces broker 3 by broker 4 in ten partitions. Four copies run.
func automaticWorld(t *testing.T) *jobWorld {
	w := newJobWorld(t, 4)
	w.topic("orders", 10, 500*mb, 1, 2, 3)
	w.claim()
	w.stopBroker(3)
	w.start(w.moves("orders", 1, 2, 4), func(h *job.Head) { h.Offline, h.Failures = []int32{3}, []job.Failure{{Broker: 3}} })
	w.untilCopying(4)
	return w
}

func TestAutomaticRepairStartsNoCopyForAReturnedBroker(t *testing.T) {
	for name, then := range map[string]func(*jobWorld){
		"it stays":       func(*jobWorld) {},
		"it fails again": func(w *jobWorld) { w.wait(second); w.stopBroker(3) },
		"a failover":     (*jobWorld).claim,
	} {
		t.Run(name, func(t *testing.T) {
			w := automaticWorld(t)
			w.startBroker(3)
			then(w)
			w.expectDone(w.finish(nil), 4, 6)
			w.expectNote("is skipped, because broker 3 has returned")
		})
	}
}

func TestAutomaticRepairEndsWithoutItsReceiver(t *testing.T) {
	w := automaticWorld(t)
	w.stopBroker(4)
	w.wait(15 * minute)
	if w.expectDone(w.finish(nil), 0, 10); len(w.m.Job().Declined) > 0 {
		t.Error("the next repair would not begin")
	}
}

func TestAutomaticRepairRespectsACancellationWithKafkasTool(t *testing.T) {
	w := automaticWorld(t)
	w.call(planner.AlterReassignments{Items: []planner.Reassignment{{ID: w.copying()[0]}}})
	if w.finish(nil); !slices.Equal(w.m.Job().Declined, []job.Failure{{Broker: 3}}) {
		t.Errorf("the repair would begin again: %+v", w.m.Job().Head)
	}
}

func TestACancellationWithKafkasToolOutlastsAFailover(t *testing.T) {
	w := automaticWorld(t)
	w.call(planner.AlterReassignments{Items: []planner.Reassignment{{ID: w.copying()[0]}}})
	w.wait(3 * second)
	w.claim()
	if w.expectDone(w.finish(nil), 3, 7); len(w.m.Job().Declined) != 1 {
		t.Errorf("the repair would begin again: %+v", w.m.Job().Head)
	}
}
