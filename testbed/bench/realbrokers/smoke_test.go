package main

import (
	"io"
	"testing"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// Both controllers play all scenarios on a tiny cluster, and every goal gets a verdict. How long they take is not judged.
func TestEveryScenarioIsMeasured(t *testing.T) {
	tier.Need(t, tier.Release, tier.Soak) // it tests a benchmark
	kafka.RequireJava(t)
	o, err := parse([]string{"-replicas", "60", "-rounds", "1", "-session", "6s"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	r, err := measure(t.Context(), t, o)
	if err != nil {
		t.Fatal(err)
	}
	r.Goals = goals(r)
	t.Log(r.markdown())
	leadersMove := map[string]bool{
		autoRebalance: true, calm: false, creation: false, crash: true, returnAfterCrash: false, rebalance: true, shutdown: true,
		returnAfterShutdown: false, crashInCreation: true, slowCrash: true, slowShutdown: true,
	}
	for _, column := range o.controllers {
		for scenario, moves := range leadersMove {
			stays, moved := r.get(scenario, longestWait(false), column), r.get(scenario, longestWait(true), column)
			if len(stays) != 1 || (len(moved) == 1) != moves {
				t.Errorf("%s, %s: leader stays: %v, leader moves: %v; leaders should move: %t", column, scenario, stays, moved, moves)
			}
		}
	}
	if want := 7*4 + 3*2 + 6; len(r.Goals) != want { // scenarios in which leaders move, the others, and the goals with a limit of their own
		t.Errorf("%d verdicts, want %d", len(r.Goals), want)
	}
}
