package main

import (
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

func (r *results) addAll(scenario, figure, column string, values ...float64) {
	for _, v := range values {
		r.add(scenario, figure, column, v)
	}
}

func TestTable(t *testing.T) {
	r := &results{Controllers: []string{kafkaColumn, batonColumn}}
	r.addAll(crash, allWritable, kafkaColumn, 22, 20, 27)
	r.addAll(floor, floorSum, floorColumn, 2.5)
	r.addAll(shutdown, processEnded, batonColumn, 4, 1, 2, 3)
	r.addAll(crash, longestOfAll, batonColumn, 2)
	r.addAll(crash, allWritable, batonColumn, 4, 5, 3)
	r.Goals = goals(r)
	const want = `
| scenario | figure | rounds | kafka | baton |
|---|---|--:|--:|--:|
| crash | until all partitions accept writes | 3 | 22.00 (20.00 to 27.00) | 4.00 (3.00 to 5.00) |
| crash | longest wait | 1 |  | 2.00 |
| shutdown | until the process has ended | 4 |  | 2.50 (1.00 to 4.00) |

| scenario | figure | rounds | no controller |
|---|---|--:|--:|
| floor | the floor: their sum | 1 | 2.50 |

| controller | goal | measured | limit | |
|---|---|--:|--:|---|
| baton | crash: all partitions accept writes within 1.3 times the floor plus 0.6 s | 4.00 | 3.85 | does not hold |
`
	if got := r.markdown(); !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwant it to end with\n%s", got, want)
	}
	text, err := json.Marshal(r)
	if want := `"kafka":{"least":20,"median":22,"most":27,"rounds":[22,20,27]}`; err != nil || !strings.Contains(string(text), want) {
		t.Errorf("got %s, %v; want it to contain %s", text, err, want)
	}
}

func TestGoals(t *testing.T) {
	type figure struct{ scenario, name, column string }
	for _, c := range []struct {
		ours, other figure
		limit       float64 // if the other figure was 2, 4 and 5
	}{
		{figure{creation, medianWait(false), batonColumn}, figure{creation, medianWait(false), kafkaColumn}, 5},
		{figure{shutdown, longestWait(true), batonColumn}, figure{shutdown, longestWait(true), kafkaColumn}, 5},
		{figure{shutdown, longestOfAll, batonColumn}, figure{shutdown, longestOfAll, kafkaColumn}, 2},
		{figure{rebalance, longestOfAll, batonColumn}, figure{rebalance, longestOfAll, kafkaColumn}, 2},
		{figure{autoRebalance, longestOfAll, batonColumn}, figure{autoRebalance, longestOfAll, kafkaColumn}, 2},
		{figure{crash, allWritable, batonColumn}, figure{floor, floorSum, floorColumn}, 5.8},
		{figure{crashInCreation, longestOfAll, batonColumn}, figure{crash, longestOfAll, batonColumn}, 5},
	} {
		for median, holds := range map[float64]bool{c.limit - 0.01: true, c.limit + 0.01: false} {
			r := &results{Controllers: []string{kafkaColumn, batonColumn}}
			r.addAll(c.ours.scenario, c.ours.name, c.ours.column, 100, median, 0)
			if got := goals(r); len(got) > 0 {
				t.Errorf("%v alone has the verdicts %v", c.ours, got)
			}
			r.addAll(c.other.scenario, c.other.name, c.other.column, 2, 5, 4)
			if got := goals(r); len(got) != 1 || got[0].Holds != holds {
				t.Errorf("%v is %.2f: got %v, want one verdict, %t", c.ours, median, got, holds)
			}
		}
	}
}

