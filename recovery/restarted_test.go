package recovery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func logTo(end int64, epoch int32) *Log { return &Log{End: end, Last: KnownEpoch(epoch)} }

func TestRestartedPartition(t *testing.T) {
	blank, known := &Log{Last: KnownEpoch(NoEpoch)}, &HighWatermark{End: 80, Epoch: 3}
	for name, c := range map[string]struct {
		r      RestartedPartition
		leader int32
		waits  []int32
		lost   []int32
	}{
		"only in-sync replica, complete": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: logTo(100, 4)}, {ID: 1, Log: logTo(90, 3)}}}, 2, nil, nil},
		"only in-sync replica, empty":    {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank}, {ID: 1, Log: logTo(90, 3)}}, Committed: known, MinISR: 1}, -1, nil, []int32{2}},
		"empty, and each record was on two replicas": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank}, {ID: 1, Log: logTo(90, 3)}, {ID: 3, Log: logTo(60, 3)}}, Committed: known, MinISR: 2},
			1, nil, []int32{2}},
		"empty, and the other replica is offline": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank}, {ID: 1, Log: logTo(90, 3)}, {ID: 3}}, Committed: known, MinISR: 2}, -1, []int32{3}, []int32{2}},
		"one stays offline, and may have more":    {RestartedPartition{Holders: []Replica{{ID: 1, InSync: true, Log: logTo(90, 4)}, {ID: 2, InSync: true, Log: logTo(95, 4)}, {ID: 3, InSync: true, Awaited: true}}}, -1, []int32{3}, nil},
		"one stays offline, and nothing is lost":  {RestartedPartition{Holders: []Replica{{ID: 1, InSync: true, Log: logTo(90, 4)}, {ID: 2, InSync: true, Log: logTo(95, 4)}, {ID: 3, InSync: true, Awaited: true}}, NothingLost: true}, 2, nil, nil},
		"one stays offline, which had more": {RestartedPartition{Holders: []Replica{{ID: 1, InSync: true, Log: logTo(90, 4)}, {ID: 2, InSync: true, Log: logTo(95, 4)}, {ID: 3, InSync: true, Awaited: true, Had: logTo(99, 4)}},
			NothingLost: true}, -1, []int32{3}, nil},
		"empty, and unclean elections are allowed": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank}, {ID: 1, Log: logTo(90, 3)}, {ID: 3, Awaited: true}}, Committed: known, Accepted: true},
			1, nil, []int32{2}},
		"a power failure cut off the end of one log": {RestartedPartition{Holders: []Replica{{ID: 1, InSync: true, Log: logTo(80, 0)}, {ID: 2, InSync: true, Log: logTo(100, 0)}, {ID: 3, InSync: true, Log: logTo(100, 0)}}},
			2, nil, nil},
		"the first one waits for the others": {RestartedPartition{Holders: []Replica{{ID: 1, InSync: true, Log: logTo(80, 0)}, {ID: 2, InSync: true, Awaited: true}, {ID: 3, InSync: true, Awaited: true}}},
			-1, []int32{2, 3}, nil},
		"one replica stays offline": {RestartedPartition{Holders: []Replica{{ID: 1, InSync: true, Log: logTo(80, 0)}, {ID: 2, InSync: true, Log: logTo(100, 0)}, {ID: 3, InSync: true, Awaited: true}}, TimeUp: true},
			2, nil, nil},
		"a longer log of an older epoch": {RestartedPartition{Holders: []Replica{{ID: 1, InSync: true, Log: logTo(580, 0)}, {ID: 2, InSync: true, Log: logTo(523, 1)}}}, 2, nil, nil},
		"only in-sync replica, and records that were never committed": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: logTo(100, 4)}, {ID: 1, Log: logTo(103, 4)}},
			Committed: &HighWatermark{End: 100, Epoch: 4}, MinISR: 1}, 1, nil, nil},
		"the high watermark is known": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: logTo(20, 4)}, {ID: 1}}, Committed: &HighWatermark{End: 100, Epoch: 4}, MinISR: 1}, -1, []int32{1}, []int32{2}},
		"all lost the end, and no replica has more": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: logTo(80, 4)}, {ID: 1, Log: logTo(60, 4)}}, Committed: &HighWatermark{End: 100, Epoch: 4}, MinISR: 1},
			2, nil, []int32{2}},
		"a replica outside the ISR has records that were not committed yet": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: logTo(100, 4)}, {ID: 1, Log: logTo(105, 4)}},
			Committed: &HighWatermark{End: 100, Epoch: 4}, MinISR: 1}, 1, nil, nil},
		"no log has a record": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank}, {ID: 1, InSync: true, Log: blank}}}, 2, nil, nil},
		"retention has deleted all records": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: &Log{Start: 50, End: 50, Last: Epochs{Min: 1, Max: 4}}}, {ID: 1, InSync: true,
			Log: &Log{Start: 50, End: 50, Last: Epochs{Min: 2, Max: 4}}}}}, 2, nil, nil},
		"a new disk, and no other log": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank, Blank: true}, {ID: 1}}, MinISR: 1, TimeUp: true}, 2, nil, nil},
		"an empty topic among others":  {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank}, {ID: 1}}, MinISR: 1, TimeUp: true}, 2, nil, nil},
		"a new disk, while it may wait": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank, Blank: true}, {ID: 1}},
			NothingLost: true}, -1, []int32{1}, nil},
		"a blank broker, and an empty log on another one": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank, Blank: true},
			{ID: 3, InSync: true, Log: blank}, {ID: 1, Awaited: true}}, NothingLost: true}, 2, nil, nil},
		"the same, but that one was not in sync": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank, Blank: true},
			{ID: 3, Log: blank}, {ID: 1, Awaited: true}}, NothingLost: true}, -1, []int32{1}, nil},
		"a blank broker, and a sample of 0": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank, Blank: true},
			{ID: 1, Awaited: true}}, Committed: &HighWatermark{}, NothingLost: true}, 2, nil, nil},
		"an earlier comparison has proved the loss": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank}, {ID: 1}},
			LostRecords: true, TimeUp: true, MinISR: 1}, -1, nil, []int32{2}},
		"an empty disk, and the other in-sync replica stays offline": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank},
			{ID: 1, InSync: true}}, Committed: known, TimeUp: true, MinISR: 2}, -1, nil, []int32{2}},
		"an empty disk, a short log, and the third stays offline": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: blank},
			{ID: 3, InSync: true, Log: logTo(70, 3)}, {ID: 1, InSync: true}}, Committed: known, TimeUp: true, MinISR: 2}, 3, nil, []int32{2, 3}},
		"a measurement is tried again": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Retried: true}, {ID: 1, Log: logTo(9, 3)}},
			Unmeasured: new(int32(2)), NothingLost: true, TimeUp: true}, -1, []int32{2}, nil},
		"no in-sync log can be measured": {RestartedPartition{Holders: []Replica{{ID: 1, Log: logTo(9, 3)}, {ID: 2, InSync: true}},
			Unmeasured: new(int32(2))}, 2, nil, nil},
		"the same, unclean allowed": {RestartedPartition{Holders: []Replica{{ID: 1, Log: logTo(9, 3)}, {ID: 2, InSync: true, Retried: true}},
			Unmeasured: new(int32(2)), Accepted: true}, 2, nil, nil},
		"a compared log comes before one that cannot be measured": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true},
			{ID: 1, InSync: true, Log: logTo(90, 3)}}, Unmeasured: new(int32(2))}, 1, nil, nil},
		"but not if it has lost records": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true}, {ID: 1, InSync: true, Log: logTo(70, 3)}},
			Committed: known, Unmeasured: new(int32(2))}, 2, nil, []int32{1}},
		"a log is being measured": {RestartedPartition{Holders: []Replica{{ID: 2, InSync: true, Log: logTo(100, 4)}, {ID: 1, Pending: true}}, TimeUp: true}, -1, []int32{1}, nil},
	} {
		d := c.r.Decide()
		if d.Leader != c.leader || !slices.Equal(d.Waits, c.waits) || !slices.Equal(d.Damaged, c.lost) || d.Why == "" {
			t.Errorf("%s: %+v, expected leader %d, waits %v, damaged %v", name, d, c.leader, c.waits, c.lost)
		}
	}
}

