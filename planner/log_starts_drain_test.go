package planner_test

import (
	"testing"

	"baton/planner"
)

func TestDrainedPartitionKeepsItsTurnWhileAStartIsRead(t *testing.T) {
	w := unreadWorld(t, 1)
	w.call(planner.ChangeDrained{Drain: []planner.DrainedBroker{{ID: 1, PerSecond: 1}}})
	w.untilAwaited(2)
	w.readGap(2, 0)
	w.expectLedBy(2)
}
