package zkstore

import (
	"reflect"
	"testing"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/znode"
)

// Completed entries are removed only if the znode has not changed since it was read. An empty znode is deleted. After a lost answer
// the znode is read.
func TestLegacyReassignmentsShrink(t *testing.T) {
	left := []api.Reassignment{{ID: partition.ID{Topic: "t", Number: 1}, Replicas: []int32{3}}}
	tr, st := newTree(t, Config{InFlight: 1}, znode.PathReassign)
	commit := func(w api.SetLegacyReassignments) api.Result {
		t.Helper()
		got, err := commitAll(t, st, w)
		if err != nil {
			t.Fatal(err)
		}
		return got[0]
	}
	if r := commit(api.SetLegacyReassignments{Version: 7, Left: left}); r.Outcome != api.Conflict {
		t.Errorf("another version: %+v", r)
	}
	if r := commit(api.SetLegacyReassignments{Left: left}); r.Outcome != api.Applied || r.Version != 1 {
		t.Errorf("%+v", r)
	}
	if back, _, err := znode.DecodeReassign(tr.nodes[znode.PathReassign].data); err != nil || !reflect.DeepEqual(back, left) {
		t.Errorf("%v, %v", back, err)
	}
	tr.lose = func(int) string { tr.lose = nil; return "after" }
	if r := commit(api.SetLegacyReassignments{Version: 1}); r.Outcome != api.Applied || tr.nodes[znode.PathReassign] != nil {
		t.Errorf("empty: %+v, %v", r, tr.nodes[znode.PathReassign])
	}
	if r := commit(api.SetLegacyReassignments{Version: 1}); r.Outcome != api.Conflict {
		t.Errorf("gone: %+v", r)
	}
}
