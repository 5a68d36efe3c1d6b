package facts

import (
	"strings"
	"testing"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/controller/api"
)

func TestReassignmentSaysWhatItWaitsFor(t *testing.T) {
	p := snapshot.Partition{Replicas: []int32{2, 3, 4, 1}, Adding: []int32{2, 3, 4}, Removing: []int32{1}, Leader: 1, ISR: []int32{1, 2},
		Sizes: []int64{99, 40, -1, 100}}
	d := &snapshot.Document{Brokers: []snapshot.Broker{{ID: 1}, {ID: 2}, {ID: 3}},
		Topics: []snapshot.Topic{{Name: "orders", Partitions: []snapshot.Partition{p}}}}
	got := withReassignments(nil, d.Reassignments())
	want := admin.Operation{Kind: admin.Reassignment, Topic: "orders", Done: 1, Of: 3, Bytes: 300, CopiedBytes: 140,
		WaitsFor: "brokers that are offline: 4; replicas that are catching up on brokers: 3"}
	if len(got) != 1 || got[0] != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// The status of a large cluster stays short.
func TestLongListsAreCut(t *testing.T) {
	if short, long := idList(make([]int32, 10)), idList(make([]int32, 12)); strings.Contains(short, "more") || long != short+", 2 more" {
		t.Errorf("%q, %q", short, long)
	}
	got := deletions(&api.Stats{Deletions: make([]api.DeletionProgress, admin.MaxNamed+1)})
	if got = withReassignments(got, make([]snapshot.Reassignment, 1)); len(got) != admin.MaxNamed {
		t.Errorf("%d operations", len(got))
	}
}
