package main

import (
	"reflect"
	"slices"
	"testing"
)

func TestSeedDecidesTheSchedule(t *testing.T) {
	if !reflect.DeepEqual(schedule(1, 3), schedule(1, 9)[:3]) {
		t.Error("a seed has different first failures in a short and a long schedule")
	}
	if reflect.DeepEqual(schedule(1, 4), schedule(2, 4)) {
		t.Error("two seeds have the same schedule")
	}
}

func TestFourFailuresHaveEveryKind(t *testing.T) {
	for seed := range uint64(100) {
		seen := map[string]int{}
		count := func(kind string, is bool) {
			if is {
				seen[kind]++
			}
		}
		for _, f := range schedule(seed, 8)[4:] {
			var ids []int
			for _, d := range f.brokers {
				ids = append(ids, d.broker)
				count("empty", d.empty)
			}
			slices.Sort(ids)
			if len(slices.Compact(ids)) != len(f.brokers) || ids[0] < 1 || ids[len(ids)-1] > brokers {
				t.Errorf("seed %d: wrong brokers: %v", seed, f)
			}
			count("two", len(f.brokers) == 2)
			count("all", len(f.brokers) == brokers)
			count("batons", f.batons)
			count("late", f.late)
			count("slow", f.slow && !f.late && !f.batons)
			count("slow with the Batons", f.slow && !f.late && f.batons)
		}
		want := map[string]int{"empty": 1, "two": 1, "all": 3, "batons": 2, "late": 1, "slow": 1, "slow with the Batons": 1}
		if !reflect.DeepEqual(seen, want) {
			t.Errorf("seed %d: %v, want %v", seed, seen, want)
		}
	}
}
