package recovery

import "testing"

func TestUnfinishedCopyOnlyReplacesTheWinner(t *testing.T) {
	empty, committed := &Log{Last: KnownEpoch(NoEpoch)}, &HighWatermark{End: 80, Epoch: 3}
	from := func(start, end int64) *Log { return &Log{Start: start, End: end, Last: KnownEpoch(3)} }
	inSync := func(l *Log) Replica { return Replica{ID: 1, InSync: true, Log: l} }
	copied := func(l *Log) Replica { return Replica{ID: 3, Copy: NeverInSync, Log: l} }
	for name, c := range map[string]struct {
		holders []Replica
		r       RestartedPartition
		leader  int32
	}{
		"it has all records and more": {[]Replica{inSync(from(0, 70)), copied(from(0, 90))}, RestartedPartition{}, 3},
		"it has the same records":     {[]Replica{copied(from(0, 70)), {ID: 1, Log: from(0, 70)}}, RestartedPartition{Accepted: true}, 1},
		"it has older records, too":   {[]Replica{inSync(from(20, 70)), copied(from(0, 70))}, RestartedPartition{}, 3},
		"it lacks the oldest records": {[]Replica{inSync(from(0, 70)), copied(from(20, 90))}, RestartedPartition{}, 1},
		"the winner has no records":   {[]Replica{inSync(empty), copied(from(20, 90))}, RestartedPartition{Committed: committed}, 3},
		"its last epoch may be older": {[]Replica{inSync(from(0, 70)), copied(&Log{End: 90, Last: Epochs{Min: 1, Max: 3}})},
			RestartedPartition{}, 1},
		"no other log is known":    {[]Replica{{ID: 1, InSync: true}, copied(from(0, 9))}, RestartedPartition{Accepted: true}, -1},
		"the same after all waits": {[]Replica{{ID: 1, InSync: true}, copied(from(0, 9))}, RestartedPartition{TimeUp: true}, -1},
		"it may have been in sync": {[]Replica{inSync(from(0, 70)), {ID: 3, Copy: NotSeenInSync, Log: from(20, 90)}},
			RestartedPartition{}, 3},
		"only it has what an offline replica may have": {
			[]Replica{inSync(from(0, 70)), {ID: 2, Awaited: true, Limit: committed}, copied(from(0, 90))}, RestartedPartition{}, -1},
		"only it has what an offline replica had": {
			[]Replica{inSync(from(0, 70)), {ID: 2, Had: from(0, 80)}, copied(from(0, 90))}, RestartedPartition{}, -1},
	} {
		c.r.Holders = c.holders
		if d := c.r.Decide(); d.Leader != c.leader {
			t.Errorf("%s: %+v, expected leader %d", name, d, c.leader)
		}
	}
}

func TestChooseAutomatically(t *testing.T) {
	for name, c := range map[string]struct {
		logs   [3]Log // the last one is the copy's
		leader int32  // -1: there are doubts
	}{
		"the copy has more":             {[3]Log{*logTo(5, 3), *logTo(7, 3), *logTo(9, 4)}, 2},
		"the copy has as much":          {[3]Log{*logTo(5, 3), *logTo(7, 3), *logTo(7, 3)}, 1},
		"the copy starts later":         {[3]Log{*logTo(5, 3), *logTo(7, 3), {Start: 2, End: 9, Last: KnownEpoch(3)}}, 1},
		"the copy cannot be compared":   {[3]Log{*logTo(5, 3), *logTo(7, 3), {End: 9, Last: Epochs{Min: 1, Max: 4}}}, 1},
		"the others cannot be compared": {[3]Log{*logTo(5, 3), {End: 7, Last: Epochs{Min: 1, Max: 4}}, *logTo(9, 5)}, -1},
	} {
		live := []Candidate{{ID: 0, Log: &c.logs[0]}, {ID: 1, Log: &c.logs[1]}, {ID: 2, Log: &c.logs[2]}}
		got := ChooseAutomatically(live, func(id int32) Copy { return map[int32]Copy{2: NeverInSync}[id] })
		if (len(got.Doubts) > 0) != (c.leader < 0) || c.leader >= 0 && got.Leader != c.leader {
			t.Errorf("%s: %+v, expected leader %d", name, got, c.leader)
		}
	}
}
