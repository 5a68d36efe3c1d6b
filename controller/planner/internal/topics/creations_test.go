package topics

import (
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
)

// Invalid manual assignments get the error messages of Kafka's controller. An assignment without replicas is rejected, too.
func TestInvalidManualAssignments(t *testing.T) {
	var tc TopicCreations
	tc.Reset(&Env{Context: &kernel.Context{Image: cluster.NewImage(nil)}})
	for _, c := range []struct {
		assignment map[int32][]int32
		want       string
	}{
		{map[int32][]int32{0: {1, 1}}, "Duplicate replica assignment found: HashMap(0 -> ArrayBuffer(1, 1))"},
		{map[int32][]int32{1: {3, 3}, 0: {1, 2}}, "Duplicate replica assignment found: HashMap(0 -> ArrayBuffer(1, 2), 1 -> ArrayBuffer(3, 3))"},
		{map[int32][]int32{0: {1}, 1: {2, 1}}, "All partitions should have the same number of replicas"},
		{map[int32][]int32{0: {1}, 2: {2}}, "partitions should be a consecutive 0-based integer sequence"},
		{map[int32][]int32{0: {}}, "Partition 0 has no replicas."}, // Kafka's controller accepts this
	} {
		if _, r := tc.manualAssignment(api.NewTopic{Assignment: c.assignment}); r == nil || r.Text != c.want {
			t.Errorf("%v: %+v, want %q", c.assignment, r, c.want)
		}
	}
}
