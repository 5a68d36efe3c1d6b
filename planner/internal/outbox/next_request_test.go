package outbox

import (
	"testing"

	"baton/cluster"
	"baton/planner/internal/clock"
)

// TestMetadataWaits: UpdateMetadata waits for half a second, or for a second while most partitions have no decision yet. It waits for longer if
// there are only smaller ISRs.
func TestMetadataWaits(t *testing.T) {
	for _, c := range []struct {
		waits, left int32 // partitions that wait to be sent, and pending decisions
		shrinks     bool
		longest     clock.Millis
	}{
		{0, 10, false, 0}, {10, 0, false, metadataDelay}, {manyPartitions, 0, false, metadataDelay}, {10_000, 10_000, false, metadataDelay},
		{10_000, 9_999, false, 2 * metadataDelay}, {10_000, 9_999, true, isrShrinkDelay},
	} {
		o, q := &Outbox{progress: Progress{Pending: &cluster.Slots{}, Writing: &cluster.Slots{}}}, newBrokerQueue(1, 1)
		q.knowsAll, q.metadataSince = true, 1
		for slot := range c.waits {
			q.metadata.Add(slot)
			if !c.shrinks {
				o.changed.others.Add(slot)
			}
		}
		for slot := range c.left {
			o.progress.Pending.Add(slot)
		}
		for o.now = q.metadataSince; o.delaysMetadata(q); o.now++ {
		}
		if got := o.now - q.metadataSince; got != c.longest {
			t.Errorf("%d waiting, %d pending: %d ms, want %d", c.waits, c.left, got, c.longest)
		}
	}
}
