package recovery

import "testing"

func TestReplicaThatHasMissedDeleteRecordsDoesNotLead(t *testing.T) {
	for _, start := range []int64{80, 100} {
		for _, bothInSync := range []bool{true, false} {
			deleted := &Log{Start: start, End: 100, Last: KnownEpoch(3)}
			holders := []Replica{{ID: 3, Log: &Log{End: 100, Last: KnownEpoch(3)}}, {ID: 1, InSync: true, Log: deleted},
				{ID: 2, InSync: bothInSync, Log: deleted}}
			if d := (RestartedPartition{Holders: holders}).Decide(); d.Leader != 1 {
				t.Errorf("start %d, both in sync %v: %+v, want leader 1", start, bothInSync, d)
			}
		}
	}
}

func TestNewCopyDoesNotProveDeleteRecords(t *testing.T) {
	late := &Log{Start: 80, End: 100, Last: KnownEpoch(3)}
	holders := []Replica{{ID: 1, InSync: true, Log: late}, {ID: 2, Joining: true, Log: late},
		{ID: 3, Log: &Log{End: 100, Last: KnownEpoch(3)}}}
	if d := (RestartedPartition{Holders: holders}).Decide(); d.Leader != 3 {
		t.Errorf("%+v, want leader 3", d)
	}
}
