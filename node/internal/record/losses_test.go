package record

import (
	"testing"

	"go.uber.org/zap"

	"baton/partition"
	"baton/planner"
	"baton/recovery"
)

func TestLogThatMayHaveGrownProvesNoLoss(t *testing.T) {
	for mayHaveGrown, want := range map[bool]int64{false: 10, true: 0} {
		id := partition.ID{Topic: "t"}
		d := &planner.Decision{ID: id, Loss: &planner.ElectionLoss{ID: id, Unclean: true, MayHaveGrown: mayHaveGrown},
			Measured: []recovery.Candidate{{ID: 3, Log: &recovery.Log{End: 90}}}}
		d.To.Leader, d.Loss.Doubt = 3, true
		ls := NewLosses(zap.NewNop())
		ls.Elected(d, &recovery.HighWatermark{End: 100})
		got, _ := ls.Read(t.Context(), nil) // without a session, it has only what is in memory
		if len(got.Losses) != 1 || got.Losses[0].Records != want {
			t.Errorf("may have grown: %v; the losses are %+v, expected one of %d records", mayHaveGrown, got.Losses, want)
		}
	}
}

func TestSampleGivesTheSizeOfAnAcceptedLoss(t *testing.T) {
	id := partition.ID{Topic: "t"}
	ls := NewLosses(zap.NewNop())
	ls.Elected(&planner.Decision{ID: id, Loss: &planner.ElectionLoss{ID: id, Unclean: true, MayHaveGrown: true,
		Unreached: &recovery.HighWatermark{End: 100}}}, nil)
	if more := ls.Measured(id, 10); more != 0 {
		t.Errorf("%d records of an accepted loss raise an alarm", more)
	}
	if got, _ := ls.Read(t.Context(), nil); len(got.Losses) != 1 || got.Losses[0].Records != 10 {
		t.Errorf("the losses are %+v, expected one of 10 records", got.Losses)
	}
	if more := ls.Measured(id, 15); more != 5 {
		t.Errorf("a later loss has %d more records, expected 5", more)
	}
}
