package unclean

import (
	"testing"

	"baton/partition/election"
)

func TestLossIsCertainOnlyBelowAHighWatermark(t *testing.T) {
	replica := func(id int32, end, high int64, history ...election.EpochEntry) Candidate {
		c := Candidate{ID: id, Log: &election.Log{End: end, Last: election.KnownEpoch(4)}, High: high, History: history}
		if len(history) > 0 {
			c.Log.Last = election.KnownEpoch(history[len(history)-1].Epoch)
		}
		return c
	}
	outdated := replica(2, 100, 95)
	outdated.Trust = election.Unproven
	for name, c := range map[string]struct {
		live    []Candidate // the first one is elected
		sampled *election.HighWatermark
		want    int64
	}{
		"a longer log alone":         {[]Candidate{replica(1, 90, 90), replica(2, 100, 90)}, nil, 0},
		"its high watermark":         {[]Candidate{replica(1, 90, 90), replica(2, 100, 95)}, nil, 5},
		"an outdated high watermark": {[]Candidate{replica(1, 90, 90), outdated}, nil, 0},
		"a sample":                   {[]Candidate{replica(1, 90, 90), replica(2, 100, 95)}, &election.HighWatermark{End: 98, Epoch: 4}, 8},
		"an unknown log":             {[]Candidate{{ID: 1}, replica(2, 100, 95)}, &election.HighWatermark{End: 98, Epoch: 4}, 0},
		"diverged logs": {[]Candidate{replica(1, 90, 80, election.EpochEntry{Epoch: 3}),
			replica(2, 100, 95, election.EpochEntry{Epoch: 3}, election.EpochEntry{Epoch: 4, Offset: 80})}, nil, 15},
	} {
		if got := CertainLoss(c.live[0], c.live, c.sampled); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
