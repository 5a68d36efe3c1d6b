package simbroker

import (
	"testing"

	"baton/partition"
)

func TestLogHasOnlyTheRecordsFromItsStartOn(t *testing.T) {
	id, l := partition.ID{Topic: "t"}, &plog{batches: []batch{{base: 0, last: 1}, {base: 2, last: 4}}}
	b := New(Options{})
	b.Disk().dirs[0].logs[id] = l
	b.Disk().LoseOldest(id, 3)
	for offset, want := range []bool{false, false, false, true, true, false} {
		if got := b.Has(id, Record{Offset: int64(offset)}); got != want {
			t.Errorf("record %d: got %t, want %t", offset, got, want)
		}
	}
	if start := b.LogStart(id); start != 3 {
		t.Errorf("the log starts at %d, want 3", start)
	}
}
