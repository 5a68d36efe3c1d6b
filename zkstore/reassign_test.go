package zkstore

import (
	"reflect"
	"strings"
	"testing"

	"baton/controller/api"
	"baton/partition"
)

func TestDecodeReassign(t *testing.T) {
	got, invalid, err := decodeReassign([]byte(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2]},{"topic":"t","partition":1,"replicas":[3]}]}`))
	want := []api.Reassignment{{ID: partition.ID{Topic: "t"}, Replicas: []int32{1, 2}}, {ID: partition.ID{Topic: "t", Number: 1}, Replicas: []int32{3}}}
	if err != nil || len(invalid) > 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	if back, _, err := decodeReassign(encodeReassign(got)); err != nil || !reflect.DeepEqual(back, want) {
		t.Errorf("%v, %v", back, err)
	}
	for data, part := range map[string]string{
		``:                              "found nothing",
		`{"version":2,"partitions":[]}`: "version 1",
		`{"version":1}`:                 `"partitions"`,
		`{"version":1,"partitions":{}}`: "a list",
	} {
		if _, _, err := decodeReassign([]byte(data)); err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("%s: %v, want %q", data, err, part)
		}
	}
}

// An invalid entry is reported, and the others are reassigned.
func TestOneInvalidReassignmentBlocksNoOther(t *testing.T) {
	good := api.Reassignment{ID: partition.ID{Topic: "good"}, Replicas: []int32{3, 1}}
	for data, part := range map[string]string{
		`{"version":1,"partitions":[7]}`:                                                                                     "a JSON object",
		`{"version":1,"partitions":[{}]}`:                                                                                    `"topic"`,
		`{"version":1,"partitions":[{"topic":"t","partition":"0","replicas":[1]}]}`:                                          `"partition"`,
		`{"version":1,"partitions":[{"topic":"t","partition":0}]}`:                                                           `"replicas"`,
		`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,1]}]}`:                                          "distinct",
		`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[-1]}]}`:                                           "0 and more",
		`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1],"log_dirs":["any"]}]}`:                         "log_dirs",
		`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2]},{"topic":"t","partition":0,"replicas":[1]}]}`: "duplicate entry for t-0",
	} {
		data = strings.TrimSuffix(data, "]}") + `,{"topic":"good","partition":0,"replicas":[3,1]}]}`
		got, invalid, err := decodeReassign([]byte(data))
		if err != nil || len(got) == 0 || !reflect.DeepEqual(got[len(got)-1], good) || len(invalid) != 1 || !strings.Contains(invalid[0], part) {
			t.Errorf("%s: %v, %q, %v, want %q", data, got, invalid, err, part)
		}
	}
}

// Completed entries are removed only if the znode has not changed since it was read. An empty znode is deleted. After a lost answer
// the znode is read.
func TestLegacyReassignmentsShrink(t *testing.T) {
	left := []api.Reassignment{{ID: partition.ID{Topic: "t", Number: 1}, Replicas: []int32{3}}}
	tr, st := newTree(t, Config{InFlight: 1}, pathReassign)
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
	if back, _, err := decodeReassign(tr.nodes[pathReassign].data); err != nil || !reflect.DeepEqual(back, left) {
		t.Errorf("%v, %v", back, err)
	}
	tr.lose = func(int) string { tr.lose = nil; return "after" }
	if r := commit(api.SetLegacyReassignments{Version: 1}); r.Outcome != api.Applied || tr.nodes[pathReassign] != nil {
		t.Errorf("empty: %+v, %v", r, tr.nodes[pathReassign])
	}
	if r := commit(api.SetLegacyReassignments{Version: 1}); r.Outcome != api.Conflict {
		t.Errorf("gone: %+v", r)
	}
}
