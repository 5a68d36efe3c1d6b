package election

import (
	"slices"
	"strings"
	"testing"
)

// Cases in which one fact about a replica decides between a leader, a wait and an operator.
func TestWhatDecidesAfterARestart(t *testing.T) {
	empty, committed := &Log{Last: KnownEpoch(NoEpoch)}, &HighWatermark{End: 80, Epoch: 3}
	inSync := func(id int32, l *Log) Replica { return inISR(id).has(l) }
	newDisk := inISR(1).has(empty).blank()
	purged := func(end int64) *Log { return &Log{Start: end, End: end, Last: Epochs{Min: 1, Max: 4}} }
	for name, c := range map[string]struct {
		p      Partition
		leader int32
		waits  []int32
	}{
		"an intact log comes before a new disk": {
			restarted(inSync(2, logTo(90, 3)), newDisk, outOfISR(3)), 2, nil},
		"of equal logs, the in-sync one leads": {
			restarted(outOfISR(1).has(logTo(90, 3)), inSync(2, logTo(90, 3)), inSync(3, logTo(90, 3))), 2, nil},
		"of equal logs outside of the ISR, the preferred one leads": {
			restarted(outOfISR(1).has(logTo(90, 3)), outOfISR(2).has(logTo(90, 3)), inSync(3, logTo(85, 3))), 1, nil},
		"a failed log directory is not awaited after a loss": {
			restarted(inSync(1, logTo(70, 3)), outOfISR(2).is(Failed)).committed(committed), 1, nil},
		"a shorter log of a newer epoch has lost nothing": {
			restarted(inSync(1, logTo(70, 4)), outOfISR(2)).committed(committed), 1, nil},
		"a log that was filled again after a proven loss": {
			restarted(inSync(1, logTo(70, 3)), outOfISR(2)).lostRecords(), 1, nil},
		"no log is known": {
			restarted(inISR(1).mayHaveMore(), outOfISR(2)), -1, []int32{1}},
		"the same, unclean allowed": {
			restarted(inISR(1).mayHaveMore()).unclean(), -1, []int32{1}},
		"only an earlier log is known": {
			restarted(inISR(1).had(logTo(9, 3))), -1, []int32{1}},
		"the same after the short wait": {
			restarted(inISR(1).had(logTo(9, 3))).afterShortWait(), -1, nil},
		"an unmeasured replica waits for an offline and a retried one": {
			restarted(inISR(1).is(Unmeasurable), outOfISR(2).mayHaveMore()).kafkaElects(1), -1, []int32{1, 2}},
		"the offline replica has nothing above the known log": {
			restarted(inSync(1, logTo(80, 3)), outOfISR(2).mayHaveMore().limit(committed)), 1, nil},
		"it may have one record more": {
			restarted(inSync(1, logTo(79, 3)), outOfISR(2).mayHaveMore().limit(committed)), -1, []int32{2}},
		"its last log was not longer": {
			restarted(inSync(1, logTo(80, 3)), outOfISR(2).had(logTo(80, 3))), 1, nil},
		"its last log was of an older epoch": {
			restarted(inSync(1, logTo(80, 3)), outOfISR(2).had(logTo(90, 2))), 1, nil},
		"both are purged, and its log ended later": {
			restarted(inSync(1, purged(80)), outOfISR(2).had(purged(90))), -1, []int32{2}},
		"both are purged at the same offset": {
			restarted(inSync(1, purged(80)), outOfISR(2).had(purged(80))), 1, nil},
		"an empty log on an old disk": {
			restarted(inSync(1, empty), outOfISR(2)), 1, nil},
		"a new disk, and a replica that was being added": {
			restarted(newDisk, outOfISR(2).joining()), 1, nil},
		"it was in sync already": {
			restarted(newDisk, inISR(2).joining()), -1, []int32{2}},
		"its empty log proves nothing": {
			restarted(newDisk, outOfISR(2).joining().has(empty), outOfISR(3)), -1, []int32{3}},
		"nor does a log with records": {
			restarted(newDisk, outOfISR(2).has(logTo(9, 3)), outOfISR(3)), -1, []int32{3}},
		"an added replica does not count as one that has lost records": {
			restarted(inSync(1, empty), outOfISR(2).has(logTo(70, 3)),
				outOfISR(3).joining()).committed(committed).minISR(2).afterLongWait(), 2, nil},
		"a second empty log does": {
			restarted(inSync(1, empty), outOfISR(2).has(logTo(70, 3)), outOfISR(3).has(empty)).committed(committed).minISR(2), -1, nil},
		"unless the best log has all committed records": {
			restarted(inSync(1, empty), outOfISR(2).has(logTo(80, 3)), outOfISR(3).has(empty)).committed(committed).minISR(2), 2, nil},
		"a power failure, and an empty log outside of the ISR": {
			restarted(inSync(1, logTo(60, 3)), outOfISR(2).has(empty), outOfISR(3)).committed(committed).afterLongWait(), 1, nil},
		"a new disk and a short log in the ISR": {
			restarted(inSync(1, empty), inSync(2, logTo(60, 3)), outOfISR(3)).committed(committed).afterLongWait(), -1, nil},
	} {
		if d := Decide(&c.p); d.Elected != c.leader || !slices.Equal(d.Awaited, c.waits) || d.Why == "" {
			t.Errorf("%s: %+v, want leader %d, waiting for %v", name, d, c.leader, c.waits)
		}
	}
}

// An operator who has to decide is told which replicas have lost records, how far the best log reaches, and which logs are unknown.
func TestReasonForAnOperator(t *testing.T) {
	empty := &Log{Last: KnownEpoch(NoEpoch)}
	first, second := inISR(1).has(empty), inISR(2).has(empty)
	for _, c := range []struct {
		holders  []Replica
		has, not []string
	}{
		{[]Replica{first, outOfISR(2).has(logTo(70, 3))}, []string{"replica 1 has lost", "offset 80", "replica 2 has the most", "offset 70"},
			[]string{"offline"}},
		{[]Replica{first, second, outOfISR(3)}, []string{"replicas 1, 2 have lost", "3 is offline"}, []string{"the most"}},
		{[]Replica{first, outOfISR(3), outOfISR(4)}, []string{"3, 4 are offline"}, nil},
	} {
		d := Decide(new(restarted(c.holders...).committed(&HighWatermark{End: 80, Epoch: 3}).afterLongWait()))
		in := func(text string) bool { return strings.Contains(d.Why, text) }
		if d.Elected != -1 || slices.ContainsFunc(c.not, in) || slices.ContainsFunc(c.has, func(text string) bool { return !in(text) }) {
			t.Errorf("leader %d because %q; want %q, and not %q", d.Elected, d.Why, c.has, c.not)
		}
	}
}
