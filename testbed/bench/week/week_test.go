package main

import (
	"context"
	"slices"
	"testing"
	"time"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// A short week: ordinary work, leaders that move, and a planned restart of a broker. The controllers take turns on one cluster.
func TestWeek(t *testing.T) {
	tier.Need(t, tier.Release, tier.Soak) // it tests make week
	t.Parallel()
	kafka.RequireJava(t)
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Minute)
	defer cancel()
	w, err := open(ctx, t, "")
	if err != nil {
		t.Fatal(err)
	}
	steps := plan(1, 3, 2)
	underKafka, err := w.play(ctx, steps, false)
	if err != nil {
		t.Fatal(err)
	}
	underBaton, err := w.play(ctx, steps, true)
	if err != nil {
		t.Fatal(err)
	}
	p := newPair(1, w.cluster.Version(), steps, underKafka, underBaton)
	text, worse := table([]pair{p})
	t.Log("\n"+text, p.remarks())
	for _, row := range worse {
		t.Errorf("Baton is clearly worse: %s", row)
	}
	for _, d := range p.Differences {
		t.Error(d)
	}
}

// Every week has the restarts and the reassignments, the same seed gives the same week, and eight weeks have every kind of incident.
func TestPlan(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(8) {
		steps := plan(seed+1, 6, usualIncidents)
		again := plan(seed+1, 6, usualIncidents)
		for i, s := range steps {
			if s.String() != again[i].String() {
				t.Fatalf("seed %d: step %d is %v, and then %v", seed+1, i, s, again[i])
			}
			seen[s.name()]++
		}
	}
	for _, name := range names() {
		want := 1
		if slices.Contains([]string{restart, moves, removal, everything}, name) {
			want = 8
		}
		if seen[name] != want {
			t.Errorf("%s: %d times in 8 weeks, want %d", name, seen[name], want)
		}
	}
}
