package election

import "testing"

// logOf returns a log from offset 0 to end. The pairs are the leader epochs of its records, each with its first offset.
func logOf(id int32, end int64, epochs ...int) ReplicaLog {
	l := ReplicaLog{ID: id, Log: Log{End: end, Last: Epochs{NoEpoch, NoEpoch}}}
	for i := 0; i < len(epochs); i += 2 {
		l.History = append(l.History, EpochEntry{int32(epochs[i]), int64(epochs[i+1])})
		l.Last = Epochs{int32(epochs[i]), int32(epochs[i])}
	}
	return l
}

func (l ReplicaLog) inSync() ReplicaLog            { l.InSync = true; return l }
func (l ReplicaLog) from(at int64) ReplicaLog      { l.Start = at; return l }
func (l ReplicaLog) high(end int64) ReplicaLog     { l.High = end; return l }
func (l ReplicaLog) staleBelow(e int32) ReplicaLog { l.StaleBelow = e; return l }
func (l ReplicaLog) outdated() ReplicaLog          { l.Trust = Unproven; return l }
func (l ReplicaLog) as(kind Copy) ReplicaLog       { l.Copy, l.Joining = kind, true; return l }
func (l ReplicaLog) ending(e Epochs) ReplicaLog    { l.Last, l.History = e, nil; return l }

func TestBest(t *testing.T) {
	for name, c := range map[string]struct {
		logs     []ReplicaLog
		restored bool
		best     int32
	}{
		"the longer log of the same epoch": {logs: []ReplicaLog{logOf(1, 80, 0, 0).inSync(), logOf(2, 100, 0, 0)}, best: 2},
		"a later epoch that continues the in-sync log": {
			logs: []ReplicaLog{logOf(1, 80, 0, 0).inSync(), logOf(2, 90, 0, 0, 1, 80)}, best: 2},
		"not a later epoch that contradicts the in-sync log": {
			logs: []ReplicaLog{logOf(1, 80, 0, 0).inSync(), logOf(2, 100, 0, 0, 1, 50)}, best: 1},
		"but that one if the ISR is from a backup": {
			logs: []ReplicaLog{logOf(1, 80, 0, 0).inSync(), logOf(2, 100, 0, 0, 1, 50)}, restored: true, best: 2},
		"a high watermark vouches outside of the ISR": {
			logs: []ReplicaLog{logOf(1, 100, 0, 0, 1, 50), logOf(2, 80, 0, 0).high(80)}, best: 2},
		"unless an unclean election has given it up": {
			logs: []ReplicaLog{logOf(1, 100, 0, 0, 1, 50), logOf(2, 80, 0, 0).high(80).outdated()}, best: 1},
		"the later last epoch if two high watermarks contradict each other": {
			logs: []ReplicaLog{logOf(1, 11, 2, 0, 7, 9, 11, 10).high(10), logOf(2, 9, 2, 0, 5, 4, 13, 8).high(6)}, best: 2},
		"not older records beside a log that has followed a later leader": {
			logs: []ReplicaLog{logOf(1, 100, 0, 0, 1, 50), logOf(2, 80, 0, 0).high(40).staleBelow(2)}, best: 2},
		"not an emptied log of a later epoch": {
			logs: []ReplicaLog{logOf(1, 50).from(50).ending(Epochs{3, 3}), logOf(2, 80, 2, 0)}, best: 2},
		"the earlier start of equal ends": {logs: []ReplicaLog{logOf(1, 80, 0, 0).from(30).inSync(), logOf(2, 80, 0, 0)}, best: 2},
		"the in-sync one of equal logs":   {logs: []ReplicaLog{logOf(1, 80, 0, 0), logOf(2, 80, 0, 0).inSync()}, best: 2},
		"an unfinished copy with more records": {
			logs: []ReplicaLog{logOf(1, 80, 0, 0).inSync(), logOf(2, 100, 0, 0).as(NeverInSync)}, best: 2},
		"not one that lacks the oldest records": {
			logs: []ReplicaLog{logOf(1, 80, 0, 0).inSync(), logOf(2, 100, 0, 0).from(30).as(NeverInSync)}, best: 1},
		"an in-sync log that another one contradicts vouches for nothing": {logs: []ReplicaLog{
			logOf(1, 1, 1, 0).inSync(), logOf(2, 1).ending(Epochs{0, 1}).inSync(), logOf(3, 1, 0, 0).inSync()}, best: 1},
	} {
		if best, _ := (Logs{All: c.logs, Restored: c.restored}).Best(); best.ID != c.best {
			t.Errorf("%s: replica %d is the best, want %d", name, best.ID, c.best)
		}
	}
}

func TestEqualLastEpochsNeedNoHistories(t *testing.T) {
	equal := Logs{All: []ReplicaLog{logOf(1, 80, 4, 0), logOf(2, 100, 4, 0), logOf(3, 0)}}
	newestInSync := Logs{All: []ReplicaLog{logOf(1, 80, 4, 0).inSync(), logOf(2, 100, 3, 0)}}
	newestOutside := Logs{All: []ReplicaLog{logOf(1, 80, 3, 0).inSync(), logOf(2, 100, 4, 0)}}
	if equal.NeedsHistories() || newestInSync.NeedsHistories() || !newestOutside.NeedsHistories() {
		t.Errorf("histories are needed: %t, %t, %t; want only the last", equal.NeedsHistories(), newestInSync.NeedsHistories(),
			newestOutside.NeedsHistories())
	}
}
