package planner_test

import (
	"testing"

	"baton/internal/job"
	"baton/internal/waits"
	"baton/planner"
)

// silent lets time pass, in which a broker answers no question about the start of a log.
func (w *jobWorld) silent(broker int32, d planner.Millis) {
	w.wait(d, func() { w.step(planner.GapsRead{Silent: []int32{broker}}) })
}

func TestSilenceRestartsTheWaitForAStart(t *testing.T) {
	for name, c := range map[string]struct {
		then   func(*jobWorld)
		leader int32
	}{
		"the leader hangs":     {func(w *jobWorld) { w.silent(1, minute); w.wait(waits.LogStartMS - second) }, 1},
		"the replica hangs":    {func(w *jobWorld) { w.silent(2, minute) }, 1},
		"another broker hangs": {func(w *jobWorld) { w.silent(3, waits.LogStartMS+second) }, 2},
		"it answers again":     {func(w *jobWorld) { w.silent(1, minute); w.readGap(2, 0); w.wait(3 * second) }, 2},
		"it refuses then":      {func(w *jobWorld) { w.silent(1, minute); w.wait(waits.LogStartMS + 3*second) }, 2},
		"it never answers":     {func(w *jobWorld) { w.silent(1, waits.SilentLogStartMS+3*second) }, 2},
		"the leader is stalled": {func(w *jobWorld) {
			w.wait(waits.LogStartMS+second, func() { w.step(w.stallOf(1)); w.step(planner.GapsRead{Silent: []int32{1}}) })
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			w := unreadWorld(t, 1)
			w.drain(1)
			w.untilAwaited(2)
			c.then(w)
			w.expectLedBy(c.leader)
		})
	}
}

func TestSilenceDelaysNoHandBack(t *testing.T) {
	w := unreadWorld(t, 1)
	byChoice["step"](w)
	w.untilAwaited(2)
	w.change(func(h *job.Head) { h.State, h.TakeBack = job.Paused, true })
	if w.silent(1, 8*second); w.assignment(tp("orders", 0)).Reassigning() {
		t.Error("the step still runs")
	}
}
