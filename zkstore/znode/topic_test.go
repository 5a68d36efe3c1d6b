package znode

import (
	"strings"
	"testing"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/jute"
)

// TestATopicZnodeOfAnOldTool: whether a znode was written by a tool that knows reassignments.
func TestATopicZnodeOfAnOldTool(t *testing.T) {
	for data, want := range map[string]bool{
		`{"version":1,"partitions":{"0":[1,2]}}`:                                                                           true,
		`{"version":2,"partitions":{"0":[1,2]},"adding_replicas":{},"removing_replicas":{}}`:                               false,
		string(EncodeTopic([16]byte{1}, []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1}}}}, 0)): false,
	} {
		r := ReadTopic("t", jute.Znode{Data: []byte(data), Exists: true})
		if r.Bad != "" || r.WithoutReassignments != want {
			t.Errorf("%s: %+v", data, r)
		}
	}
}

// The path is reported together with the reason, so the reason does not repeat it.
func TestReasonsHaveNoPath(t *testing.T) {
	n := jute.Znode{Exists: true, Data: []byte("{")}
	topic := ReadTopic("t", n)
	state := ReadState(partition.ID{Topic: "t"}, n, &StateCache{})
	for _, bad := range []string{topic.Bad, state.Bad} {
		if !strings.HasPrefix(bad, "expected ") {
			t.Errorf("%q", bad)
		}
	}
}
