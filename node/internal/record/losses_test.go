package record

import (
	"testing"

	"go.uber.org/zap"

	"baton/partition"
	"baton/planner"
	"baton/recovery"
)

// electFollower records the unclean election of a replica whose measured log has 90 of 100 committed records.
func electFollower(id partition.ID, unreached *recovery.HighWatermark) *Losses {
	d := &planner.Decision{ID: id, Loss: &planner.ElectionLoss{ID: id, Unclean: true, Unreached: unreached},
		Measured: []recovery.Candidate{{ID: 3, Log: &recovery.Log{End: 90}}}}
	d.To.Leader, d.Loss.Doubt = 3, true
	ls := NewLosses(zap.NewNop())
	ls.Elected(d, &recovery.HighWatermark{End: 100})
	return ls
}

func expectLoss(t *testing.T, ls *Losses, records int64) {
	t.Helper()
	got, _ := ls.Read(t.Context(), nil) // without a session, it has only what is in memory
	if len(got.Losses) != 1 || got.Losses[0].Records != records {
		t.Errorf("the losses are %+v, expected one of %d records", got.Losses, records)
	}
}

func TestSampleGivesTheLossOfALogThatMayHaveGrown(t *testing.T) {
	id := partition.ID{Topic: "t"}
	expectLoss(t, electFollower(id, nil), 10)

	ls := electFollower(id, &recovery.HighWatermark{End: 100})
	expectLoss(t, ls, 0)
	if more := ls.Measured(id, 94, 6); more != 0 {
		t.Errorf("%d records of an accepted loss raise an alarm", more)
	}
	expectLoss(t, ls, 6)
}

// The follower had fetched all records, so the first sample has found no loss.
func TestLaterLossIsNotTakenForAnAcceptedOne(t *testing.T) {
	id := partition.ID{Topic: "t"}
	if more := electFollower(id, &recovery.HighWatermark{End: 100}).Measured(id, 120, 5); more != 5 {
		t.Errorf("%d records raise an alarm, expected 5", more)
	}
}
