package election

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestRestartedPartition(t *testing.T) {
	blank, known := &Log{Last: KnownEpoch(NoEpoch)}, &HighWatermark{End: 80, Epoch: 3}
	for name, c := range map[string]struct {
		p      Partition
		leader int32
		waits  []int32
		lost   []int32
	}{
		"only in-sync replica, complete": {
			restarted(inISR(2).has(logTo(100, 4)), outOfISR(1).has(logTo(90, 3))), 2, nil, nil},
		"only in-sync replica, empty": {
			restarted(inISR(2).has(blank), outOfISR(1).has(logTo(90, 3))).committed(known).minISR(1), -1, nil, []int32{2}},
		"empty, and each record was on two replicas": {
			restarted(inISR(2).has(blank), outOfISR(1).has(logTo(90, 3)), outOfISR(3).has(logTo(60, 3))).committed(known).minISR(2),
			1, nil, []int32{2}},
		"empty, and the other replica is offline": {
			restarted(inISR(2).has(blank), outOfISR(1).has(logTo(90, 3)), outOfISR(3)).committed(known).minISR(2), -1, []int32{3}, []int32{2}},
		"one stays offline, and may have more": {
			restarted(inISR(1).has(logTo(90, 4)), inISR(2).has(logTo(95, 4)), inISR(3).mayHaveMore()), -1, []int32{3}, nil},
		"one stays offline, and nothing is lost": {
			restarted(inISR(1).has(logTo(90, 4)), inISR(2).has(logTo(95, 4)), inISR(3).mayHaveMore()).afterShortWait(), 2, nil, nil},
		"one stays offline, which had more": {
			restarted(inISR(1).has(logTo(90, 4)), inISR(2).has(logTo(95, 4)), inISR(3).mayHaveMore().had(logTo(99, 4))).afterShortWait(),
			-1, []int32{3}, nil},
		"empty, and unclean elections are allowed": {
			restarted(inISR(2).has(blank), outOfISR(1).has(logTo(90, 3)), outOfISR(3).mayHaveMore()).committed(known).unclean(),
			1, nil, []int32{2}},
		"a power failure cut off the end of one log": {
			restarted(inISR(1).has(logTo(80, 0)), inISR(2).has(logTo(100, 0)), inISR(3).has(logTo(100, 0))), 2, nil, nil},
		"the first one waits for the others": {
			restarted(inISR(1).has(logTo(80, 0)), inISR(2).mayHaveMore(), inISR(3).mayHaveMore()), -1, []int32{2, 3}, nil},
		"one replica stays offline": {
			restarted(inISR(1).has(logTo(80, 0)), inISR(2).has(logTo(100, 0)), inISR(3).mayHaveMore()).afterLongWait(), 2, nil, nil},
		"a longer log of an older epoch": {
			restarted(inISR(1).has(logTo(580, 0)), inISR(2).has(logTo(523, 1))), 2, nil, nil},
		"only in-sync replica, and records that were never committed": {
			restarted(inISR(2).has(logTo(100, 4)), outOfISR(1).has(logTo(103, 4))).committed(&HighWatermark{End: 100, Epoch: 4}).minISR(1),
			1, nil, nil},
		"the high watermark is known": {
			restarted(inISR(2).has(logTo(20, 4)), outOfISR(1)).committed(&HighWatermark{End: 100, Epoch: 4}).minISR(1),
			-1, []int32{1}, []int32{2}},
		"all lost the end, and no replica has more": {
			restarted(inISR(2).has(logTo(80, 4)), outOfISR(1).has(logTo(60, 4))).committed(&HighWatermark{End: 100, Epoch: 4}).minISR(1),
			2, nil, []int32{2}},
		"a replica outside the ISR has records that were not committed yet": {
			restarted(inISR(2).has(logTo(100, 4)), outOfISR(1).has(logTo(105, 4))).committed(&HighWatermark{End: 100, Epoch: 4}).minISR(1),
			1, nil, nil},
		"no log has a record": {
			restarted(inISR(2).has(blank), inISR(1).has(blank)), 2, nil, nil},
		"retention has deleted all records": {
			restarted(inISR(2).has(&Log{Start: 50, End: 50, Last: Epochs{Min: 1, Max: 4}}),
				inISR(1).has(&Log{Start: 50, End: 50, Last: Epochs{Min: 2, Max: 4}})), 2, nil, nil},
		"a new disk, and no other log": {
			restarted(inISR(2).has(blank).blank(), outOfISR(1)).minISR(1).afterLongWait(), 2, nil, nil},
		"an empty topic among others": {
			restarted(inISR(2).has(blank), outOfISR(1)).minISR(1).afterLongWait(), 2, nil, nil},
		"a new disk, while it may wait": {
			restarted(inISR(2).has(blank).blank(), outOfISR(1)).afterShortWait(), -1, []int32{1}, nil},
		"a blank broker, and an empty log on another one": {
			restarted(inISR(2).has(blank).blank(), inISR(3).has(blank), outOfISR(1).mayHaveMore()).afterShortWait(), 2, nil, nil},
		"the same, but that one was not in sync": {
			restarted(inISR(2).has(blank).blank(), outOfISR(3).has(blank), outOfISR(1).mayHaveMore()).afterShortWait(), -1, []int32{1}, nil},
		"a blank broker, and a sample of 0": {
			restarted(inISR(2).has(blank).blank(), outOfISR(1).mayHaveMore()).committed(&HighWatermark{}).afterShortWait(), 2, nil, nil},
		"an earlier comparison has proved the loss": {
			restarted(inISR(2).has(blank), outOfISR(1)).lostRecords().afterLongWait().minISR(1), -1, nil, []int32{2}},
		"an empty disk, and the other in-sync replica stays offline": {
			restarted(inISR(2).has(blank), inISR(1)).committed(known).afterLongWait().minISR(2), -1, nil, []int32{2}},
		"an empty disk, a short log, and the third stays offline": {
			restarted(inISR(2).has(blank), inISR(3).has(logTo(70, 3)), inISR(1)).committed(known).afterLongWait().minISR(2),
			3, nil, []int32{2, 3}},
		"a measurement is tried again": {
			restarted(inISR(2).is(Unmeasurable), outOfISR(1).has(logTo(9, 3))).kafkaElects(2).afterShortWait().afterLongWait(),
			-1, []int32{2}, nil},
		"no in-sync log can be measured": {
			restarted(outOfISR(1).has(logTo(9, 3)), inISR(2)).kafkaElects(2), 2, nil, nil},
		"the same, unclean allowed": {
			restarted(outOfISR(1).has(logTo(9, 3)), inISR(2).is(Unmeasurable)).kafkaElects(2).unclean(), 2, nil, nil},
		"a compared log comes before one that cannot be measured": {
			restarted(inISR(2), inISR(1).has(logTo(90, 3))).kafkaElects(2), 1, nil, nil},
		"but not if it has lost records": {
			restarted(inISR(2), inISR(1).has(logTo(70, 3))).committed(known).kafkaElects(2), 2, nil, []int32{1}},
		"a log is being measured": {
			restarted(inISR(2).has(logTo(100, 4)), outOfISR(1).is(BeingMeasured)).afterLongWait(), -1, []int32{1}, nil},
	} {
		d := Decide(&c.p)
		if d.Elected != c.leader || !slices.Equal(d.Awaited, c.waits) || !slices.Equal(d.Lacking, c.lost) || d.Why == "" {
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
		var sample *HighWatermark
		if rng.IntN(2) == 0 {
			sample = &HighWatermark{End: int64(rng.IntN(committed + 1)), Epoch: epoch}
		}
		var replicas []Replica
		for i, l := range logs {
			last := NoEpoch
			if len(l) > 0 {
				last = l[len(l)-1]
			}
			replicas = append(replicas, replica(int32(i), inSync[i]).has(logTo(int64(len(l)), last)))
		}
		d := Decide(new(restarted(replicas...).committed(sample).minISR(minISR)))
		describe := func() string {
			return fmt.Sprintf("seed %d: %+v of %v, in sync %v, damaged %v, committed %v", seed, d, logs, inSync, damaged, want)
		}
		if d.Elected < 0 && slices.ContainsFunc(replicas, func(h Replica) bool { return !h.InSync && h.Log.End == 0 && !damaged[int(h.ID)] }) {
			seen["a replica that never had a record looks damaged"]++
			continue
		}
		if d.Elected < 0 {
			t.Fatal(describe(), "no leader although all replicas are online")
		}
		got := logs[d.Elected]
		if len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
			t.Fatal(describe(), "records are lost")
		}
		seen[fmt.Sprintf("%d damaged, leader in sync %v", len(damaged), inSync[d.Elected])]++
	}
	if len(seen) < 5 {
		t.Errorf("too few cases occurred: %v", seen)
	}
}
