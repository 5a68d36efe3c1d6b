package recovery

import "testing"

func TestOfEqualLogsTheEarliestStartLeads(t *testing.T) {
	from := func(start, end int64, epoch int32) *Log { return &Log{Start: start, End: end, Last: KnownEpoch(epoch)} }
	inSync := func(id int32, l *Log) Replica { return Replica{ID: id, InSync: true, Log: l} }
	incomplete, purged := inSync(1, from(80, 100, 3)), inSync(1, &Log{Start: 100, End: 100, Last: Epochs{Min: 3, Max: 5}})
	for name, c := range map[string]struct {
		holders []Replica
		leader  int32
	}{
		"all are in sync":                  {[]Replica{incomplete, inSync(2, from(40, 100, 3)), inSync(3, from(0, 100, 3))}, 3},
		"it was stopped before the leader": {[]Replica{incomplete, {ID: 2, Log: from(0, 100, 3)}}, 2},
		"in-sync comes first among these":  {[]Replica{incomplete, {ID: 2, Log: from(0, 100, 3)}, inSync(3, from(0, 100, 3))}, 3},
		"the other log is shorter":         {[]Replica{incomplete, inSync(2, from(0, 99, 3))}, 1},
		"the other log has diverged":       {[]Replica{incomplete, {ID: 2, Log: from(0, 100, 2)}}, 1},
		"no record is left":                {[]Replica{purged, inSync(2, from(0, 100, 3))}, 2},
		"the same outside of the ISR":      {[]Replica{purged, {ID: 2, Log: from(0, 100, 3)}}, 2},
	} {
		if d := (RestartedPartition{Holders: c.holders}).Decide(); d.Leader != c.leader {
			t.Errorf("%s: %+v, want leader %d", name, d, c.leader)
		}
	}
	live := []Candidate{{ID: 1, Log: from(80, 100, 3)}, {ID: 2, Log: from(0, 100, 3)}, {ID: 3, Log: from(0, 99, 3)}}
	if c := Choose(live, Selection{By: Longest}); c.Leader != 2 || len(c.Doubts) > 0 {
		t.Errorf("the longest log is %+v, want that of replica 2", c)
	}
}

func TestOfflineReplicaWithAnEarlierStartIsAwaited(t *testing.T) {
	logFrom := func(start int64) *Log { return &Log{Start: start, End: 100, Last: KnownEpoch(1)} }
	for had, leader := range map[int64]int32{0: -1, 30: 2} {
		r := RestartedPartition{NothingLost: true, Holders: []Replica{
			{ID: 1, InSync: true, Awaited: true, Had: logFrom(had)}, {ID: 2, InSync: true, Log: logFrom(30)}}}
		if d := r.Decide(); d.Leader != leader {
			t.Errorf("its log began at %d: %+v", had, d)
		}
	}
}
