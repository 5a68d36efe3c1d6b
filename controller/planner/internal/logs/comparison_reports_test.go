package logs

import (
	"slices"
	"testing"

	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/partition/election"
	"baton/partition/unclean"
)

func TestDeferProof(t *testing.T) {
	committed := &election.HighWatermark{End: 100, Epoch: 4}
	for _, follows := range []bool{false, true} {
		measured := comparedLog{Candidate: unclean.Candidate{ID: 3, Log: &election.Log{End: 90}}, mayFetch: follows}
		w := comparisonWork{live: &liveLogs{logs: comparedLogs{measured}, highWatermarks: highWatermarks{committed: committed}}}
		out := api.ElectionLoss{Records: 10, End: 90}
		out.Uncompared = []int32{1}
		w.deferProof(&out, electionOf(3))
		// Replica 1 may return without the same ten records, so its comparison must not end the report.
		isDeferred := out.Records == 0 && out.Unreached == committed && slices.Equal(out.Unmeasured, []int32{1})
		isCertain := out.Records == 10 && out.Unreached == nil && out.Unmeasured == nil
		if isDeferred != follows || isCertain == follows {
			t.Errorf("the leader was a follower: %v; the loss is %+v", follows, out)
		}
	}
}

func electionOf(leader int32) *kernel.Change {
	c := &kernel.Change{}
	c.To.Leader = leader
	return c
}
