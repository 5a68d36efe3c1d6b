package znode

import (
	"reflect"
	"strings"
	"testing"

	"baton/controller/api"
	"baton/partition"
)

func TestDecodeReassign(t *testing.T) {
	got, invalid, err := DecodeReassign(
		[]byte(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2]},{"topic":"t","partition":1,"replicas":[3]}]}`))
	want := []api.Reassignment{{ID: partition.ID{Topic: "t"}, Replicas: []int32{1, 2}}, {ID: partition.ID{Topic: "t", Number: 1}, Replicas: []int32{3}}}
	if err != nil || len(invalid) > 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	if back, _, err := DecodeReassign(EncodeReassign(got)); err != nil || !reflect.DeepEqual(back, want) {
		t.Errorf("%v, %v", back, err)
	}
	for data, part := range map[string]string{
		``:                              "found nothing",
		`{"version":2,"partitions":[]}`: "version 1",
		`{"version":1}`:                 `"partitions"`,
		`{"version":1,"partitions":{}}`: "a list",
	} {
		if _, _, err := DecodeReassign([]byte(data)); err == nil || !strings.Contains(err.Error(), part) {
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
		got, invalid, err := DecodeReassign([]byte(data))
		if err != nil || len(got) == 0 || !reflect.DeepEqual(got[len(got)-1], good) || len(invalid) != 1 || !strings.Contains(invalid[0], part) {
			t.Errorf("%s: %v, %q, %v, want %q", data, got, invalid, err, part)
		}
	}
}
