package unclean

import (
	"testing"

	"baton/partition/election"
)

// Broker 1 has the records that were committed in epoch 1. Broker 2 has records of epoch 5, and neither is in sync.
func TestSampleFromBeforeAnUncleanElection(t *testing.T) {
	sample := &election.HighWatermark{End: 6, Epoch: 1}
	for name, c := range map[string]struct {
		end     int64
		history election.History
		leader  int32
	}{
		"epoch 5 has replaced sampled records":     {9, election.History{{Epoch: 0}, {Epoch: 5, Offset: 3}}, 2},
		"epoch 5 has continued an older log":       {9, election.History{{Epoch: 0}, {Epoch: 5, Offset: 7}}, 2},
		"its last record shows that":               {5, nil, 2},
		"epoch 5 has begun at the high watermark":  {7, election.History{{Epoch: 0}, {Epoch: 1, Offset: 5}, {Epoch: 5, Offset: 6}}, 1},
		"nothing shows where that epoch has begun": {7, nil, 1},
	} {
		live := []Candidate{
			{ID: 1, Log: log(1, 8), High: 8, History: election.History{{Epoch: 0}, {Epoch: 1, Offset: 5}}},
			{ID: 2, Log: log(5, c.end), History: c.history},
		}
		for i := range live {
			live[i] = live[i].WithSample(sample)
		}
		if got := Choose(live, Selection{By: Longest}); got.Leader != c.leader {
			t.Errorf("%s: %+v, expected leader %d", name, got, c.leader)
		}
	}
}

// An unclean election gave up the sampled log for the empty one of broker 3. The next one went back to the sampled log.
func TestSampleFromBeforeTwoUncleanElections(t *testing.T) {
	sample := &election.HighWatermark{End: 9, Epoch: 8}
	live := []Candidate{
		Candidate{ID: 3, Log: log(10, 1), History: election.History{{Epoch: 10}}}.WithSample(sample),
		Candidate{ID: 1, Log: log(12, 10), History: election.History{{Epoch: 7}, {Epoch: 12, Offset: 9}}}.WithSample(sample),
	}
	if got := Choose(live, Selection{By: Longest}); got.Leader != 1 {
		t.Errorf("%+v, expected leader 1", got)
	}
}
