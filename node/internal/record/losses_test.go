package record

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"baton/controller/api"
	"baton/node/internal/session"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/loss"
	"baton/partition/unclean"
)

// electFollower records the unclean election of a replica whose measured log has 90 of 100 committed records.
func electFollower(id partition.ID, unreached *election.HighWatermark) *Losses {
	d := &api.Decision{ID: id, Loss: &api.ElectionLoss{ID: id, Unclean: true, Unreached: unreached},
		Measured: []unclean.Candidate{{ID: 3, Log: &election.Log{End: 90}}}}
	d.To.Leader, d.Loss.Doubt = 3, true
	ls := NewLosses(zap.NewNop(), func(int64) {})
	ls.Elected(d, &election.HighWatermark{End: 100}, false)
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

	ls := electFollower(id, &election.HighWatermark{End: 100})
	expectLoss(t, ls, 0)
	if more := ls.Measured(id, 94, 6); more != 0 {
		t.Errorf("%d records of an accepted loss raise an alarm", more)
	}
	expectLoss(t, ls, 6)
}

// The follower had fetched all records, so the first sample has found no loss.
func TestLaterLossIsNotTakenForAnAcceptedOne(t *testing.T) {
	id := partition.ID{Topic: "t"}
	if more := electFollower(id, &election.HighWatermark{End: 100}).Measured(id, 120, 5); more != 5 {
		t.Errorf("%d records raise an alarm, expected 5", more)
	}
}

// The old leader has kept running, and the chosen replica may have fetched the records since the operator has seen its log.
func TestChosenFollowerLosesNothingBeforeItsFirstSample(t *testing.T) {
	id, sampled := partition.ID{Topic: "t"}, &election.HighWatermark{End: 100}
	d := &api.Decision{ID: id, Loss: &api.ElectionLoss{ID: id, Unclean: true},
		Measured: []unclean.Candidate{{ID: 3, Log: &election.Log{End: 90}, Follows: true}}}
	d.To.Leader, d.Loss.Doubt = 3, true
	ls := NewLosses(zap.NewNop(), func(int64) {})
	if got := ls.Elected(d, sampled, false); got != sampled {
		t.Errorf("the first sample is compared with %v", got)
	}
	expectLoss(t, ls, 0)
}

// znode is /baton/losses.
type znode struct {
	session.Records
	loss.Record
}

func (z *znode) ChangeLosses(_ context.Context, change func(*loss.Record)) error {
	change(&z.Record)
	return nil
}

// The next Baton compares the old leader's log, and finds the same records missing, and two more.
func TestLossCountsOnceOverAFailover(t *testing.T) {
	id, z, total := partition.ID{Topic: "t"}, &znode{}, int64(0)
	count := func(records int64) { total += records }
	first, next := NewLosses(zap.NewNop(), count), NewLosses(zap.NewNop(), count)
	d := &api.Decision{ID: id, Loss: &api.ElectionLoss{ID: id, Unclean: true, Records: 10, Range: loss.Range{End: 100}}}
	d.Loss.Created, d.Loss.Uncompared = 5, []int32{1}
	first.Elected(d, nil, false)
	next.Compared(id, 1, &api.Returned{Measured: true, Intact: true, Lost: 12, Range: loss.Range{End: 102}})
	if err := errors.Join(first.save(t.Context(), z), next.save(t.Context(), z)); err != nil || total != 12 {
		t.Errorf("%d records are counted, %v", total, err)
	}
}

// The operator confirms what a sample has shown of another controller's election, before an intact replica shows the same.
func TestConfirmedLossOfAnotherControllerCountsOnce(t *testing.T) {
	id, z, total := partition.ID{Topic: "t"}, &znode{}, int64(0)
	ls := NewLosses(zap.NewNop(), func(records int64) { total += records })
	ls.Inherited(id, 400, 30, time.Time{})
	shown, _ := ls.Read(t.Context(), nil)
	_, confirmErr := ls.Confirm(t.Context(), z, shown)
	ls.Compared(id, 2, &api.Returned{Measured: true, Intact: true, Lost: 30, Range: loss.Range{End: 430}})
	if err := errors.Join(confirmErr, ls.save(t.Context(), z)); err != nil || total != 30 {
		t.Errorf("%d records are counted, %v", total, err)
	}
}

