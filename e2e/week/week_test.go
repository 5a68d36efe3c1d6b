package main

import (
	"context"
	"testing"
	"time"

	"baton/e2e/kafka"
)

// A short week: ordinary work, leaders that move, and a planned restart of a broker.
func TestWeek(t *testing.T) {
	t.Parallel()
	kafka.RequireJava(t)
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Minute)
	defer cancel()
	w, err := open(ctx, t, "")
	if err != nil {
		t.Fatal(err)
	}
	p, err := w.both(ctx, 1, plan(1, 3, 2))
	if err != nil {
		t.Fatal(err)
	}
	text, worse := table([]pair{p})
	t.Log("\n" + text)
	for _, row := range worse {
		t.Errorf("Baton is clearly worse: %s", row)
	}
	for _, d := range p.Differences {
		t.Error(d)
	}
}

// Every week has a planned restart, the same seed gives the same week, and twenty of them have every kind of incident several times.
func TestPlan(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(20) {
		steps := plan(seed+1, 6, 4)
		again := plan(seed+1, 6, 4)
		for i, s := range steps {
			if s.String() != again[i].String() {
				t.Fatalf("seed %d: step %d is %v, and then %v", seed+1, i, s, again[i])
			}
			seen[s.name()]++
		}
	}
	if seen[restart] != 20 {
		t.Errorf("%d planned restarts in 20 weeks", seen[restart])
	}
	for _, name := range names() {
		if seen[name] < 4 {
			t.Errorf("%s: %d times in 20 weeks", name, seen[name])
		}
	}
}
