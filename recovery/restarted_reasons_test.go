package recovery

import (
	"slices"
	"strings"
	"testing"
)

// Cases in which one fact about a replica decides between a leader, a wait and an operator.
func TestWhatDecidesAfterARestart(t *testing.T) {
	empty, committed := &Log{Last: KnownEpoch(NoEpoch)}, &HighWatermark{End: 80, Epoch: 3}
	inSync := func(id int32, l *Log) Replica { return Replica{ID: id, InSync: true, Log: l} }
	newDisk := Replica{ID: 1, InSync: true, Log: empty, Blank: true}
	purged := func(end int64) *Log { return &Log{Start: end, End: end, Last: Epochs{Min: 1, Max: 4}} }
	for name, c := range map[string]struct {
		holders []Replica
		r       RestartedPartition
		leader  int32
		waits   []int32
	}{
		"an intact log comes before a new disk": {[]Replica{inSync(2, logTo(90, 3)), newDisk, {ID: 3}}, RestartedPartition{}, 2, nil},
		"of equal logs, the in-sync one leads": {[]Replica{{ID: 1, Log: logTo(90, 3)}, inSync(2, logTo(90, 3)), inSync(3, logTo(90, 3))},
			RestartedPartition{}, 2, nil},
		"of equal logs outside of the ISR, the preferred one leads": {
			[]Replica{{ID: 1, Log: logTo(90, 3)}, {ID: 2, Log: logTo(90, 3)}, inSync(3, logTo(85, 3))}, RestartedPartition{}, 1, nil},
		"a failed log directory is not awaited after a loss": {[]Replica{inSync(1, logTo(70, 3)), {ID: 2, Failed: true}},
			RestartedPartition{Committed: committed}, 1, nil},
		"a shorter log of a newer epoch has lost nothing": {[]Replica{inSync(1, logTo(70, 4)), {ID: 2}},
			RestartedPartition{Committed: committed}, 1, nil},
		"a log that was filled again after a proven loss": {[]Replica{inSync(1, logTo(70, 3)), {ID: 2}},
			RestartedPartition{LostRecords: true}, 1, nil},
		"no log is known":               {[]Replica{{ID: 1, InSync: true, Awaited: true}, {ID: 2}}, RestartedPartition{}, -1, []int32{1}},
		"the same, unclean allowed":     {[]Replica{{ID: 1, InSync: true, Awaited: true}}, RestartedPartition{Accepted: true}, -1, []int32{1}},
		"only an earlier log is known":  {[]Replica{{ID: 1, InSync: true, Had: logTo(9, 3)}}, RestartedPartition{}, -1, []int32{1}},
		"the same after the short wait": {[]Replica{{ID: 1, InSync: true, Had: logTo(9, 3)}}, RestartedPartition{NothingLost: true}, -1, nil},
		"an unmeasured replica waits for an offline and a retried one": {
			[]Replica{{ID: 1, InSync: true, Retried: true}, {ID: 2, Awaited: true}}, RestartedPartition{Unmeasured: new(int32(1))}, -1, []int32{1, 2}},
		"the offline replica has nothing above the known log": {
			[]Replica{inSync(1, logTo(80, 3)), {ID: 2, Awaited: true, Limit: committed}}, RestartedPartition{}, 1, nil},
		"it may have one record more": {
			[]Replica{inSync(1, logTo(79, 3)), {ID: 2, Awaited: true, Limit: committed}}, RestartedPartition{}, -1, []int32{2}},
		"its last log was not longer":                    {[]Replica{inSync(1, logTo(80, 3)), {ID: 2, Had: logTo(80, 3)}}, RestartedPartition{}, 1, nil},
		"its last log was of an older epoch":             {[]Replica{inSync(1, logTo(80, 3)), {ID: 2, Had: logTo(90, 2)}}, RestartedPartition{}, 1, nil},
		"both are purged, and its log ended later":       {[]Replica{inSync(1, purged(80)), {ID: 2, Had: purged(90)}}, RestartedPartition{}, -1, []int32{2}},
		"both are purged at the same offset":             {[]Replica{inSync(1, purged(80)), {ID: 2, Had: purged(80)}}, RestartedPartition{}, 1, nil},
		"an empty log on an old disk":                    {[]Replica{inSync(1, empty), {ID: 2}}, RestartedPartition{}, 1, nil},
		"a new disk, and a replica that was being added": {[]Replica{newDisk, {ID: 2, Joining: true}}, RestartedPartition{}, 1, nil},
		"it was in sync already":                         {[]Replica{newDisk, {ID: 2, Joining: true, InSync: true}}, RestartedPartition{}, -1, []int32{2}},
		"its empty log proves nothing":                   {[]Replica{newDisk, {ID: 2, Joining: true, Log: empty}, {ID: 3}}, RestartedPartition{}, -1, []int32{3}},
		"nor does a log with records":                    {[]Replica{newDisk, {ID: 2, Log: logTo(9, 3)}, {ID: 3}}, RestartedPartition{}, -1, []int32{3}},
		"an added replica does not count as one that has lost records": {
			[]Replica{inSync(1, empty), {ID: 2, Log: logTo(70, 3)}, {ID: 3, Joining: true}},
			RestartedPartition{Committed: committed, MinISR: 2, TimeUp: true}, 2, nil},
		"a second empty log does": {[]Replica{inSync(1, empty), {ID: 2, Log: logTo(70, 3)}, {ID: 3, Log: empty}},
			RestartedPartition{Committed: committed, MinISR: 2}, -1, nil},
		"unless the best log has all committed records": {[]Replica{inSync(1, empty), {ID: 2, Log: logTo(80, 3)}, {ID: 3, Log: empty}},
			RestartedPartition{Committed: committed, MinISR: 2}, 2, nil},
		"a power failure, and an empty log outside of the ISR": {[]Replica{inSync(1, logTo(60, 3)), {ID: 2, Log: empty}, {ID: 3}},
			RestartedPartition{Committed: committed, TimeUp: true}, 1, nil},
		"a new disk and a short log in the ISR": {[]Replica{inSync(1, empty), inSync(2, logTo(60, 3)), {ID: 3}},
			RestartedPartition{Committed: committed, TimeUp: true}, -1, nil},
	} {
		c.r.Holders = c.holders
		if d := c.r.Decide(); d.Leader != c.leader || !slices.Equal(d.Waits, c.waits) || d.Why == "" {
			t.Errorf("%s: %+v, want leader %d, waiting for %v", name, d, c.leader, c.waits)
		}
	}
}

