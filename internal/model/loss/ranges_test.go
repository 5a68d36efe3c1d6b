package loss

import (
	"testing"
	"time"
)

// lostAt is the loss of some offsets by the election that has replaced a leader epoch. era is that of the records.
func lostAt(leaderEpoch int32, from, end int64, era int32) Entry {
	return Entry{Topic: "t", When: time.Unix(int64(leaderEpoch), 0), Records: end - from, Range: Range{End: end, Era: era},
		Election: &Election{Created: 1, LeaderEpoch: leaderEpoch, Doubt: true}}
}

func TestRangesCountEachRecordOnce(t *testing.T) {
	first := lostAt(4, 90, 100, 0)
	for name, c := range map[string]struct {
		later []Entry
		want  int64
	}{
		"the same records":                 {[]Entry{lostAt(100_001, 90, 100, 0)}, 10},
		"some of them, and earlier ones":   {[]Entry{lostAt(100_001, 80, 95, 0)}, 20},
		"other offsets":                    {[]Entry{lostAt(100_001, 500, 505, 0)}, 15},
		"newer records at the same offset": {[]Entry{lostAt(100_001, 90, 94, 1)}, 14},
		"these, and then any of them":      {[]Entry{lostAt(100_001, 90, 94, 1), lostAt(200_001, 90, 100, 0)}, 10},
		"a loss that 1.0.0 has stored":     {[]Entry{{Topic: "t", Records: 7}}, 10},
		"a larger one of that kind":        {[]Entry{{Topic: "t", Records: 17}}, 17},
	} {
		if got, _ := Certain(append([]Entry{first}, c.later...)); got != c.want {
			t.Errorf("%s: %d records, want %d", name, got, c.want)
		}
	}
}

// A broker has led with an empty disk. Its old disk brings back the first 100 records, and lacks the 40 that were written since.
func TestOlderDiskBringsRecordsBack(t *testing.T) {
	again := lostAt(100_001, 0, 40, 1)
	again.Election.Vouched = 100
	r := Record{}.With(Elected(lostAt(4, 0, 100, 0)), Elected(again))
	if got, _ := Certain(r.List); got != 40 || len(r.List) != 2 {
		t.Errorf("%d records are certainly lost: %+v", got, r.List)
	}
}
