package planner_test

import (
	"testing"

	"baton/planner"
)

// A cancelled job may leave a reassignment, too, and nothing tells it from that of another tool.
func TestNoReassignmentMovesALeaderToAGap(t *testing.T) {
	for name, then := range map[string]func(*jobWorld){
		"it is refilled":   func(w *jobWorld) { w.readGap(2, 0) },
		"the leader fails": func(w *jobWorld) { w.stopBroker(1) },
	} {
		t.Run(name, func(t *testing.T) {
			w := gapWorld(t, 1, 2)
			w.call(planner.AlterReassignments{Items: []planner.Reassignment{{ID: tp("orders", 0), Replicas: []int32{2}}}, Timeout: minute})
			w.wait(minute)
			w.expectLedBy(1)
			then(w)
			w.wait(5 * second)
			w.expectLedBy(2)
			w.expectReplicas(tp("orders", 0), 2)
		})
	}
}
