package planner_test

import (
	"testing"

	"baton/internal/job"
	"baton/planner"
)

// A hand-back waits ten seconds for the job.
func TestUnreadStartLeavesNoStepToKafkasController(t *testing.T) {
	for name, after := range map[string][]int32{"the target is in sync": {3}, "one copy is complete": {3, 4}} {
		t.Run(name, func(t *testing.T) {
			w := newJobWorld(t, 4)
			w.settings = func(s *planner.Settings) { s.ReadLogStarts = true }
			w.topic("orders", 1, 20_000*mb, 1)
			w.start(w.moves("orders", after...))
			w.until("the copies start", func() bool { return w.assignment(tp("orders", 0)).Reassigning() })
			w.claim()
			w.setISR(tp("orders", 0), 1, 3)
			w.change(func(h *job.Head) { h.State, h.TakeBack = job.Paused, true })
			w.wait(8 * second)
			if p := w.m.Job(); !p.Idle() {
				t.Errorf("%d steps run, and %d throttles remain", p.Running, p.Throttles)
			}
		})
	}
}
