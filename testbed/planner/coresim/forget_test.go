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

// In this seed, the only in-sync replica loses its session, is forgotten, and acknowledges a record after its successor was elected.
func TestForgottenLeaderKeepsRunning(t *testing.T) {
	t.Parallel()
	if failure := runForgetting(107079623, false).Fail; failure != "" {
		t.Error(failure)
	}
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