// An operator who has to decide is told which replicas have lost records, how far the best log reaches, and which logs are unknown.
func TestReasonForAnOperator(t *testing.T) {
	empty := &Log{Last: KnownEpoch(NoEpoch)}
	first, second := Replica{ID: 1, InSync: true, Log: empty}, Replica{ID: 2, InSync: true, Log: empty}
	for _, c := range []struct {
		holders  []Replica
		has, not []string
	}{
		{[]Replica{first, {ID: 2, Log: logTo(70, 3)}}, []string{"replica 1 has lost", "offset 80", "replica 2 has the most", "offset 70"},
			[]string{"offline"}},
		{[]Replica{first, second, {ID: 3}}, []string{"replicas 1, 2 have lost", "3 is offline"}, []string{"the most"}},
		{[]Replica{first, {ID: 3}, {ID: 4}}, []string{"3, 4 are offline"}, nil},
	} {
		d := RestartedPartition{Holders: c.holders, Committed: &HighWatermark{End: 80, Epoch: 3}, TimeUp: true}.Decide()
		in := func(text string) bool { return strings.Contains(d.Why, text) }
		if d.Leader != -1 || slices.ContainsFunc(c.not, in) || slices.ContainsFunc(c.has, func(text string) bool { return !in(text) }) {
			t.Errorf("leader %d because %q; want %q, and not %q", d.Leader, d.Why, c.has, c.not)
		}
	}
}

func TestOperatorChoosesAReplicaByID(t *testing.T) {
	live := []Candidate{{ID: 1, Log: logTo(90, 3)}, {ID: 0, Log: logTo(80, 3)},
		{ID: 2, Log: &Log{Start: 7, End: 7, Last: Epochs{Min: 1, Max: 4}}}}
	which, err := ParseSelection("0")
	if choice := Choose(live, which); err != nil || choice.Leader != 0 || len(choice.Doubts) == 0 {
		t.Errorf("%+v, %v: want broker 0, with a doubt because broker 1 has more", choice, err)
	}
	if got := DescribeLogs(live); got != "1 has last epoch 3, end 90; 0 has last epoch 3, end 80; 2 has no records, offset 7" {
		t.Errorf("the logs that the operator sees: %s", got)
	}
}

func TestLossIsAtLeastWhatAnotherReplicaShows(t *testing.T) {
	chosen, longer, silent := Candidate{ID: 1, Log: logTo(80, 3)}, Candidate{ID: 2, Log: logTo(95, 3)}, Candidate{ID: 3}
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
