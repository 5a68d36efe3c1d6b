package unclean

import (
	"testing"

	"baton/partition/election"
)

func TestKeepsAcksAll(t *testing.T) {
	replica := func(id int32, end int64) Candidate {
		return Candidate{ID: id, Log: &election.Log{End: end, Last: election.KnownEpoch(1)}}
	}
	for name, c := range map[string]struct {
		live   []Candidate // the first one is elected; replica 3 was in sync
		copies int
		want   bool
	}{
		"one of three is missing":       {[]Candidate{replica(1, 9), replica(2, 5)}, 2, true},
		"min.insync.replicas is 1":      {[]Candidate{replica(1, 9), replica(2, 5)}, 1, false},
		"it is unknown":                 {[]Candidate{replica(1, 9), replica(2, 5)}, 0, false},
		"the shorter log is elected":    {[]Candidate{replica(2, 5), replica(1, 9)}, 2, false},
		"two are missing":               {[]Candidate{replica(1, 9)}, 2, false},
		"one has an empty disk":         {[]Candidate{replica(1, 9), replica(2, 0)}, 2, false},
		"one does not answer":           {[]Candidate{replica(1, 9), {ID: 2}}, 2, false},
		"the in-sync replica lost some": {[]Candidate{replica(1, 9), replica(3, 5)}, 2, false},
	} {
		if got := KeepsAcksAll(c.live[0], c.live, []int32{3}, 3, c.copies); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
