package unclean

import (
	"testing"

	"baton/partition/election"
)

func TestOperatorChoosesAReplicaByID(t *testing.T) {
	live := []Candidate{{ID: 1, Log: log(3, 90)}, {ID: 0, Log: log(3, 80)},
		{ID: 2, Log: &election.Log{Start: 7, End: 7, Last: election.Epochs{Min: 1, Max: 4}}}}
	which, err := ParseSelection("0")
	if choice := Choose(live, which); err != nil || choice.Leader != 0 || len(choice.Doubts) == 0 {
		t.Errorf("%+v, %v: want broker 0, with a doubt because broker 1 has more", choice, err)
	}
	if got := DescribeLogs(live); got != "1 has last epoch 3, end 90; 0 has last epoch 3, end 80; 2 has no records, offset 7" {
		t.Errorf("the logs that the operator sees: %s", got)
	}
}

func TestLossIsAtLeastWhatAnotherReplicaShows(t *testing.T) {
	chosen, longer, silent := Candidate{ID: 1, Log: log(3, 80)}, Candidate{ID: 2, Log: log(3, 95)}, Candidate{ID: 3}
	live := []Candidate{silent, chosen, longer}
	for name, c := range map[string]struct {
		leader   *Sample
		min, max int64
	}{
		"no sample":                    {nil, 15, Unbounded},
		"an older sample":              {&Sample{End: 90, Most: Unbounded, Epoch: 3, AgeMS: 9}, 15, Unbounded},
		"a newer sample":               {&Sample{End: 100, Most: Unbounded, Epoch: 3, AgeMS: 9}, 20, Unbounded},
		"a sample with an upper limit": {&Sample{End: 90, Most: 120, Epoch: 3, AgeMS: 9}, 15, 40},
		"the limit was too low":        {&Sample{End: 70, Most: 75, Epoch: 3, AgeMS: 9}, 15, 15},
	} {
		if got := EstimateLoss(chosen, live, c.leader); !got.Known || got.Min != c.min || got.Max != c.max {
			t.Errorf("%s: %+v, want %d to %d", name, got, c.min, c.max)
		}
	}
	if _, known := DivergesAt(chosen, silent); known {
		t.Error("a log that is not known diverges at a known offset")
	}
}

func TestChooseAutomatically(t *testing.T) {
	for name, c := range map[string]struct {
		logs   [3]election.Log // the last one is the copy's
		leader int32           // -1: there are doubts
	}{
		"the copy has more":             {[3]election.Log{*log(3, 5), *log(3, 7), *log(4, 9)}, 2},
		"the copy has as much":          {[3]election.Log{*log(3, 5), *log(3, 7), *log(3, 7)}, 1},
		"the copy starts later":         {[3]election.Log{*log(3, 5), *log(3, 7), {Start: 2, End: 9, Last: election.KnownEpoch(3)}}, 1},
		"the copy cannot be compared":   {[3]election.Log{*log(3, 5), *log(3, 7), {End: 9, Last: election.Epochs{Min: 1, Max: 4}}}, 1},
		"the others cannot be compared": {[3]election.Log{*log(3, 5), {End: 7, Last: election.Epochs{Min: 1, Max: 4}}, *log(5, 9)}, -1},
	} {
		live := []Candidate{{ID: 0, Log: &c.logs[0]}, {ID: 1, Log: &c.logs[1]}, {ID: 2, Log: &c.logs[2]}}
		got := ChooseAutomatically(live, func(id int32) election.Copy { return map[int32]election.Copy{2: election.NeverInSync}[id] })
		if (len(got.Doubts) > 0) != (c.leader < 0) || c.leader >= 0 && got.Leader != c.leader {
			t.Errorf("%s: %+v, expected leader %d", name, got, c.leader)
		}
	}
}

func TestOfEqualLogsTheEarliestStartIsChosen(t *testing.T) {
	from := func(start, end int64, epoch int32) *election.Log {
		return &election.Log{Start: start, End: end, Last: election.KnownEpoch(epoch)}
	}
	live := []Candidate{{ID: 1, Log: from(80, 100, 3)}, {ID: 2, Log: from(0, 100, 3)}, {ID: 3, Log: from(0, 99, 3)}}
	if c := Choose(live, Selection{By: Longest}); c.Leader != 2 || len(c.Doubts) > 0 {
		t.Errorf("the longest log is %+v, want that of replica 2", c)
	}
}