// A leader lacks 5 records at other offsets than the 30 that another controller has lost.
func TestLossDoesNotHideASmallerOneOfOtherRecords(t *testing.T) {
	id := partition.ID{Topic: "t"}
	for name, find := range map[string]func(*Losses){
		"a sample shows it": func(ls *Losses) { ls.Measured(id, 900, 5) },
		"a replica shows it": func(ls *Losses) {
			ls.Compared(id, 2, &api.Returned{Measured: true, Intact: true, Lost: 5, Range: loss.Range{End: 905}})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			total := int64(0)
			ls := NewLosses(zap.NewNop(), func(records int64) { total += records })
			ls.Inherited(id, 400, 30, time.Time{})
			time.Sleep(time.Minute)
			find(ls)
			if err := ls.save(t.Context(), &znode{}); err != nil || total != 35 {
				t.Errorf("%s: %d records are counted, %v", name, total, err)
			}
		})
	}
}

// The election of a replica with a gap is a possible loss, and so is its replacement. A leader's answer makes that one loss certain.
func TestCertainLossOfOldestRecordsReplacesThePossibleOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id, ls := partition.ID{Topic: "t"}, NewLosses(zap.NewNop(), func(int64) {})
		for range 2 {
			ls.Risked(id, 0, 30)
			expectLoss(t, ls, 0)
			time.Sleep(time.Second)
		}
		ls.LostOldest(id, 0, 30)
		expectLoss(t, ls, 30)
	})
}

// A Baton elects a replica with a gap. In the same term, it finds other records missing, which none of its elections has risked.
func TestRiskOfAGapHidesNoOtherLoss(t *testing.T) {
	id := partition.ID{Topic: "t"}
	gap := func(ls *Losses) { ls.LostOldest(id, 0, 10) }
	sample := func(ls *Losses) { ls.Measured(id, 900, 5) }
	compare := func(lost, end int64) func(*Losses) {
		return func(ls *Losses) {
			ls.Compared(id, 2, &api.Returned{Measured: true, Intact: true, Lost: lost, Range: loss.Range{End: end}})
		}
	}
	for name, c := range map[string]struct {
		steps    []func(*Losses)
		expected []int64 // the records of each entry
	}{
		"a comparison, then the gap":              {[]func(*Losses){compare(12, 412), gap}, []int64{10, 12}},
		"a comparison, then a sample":             {[]func(*Losses){compare(12, 412), sample}, []int64{0, 12, 5}},
		"the gap, then a loss without offsets":    {[]func(*Losses){gap, compare(5, 0)}, []int64{10, 5}},
		"a sample, then a comparison that agrees": {[]func(*Losses){sample, compare(5, 905)}, []int64{0, 5}},
	} {
		synctest.Test(t, func(t *testing.T) {
			ls := NewLosses(zap.NewNop(), func(int64) {})
			ls.Risked(id, 0, 30)
			for _, step := range c.steps {
				time.Sleep(time.Minute)
				step(ls)
			}
			if records := recordsOf(t, ls); !slices.Equal(records, c.expected) {
				t.Errorf("%s: the entries have %v records, expected %v", name, records, c.expected)
			}
		})
	}
}

// recordsOf returns the certainly lost records of each entry.
func recordsOf(t *testing.T, ls *Losses) (records []int64) {
	got, _ := ls.Read(t.Context(), nil)
	for _, l := range got.Losses {
		records = append(records, l.Records)
	}
	return records
}

// One election risks both the oldest and the newest records. The gap's larger number must not hide what a comparison proves later.
func TestGapHidesNoLossOfItsElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id, ls := partition.ID{Topic: "t"}, NewLosses(zap.NewNop(), func(int64) {})
		d := &api.Decision{ID: id, Loss: &api.ElectionLoss{ID: id}}
		d.To.Leader, d.Loss.Created, d.Loss.Uncompared = 2, 5, []int32{1}
		ls.Elected(d, nil, false)
		ls.Risked(id, 0, 30)
		time.Sleep(time.Second)
		ls.LostOldest(id, 0, 30)
		time.Sleep(time.Minute)
		ls.Compared(id, 1, &api.Returned{Measured: true, Intact: true, Lost: 12, Range: loss.Range{End: 412}})
		if records := recordsOf(t, ls); !slices.Equal(records, []int64{12, 30}) {
			t.Errorf("the entries have %v records, expected 12 and 30", records)
		}
	})
}

func TestLaterGapAtOtherOffsetsIsAnotherLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id, ls := partition.ID{Topic: "t"}, NewLosses(zap.NewNop(), func(int64) {})
		ls.Risked(id, 0, 30)
		time.Sleep(24 * time.Hour)
		ls.Risked(id, 5000, 10)
		ls.LostOldest(id, 5000, 10)
		if records := recordsOf(t, ls); !slices.Equal(records, []int64{0, 10}) {
			t.Errorf("the entries have %v records, expected a possible loss and 10", records)
		}
	})
}
