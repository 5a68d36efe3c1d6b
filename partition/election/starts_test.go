package election

import "testing"

func TestOfEqualLogsTheEarliestStartLeads(t *testing.T) {
	from := func(start, end int64, epoch int32) *Log { return &Log{Start: start, End: end, Last: KnownEpoch(epoch)} }
	inSync := func(id int32, l *Log) Replica { return inISR(id).has(l) }
	incomplete, purged := inSync(1, from(80, 100, 3)), inSync(1, &Log{Start: 100, End: 100, Last: Epochs{Min: 3, Max: 5}})
	for name, c := range map[string]struct {
		holders []Replica
		leader  int32
	}{
		"all are in sync":                  {[]Replica{incomplete, inSync(2, from(40, 100, 3)), inSync(3, from(0, 100, 3))}, 3},
		"it was stopped before the leader": {[]Replica{incomplete, outOfISR(2).has(from(0, 100, 3))}, 2},
		"in-sync comes first among these":  {[]Replica{incomplete, outOfISR(2).has(from(0, 100, 3)), inSync(3, from(0, 100, 3))}, 3},
		"the other log is shorter":         {[]Replica{incomplete, inSync(2, from(0, 99, 3))}, 1},
		"the other log has diverged":       {[]Replica{incomplete, outOfISR(2).has(from(0, 100, 2))}, 1},
		"no record is left":                {[]Replica{purged, inSync(2, from(0, 100, 3))}, 2},
		"the same outside of the ISR":      {[]Replica{purged, outOfISR(2).has(from(0, 100, 3))}, 2},
	} {
		if d := Decide(new(restarted(c.holders...))); d.Elected != c.leader {
			t.Errorf("%s: %+v, want leader %d", name, d, c.leader)
		}
	}
}

func TestOfflineReplicaWithAnEarlierStartIsAwaited(t *testing.T) {
	logFrom := func(start int64) *Log { return &Log{Start: start, End: 100, Last: KnownEpoch(1)} }
	for had, leader := range map[int64]int32{0: -1, 30: 2} {
		p := restarted(inISR(1).mayHaveMore().had(logFrom(had)), inISR(2).has(logFrom(30))).afterShortWait()
		if d := Decide(&p); d.Elected != leader {
			t.Errorf("its log began at %d: %+v", had, d)
		}
	}
}

func TestReplicaThatHasMissedDeleteRecordsDoesNotLead(t *testing.T) {
	for _, start := range []int64{80, 100} {
		for _, bothInSync := range []bool{true, false} {
			deleted := &Log{Start: start, End: 100, Last: KnownEpoch(3)}
			holders := []Replica{outOfISR(3).has(&Log{End: 100, Last: KnownEpoch(3)}), inISR(1).has(deleted), replica(2, bothInSync).has(deleted)}
			if d := Decide(new(restarted(holders...))); d.Elected != 1 {
				t.Errorf("start %d, both in sync %v: %+v, want leader 1", start, bothInSync, d)
			}
		}
	}
}

func TestNewCopyDoesNotProveDeleteRecords(t *testing.T) {
	late := &Log{Start: 80, End: 100, Last: KnownEpoch(3)}
	holders := []Replica{inISR(1).has(late), outOfISR(2).joining().has(late), outOfISR(3).has(&Log{End: 100, Last: KnownEpoch(3)})}
	if d := Decide(new(restarted(holders...))); d.Elected != 3 {
		t.Errorf("%+v, want leader 3", d)
	}
}