// TestRestartedPartitionKeepsRecords simulates partitions, damages some replicas, and compares the logs. If fewer
// replicas are damaged than had an acknowledged record, no such record is lost, and there is a leader as soon as all
// replicas are online.
func TestRestartedPartitionKeepsRecords(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(20_000) {
		rng := rand.New(rand.NewPCG(seed, 1))
		n, minISR := 2+rng.IntN(3), 1+rng.IntN(2)
		logs := make([][]int32, n) // the leader epoch of each record
		inSync := make([]bool, n)
		for i := range inSync {
			inSync[i] = true
		}
		leader, epoch, committed := 0, int32(0), 0
		size := func() (members int) {
			for _, in := range inSync {
				if in {
					members++
				}
			}
			return members
		}
		for range rng.IntN(12) {
			switch rng.IntN(4) {
			case 0: // a follower leaves the ISR
				if i := rng.IntN(n); i != leader {
					inSync[i] = false
				}
			case 1: // a follower catches up
				i := rng.IntN(n)
				logs[i], inSync[i] = slices.Clone(logs[leader]), true
			case 2: // another in-sync replica becomes the leader
				if i := rng.IntN(n); inSync[i] && i != leader {
					leader, epoch = i, epoch+1
					for j := range logs {
						if inSync[j] {
							logs[j] = slices.Clone(logs[leader])
						}
					}
				}
			default: // records are written and acknowledged if enough replicas are in sync
				if size() < minISR {
					continue
				}
				for range 1 + rng.IntN(5) {
					logs[leader] = append(logs[leader], epoch)
				}
				for j := range logs {
					if inSync[j] {
						logs[j] = slices.Clone(logs[leader])
					}
				}
				committed = len(logs[leader])
			}
		}
		want := slices.Clone(logs[leader][:committed])
		// Damage fewer replicas than had each record: all in-sync replicas had it, and at least min.insync.replicas.
		copies := max(size(), minISR)
		damaged := map[int]bool{}
		for range rng.IntN(copies) {
			i := rng.IntN(n)
			if damaged[i] = true; rng.IntN(2) == 0 {
				logs[i] = nil
			} else {
				logs[i] = logs[i][:rng.IntN(len(logs[i])+1)]
			}
		}
		r := RestartedPartition{MinISR: minISR}
		if rng.IntN(2) == 0 {
			r.Committed = &HighWatermark{End: int64(rng.IntN(committed + 1)), Epoch: epoch}
		}
		for i, l := range logs {
			last := NoEpoch
			if len(l) > 0 {
				last = l[len(l)-1]
			}
			r.Holders = append(r.Holders, Replica{ID: int32(i), InSync: inSync[i], Log: logTo(int64(len(l)), last)})
		}
		d := r.Decide()
		describe := func() string {
			return fmt.Sprintf("seed %d: %+v of %v, in sync %v, damaged %v, committed %v", seed, d, logs, inSync, damaged, want)
		}
		if d.Leader < 0 && slices.ContainsFunc(r.Holders, func(h Replica) bool { return !h.InSync && h.Log.End == 0 && !damaged[int(h.ID)] }) {
			seen["a replica that never had a record looks damaged"]++
			continue
		}
		if d.Leader < 0 {
			t.Fatal(describe(), "no leader although all replicas are online")
		}
		got := logs[d.Leader]
		if len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
			t.Fatal(describe(), "records are lost")
		}
		seen[fmt.Sprintf("%d damaged, leader in sync %v", len(damaged), inSync[d.Leader])]++
	}
	if len(seen) < 5 {
		t.Errorf("too few cases occurred: %v", seen)
	}
}

func TestSameRecords(t *testing.T) {
	deleted := func(end int64) Log { return Log{Start: end, End: end, Last: Epochs{Min: 1, Max: 4}} }
	for _, c := range []struct {
		a, b Log
		same bool
	}{
		{*logTo(90, 3), Log{Start: 10, End: 90, Last: KnownEpoch(3)}, true},
		{*logTo(90, 3), *logTo(89, 3), false},
		{*logTo(90, 3), *logTo(90, 2), false},
		{*logTo(0, NoEpoch), *logTo(0, NoEpoch), true},
		{deleted(50), deleted(50), true},
		{deleted(50), deleted(40), false},
		{deleted(50), *logTo(50, 2), false},
	} {
		if SameRecords(c.a, c.b) != c.same || SameRecords(c.b, c.a) != c.same {
			t.Errorf("%+v and %+v: expected %v", c.a, c.b, c.same)
		}
	}
}
