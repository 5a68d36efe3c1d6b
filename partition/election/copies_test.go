package election

import "testing"

func TestUnfinishedCopyOnlyReplacesTheWinner(t *testing.T) {
	empty, committed := &Log{Last: KnownEpoch(NoEpoch)}, &HighWatermark{End: 80, Epoch: 3}
	from := func(start, end int64) *Log { return &Log{Start: start, End: end, Last: KnownEpoch(3)} }
	inSync := func(l *Log) Replica { return inISR(1).has(l) }
	copied := func(l *Log) Replica { return outOfISR(3).copied(NeverInSync).has(l) }
	for name, c := range map[string]struct {
		p      Partition
		leader int32
	}{
		"it has all records and more": {
			restarted(inSync(from(0, 70)), copied(from(0, 90))), 3},
		"it has the same records": {
			restarted(copied(from(0, 70)), outOfISR(1).has(from(0, 70))).unclean(), 1},
		"it has older records, too": {
			restarted(inSync(from(20, 70)), copied(from(0, 70))), 3},
		"it lacks the oldest records": {
			restarted(inSync(from(0, 70)), copied(from(20, 90))), 1},
		"the winner has no records": {
			restarted(inSync(empty), copied(from(20, 90))).committed(committed), 3},
		"its last epoch may be older": {
			restarted(inSync(from(0, 70)), copied(&Log{End: 90, Last: Epochs{Min: 1, Max: 3}})), 1},
		"no other log is known": {
			restarted(inISR(1), copied(from(0, 9))).unclean(), -1},
		"the same after all waits": {
			restarted(inISR(1), copied(from(0, 9))).afterLongWait(), -1},
		"it may have been in sync": {
			restarted(inSync(from(0, 70)), outOfISR(3).copied(NotSeenInSync).has(from(20, 90))), 3},
		"only it has what an offline replica may have": {
			restarted(inSync(from(0, 70)), outOfISR(2).mayHaveMore().limit(committed), copied(from(0, 90))), -1},
		"only it has what an offline replica had": {
			restarted(inSync(from(0, 70)), outOfISR(2).had(from(0, 80)), copied(from(0, 90))), -1},
	} {
		if d := Decide(&c.p); d.Elected != c.leader {
			t.Errorf("%s: %+v, expected leader %d", name, d, c.leader)
		}
	}
}
