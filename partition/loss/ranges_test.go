package loss

import (
	"testing"
	"time"

	"baton/partition"
	"baton/partition/election"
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

// Two elections have passed a replica over. Its log has the records that the first one has lost, at the offsets of the second one's.
func TestReturningReplicaLeavesALaterLossAlone(t *testing.T) {
	returned := Compared{ID: partition.ID{Topic: "t"}, Broker: 2, SinceEpoch: 4, Measured: true, Lost: 10, Range: Range{End: 30}, Known: 15}
	first, second := Elected(lostAt(4, 20, 35, 0)), Elected(lostAt(100_002, 23, 27, 1))
	for want, r := range map[int64]Record{19: Record{}.With(first, second, returned), 4: Record{}.With(second, returned)} {
		if got, _ := Certain(r.List); got != want || r.List[len(r.List)-1].Records != 4 {
			t.Errorf("%d records are certainly lost, want %d: %+v", got, want, r.List)
		}
	}
}

func TestLogOfAnotherTopicIsAPossibleLoss(t *testing.T) {
	returned := Compared{ID: partition.ID{Topic: "t"}, Broker: 2, Measured: true, Intact: true, Beyond: 5, MayBeForeign: true}
	if r := (Record{}).With(returned, returned); len(r.List) != 1 || r.List[0].Records != 0 || r.List[0].Exact {
		t.Errorf("the losses are %+v", r.List)
	}
}

func TestLackedKnowsTheEra(t *testing.T) {
	mark := &election.HighWatermark{End: 27, Epoch: 100_002, Newest: election.EpochEntry{Epoch: 100_002, Offset: 25}}
	for name, c := range map[string]struct {
		end       int64
		last, era int32
	}{
		"all are of the newest leader epoch": {25, 100_001, 1},
		"the log has records of that era":    {23, 100_000, 1},
		"some may be older":                  {20, 3, 0},
	} {
		records, r := Lacked(&election.Log{End: c.end, Last: election.Epochs{Min: c.last, Max: c.last}}, mark)
		if records != 27-c.end || r != (Range{End: 27, Era: c.era}) {
			t.Errorf("%s: %d records in %+v", name, records, r)
		}
	}
}

// Another controller has elected a short log. The leader's first sample shows that, and then the replicas that return.
func TestSampleAndReplicaShowOneLoss(t *testing.T) {
	sampled := Found{Entry: Entry{Topic: "t", When: time.Unix(5, 0), Records: 30, Range: Range{End: 290}}}
	returned := Compared{ID: partition.ID{Topic: "t"}, Broker: 2, SinceEpoch: 4, Measured: true, Intact: true, Lost: 40,
		Range: Range{End: 300}}
	if r := (Record{}).With(sampled, returned, returned); len(r.List) != 1 || r.List[0].Records != 40 {
		t.Errorf("the losses are %+v", r.List)
	}
}

// The log has a record of an era that the leader of the high watermark has never seen.
func TestLogOfAnotherEraDatesNoLostRecord(t *testing.T) {
	mark := &election.HighWatermark{End: 9, Epoch: 300_000, Newest: election.EpochEntry{Epoch: 300_000, Offset: 6}}
	if records, r := Lacked(&election.Log{End: 3, Last: election.Epochs{Min: 200_000, Max: 200_000}}, mark); records != 6 || r.Era != 0 {
		t.Errorf("%d records in %+v", records, r)
	}
}
