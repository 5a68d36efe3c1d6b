package operate

import (
	"testing"

	"baton/admin"
	"baton/partition/election"
	"baton/partition/unclean"
)

// The loss has no maximum in JSON if none is known, and an election records the loss that the operator saw.
func TestMeasuredLogWithoutSample(t *testing.T) {
	live := []unclean.Candidate{{ID: 1, Log: &election.Log{End: 10, Last: election.KnownEpoch(2)}},
		{ID: 2, Log: &election.Log{End: 25, Last: election.KnownEpoch(2)}}}
	l := measuredLog(live, live[0], nil, 2)
	if l.LossMin == nil || *l.LossMin != 15 || l.LossMax != nil {
		t.Fatalf("%+v", l)
	}
	logs, loss := shown(admin.Choice{Leader: 1, Shown: []admin.Measured{{Broker: 1, Log: l}}})
	if loss != unclean.EstimateLoss(live[0], live, nil) || *logs[0].Log != *live[0].Log {
		t.Errorf("%+v, %+v", loss, logs[0].Log)
	}
}
