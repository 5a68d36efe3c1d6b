package planner_test

import "testing"

func TestRecordedGapsEndIfNoLogIsCompared(t *testing.T) {
	w := gapWorld(t, 1, 2)
	w.wait(second)
	if w.claim(); len(w.gaps()) > 0 {
		t.Errorf("nothing would end these gaps: %v", w.gaps())
	}
}
