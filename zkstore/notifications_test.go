package zkstore

import (
	"fmt"
	"testing"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/znode"
)

// KAFKA-6469: a backlog of notifications of any length is read in parts, between other reads, and removed.
func TestISRChangeBacklog(t *testing.T) {
	a, b := pair(t)
	const total = 2*notificationSlice + 100
	for i := range total {
		write(t, b, fmt.Sprintf("%s/isr_change_%010d", znode.PathISRChanges, i),
			fmt.Sprintf(`{"version":1,"partitions":[{"topic":"t","partition":%d},{"topic":"t","partition":7}]}`, i))
	}
	write(t, b, znode.PathISRChanges+"/isr_change_0000000000", "{") // named, left, and no obstacle
	f := follow(t, a, claim(t, a, 2000001))
	seen := map[partition.ID]bool{}
	for n := 0; n < total-1; {
		e := until(t, f, "a slice", func(e api.ISRChanged) bool { return len(e.Paths) > 0 })
		if len(e.Paths) > notificationSlice+1 || len(e.Bad) != 1 {
			t.Fatalf("%d notifications at once, bad: %v", len(e.Paths), e.Bad)
		}
		if n += len(e.Paths); n > total-1 {
			t.Fatalf("%d notifications delivered of %d", n, total-1)
		}
		for _, id := range e.Partitions {
			seen[id] = true
		}
		if got, err := commitAll(t, f.Store, api.DeleteNotifications{Paths: e.Paths}); err != nil || got[0].Outcome != api.Applied {
			t.Fatalf("%+v, %v", got, err)
		}
	}
	if len(seen) != total-1 {
		t.Errorf("%d partitions named, want %d", len(seen), total-1)
	}
	names, err := b.tree.Children(t.Context(), znode.PathISRChanges)
	if err != nil || len(names) != 1 {
		t.Errorf("left: %d, %v", len(names), err)
	}
}
