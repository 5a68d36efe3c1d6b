package coresim

import (
	"slices"
	"testing"
)

// TestForget forgets brokers that return all the same, among all other faults. No record is lost that a plan has not announced, and the
// brokers delete their obsolete logs.
func TestForget(t *testing.T) {
	t.Parallel()
	family{runForgetting, sized(200), 9}.search(t).Expect(t, 200, "forgotten", "forget-outdated", "lost-only-in-sync",
		"deleted-without-forgotten", "returned-log-compared")
}

func runForgetting(seed uint64, trace bool) Result {
	r, kinds := rng{seed * 0x9e3779b97f4a7c15}, []func(*sim){(*sim).marker, (*sim).clientCall}
	for _, k := range allFaults {
		if r.chance(30) {
			kinds = append(kinds, k)
		}
	}
	return run(seed, Bugs{}, trace, slices.Concat(kinds, slices.Repeat([]func(*sim){(*sim).burn}, 1+len(kinds)/8)))
}

// Few seeds have a broker that returns between two commands, or that is asked twice to delete one log.
func TestRareReturns(t *testing.T) {
	for name, r := range map[string]Result{
		"a log that follows a deleted one is deleted too": runForgetting(174, false),
		"both requests for one deletion get their answer": runForgetting(3867, false),
		"a failed write of an order is repeated":          runForgetting(5281, false),
		"the log of an in-sync replica stays":             Run(307133, Bugs{}, false),
	} {
		if r.Fail != "" {
			t.Errorf("%s: seed %d: %s", name, r.Seed, r.Fail)
		}
	}
}
