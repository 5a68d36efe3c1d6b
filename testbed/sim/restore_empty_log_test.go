package sim

import (
	"testing"

	"baton/cluster/unknownlogs"
	"baton/partition"
	"baton/testbed/simbroker"
)

// The adoption would gain no record, and lose those that producers write meanwhile. `adopt-logs --all` is advised without a warning.
func TestEmptyLeftoverDoesNotReplaceAnEmptyLeader(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("t", []int32{1, 2})
		s.restore(func() {
			s.brokers[3].Keep(partition.ID{Topic: "t"}, simbroker.LeftoverOfDeletedTopic([16]byte{}, 0, 0))
		}, 1, 2, 3)
		s.stepsOf("unknown-logs")
		s.awaitLeader(0, 3)
		s.logsAreOn(1, 2, 3)
		s.refuses(unknownlogs.Request{Action: unknownlogs.Adopt}, "its unknown logs are empty")
		s.resolve(unknownlogs.Request{Action: unknownlogs.Discard})
		s.logsAreOn(1, 2)
	})
}