func TestOneUnnamedLeaderInOneRoundMissesTheGoal(t *testing.T) {
	r := &results{Controllers: []string{kafkaColumn, batonColumn, "/old/baton"}}
	r.addAll(creation, leadersUnnamed, kafkaColumn, 0, 0, 0)
	r.addAll(creation, leadersUnnamed, batonColumn, 0, 0, 0)
	r.addAll(creation, leadersUnnamed, "/old/baton", 0, 1, 0)
	if got := goals(r); len(got) != 2 || !got[0].Holds || got[1].Holds || got[1].Controller != "/old/baton" {
		t.Errorf("got %v, want the goal to hold for baton and not for /old/baton", got)
	}
}

func TestWaitsAreTheLongestWritesByGroup(t *testing.T) {
	histories := []history{
		{moved: true, writes: []write{{took: time.Second}, {took: 3 * time.Second}, {took: 2 * time.Second}}},
		{writes: []write{{took: time.Second}}},
		{writes: []write{{took: 4 * time.Second}}},
	}
	moved, stayed := waitsOf(histories, true), waitsOf(histories, false)
	if !slices.Equal(moved, series{3}) || !slices.Equal(stayed, series{1, 4}) {
		t.Errorf("got %v and %v, want [3] and [1 4]", []float64(moved), []float64(stayed))
	}
}

func TestBusyPartitionsHaveEveryOrderOfReplicasEquallyOften(t *testing.T) {
	all := partitionsOf(layOut(4000)...)
	busy, orders := pickBusy(all), map[[3]int32]int{}
	for _, p := range busy {
		orders[[3]int32(replicasOf(slices.Index(all, p)))]++
	}
	for order, n := range orders {
		if n != busyPartitions/6 || order[0]*order[1]*order[2] != 6 {
			t.Errorf("%d busy partitions have the replicas %v", n, order)
		}
	}
	if len(all) != 4000 || len(topicsOf(busy)) != busyPartitions {
		t.Errorf("%d partitions, of which %v are busy; want 4000, and each busy one in its own topic", len(all), busy)
	}
}

func TestTimelineFromTheLogOfABroker(t *testing.T) {
	l := &requestLog{broker: 2}
	l.parse([]byte("2026-01-02 10:00:01,000 INFO  [Broker id=2] Handling LeaderAndIsr request correlationId 3 from controller 1 " +
		"for 300 partitions"))
	if !l.handling {
		t.Error("the broker counts as idle during LeaderAndIsr")
	}
	for _, line := range []string{
		"2026-01-02 10:00:01,250 INFO  [Broker id=2] Finished LeaderAndIsr request in 250ms correlationId 3 from controller 1 for 300 partitions",
		"2026-01-02 10:00:01,300 INFO  [Broker id=2] Add 7 partitions and deleted 2 partitions from metadata cache in response to " +
			"UpdateMetadata request sent by controller 1 epoch 4 with correlation id 4",
		"2026-01-02 10:00:02,000 INFO  [Broker id=2] Handling StopReplica request correlationId 5 from controller 1 for 2 partitions",
	} {
		l.parse([]byte(line))
	}
	zero := time.Date(2026, 1, 2, 10, 0, 0, 0, time.UTC)
	writes := []write{{zero, time.Millisecond}, {zero.Add(1100 * time.Millisecond), time.Second}}
	var got []string
	for line := range strings.Lines(timeline(zero, l.requests, []history{{partition{"orders", 5}, true, writes}})) {
		got = append(got, strings.Join(strings.Fields(line), " "))
	}
	want := []string{
		"1.000 LeaderAndIsr 300 0.250s", "1.100 1.00s until 2.10 orders-5, leader moves", "1.300 UpdateMetadata 9", "2.000 StopReplica 2",
	}
	if !slices.Equal(got[1:], want) || l.handling {
		t.Errorf("got %q, want %q; handling: %t", got[1:], want, l.handling)
	}
}

func TestInvalidFlagsAreRejected(t *testing.T) {
	for _, args := range []string{"-scenarios crash,fire", "-controllers kraft", "-replicas 5", "-against no-such-file", "-set key", "crash"} {
		if _, err := parse(strings.Fields(args), io.Discard); err == nil {
			t.Errorf("%s was accepted", args)
		}
	}
}
