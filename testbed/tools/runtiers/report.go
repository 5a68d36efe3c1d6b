package main

// This file prints the end of a run.

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"
	"time"

	"baton/testbed/kit/tier"
)

// The report names at most this number of tests of a step, and none that is faster than slowFrom.
const (
	slowestTests = 10
	slowFrom     = 5 * time.Second
)

// reportSlowest prints the slowest tests of each step, which are the first to move if a tier takes too long.
func reportSlowest(out io.Writer, steps []step, r *results) {
	type entry struct {
		name string
		took time.Duration
	}
	for _, s := range steps {
		var slow []entry
		for dir, p := range cmp.Or(r.Steps[s.String()], &result{}).Packages {
			for name, took := range p.Took {
				if took >= slowFrom {
					slow = append(slow, entry{fmt.Sprintf("./%s %s", dir, name), took})
				}
			}
		}
		slices.SortFunc(slow, func(a, b entry) int { return cmp.Or(cmp.Compare(b.took, a.took), cmp.Compare(a.name, b.name)) })
		if len(slow) > 0 {
			fmt.Fprintf(out, "\nThe slowest tests of step %v:\n", s)
		}
		for _, e := range slow[:min(len(slow), slowestTests)] {
			fmt.Fprintf(out, "%9v  %s\n", e.took, e.name)
		}
	}
}

// report prints the slowest tests, a table of the steps, and the tests that have failed. It returns whether the run has passed.
func report(out io.Writer, steps []step, r *results) (ok bool) {
	reportSlowest(out, steps, r)
	ok = true
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nstep\tresult\ttime\tpassed\tfailed\tskipped")
	var failures []string
	for _, s := range steps {
		found, verdict := r.Steps[s.String()], "ok"
		switch {
		case found == nil:
			found, verdict = &result{}, "not run"
		case !found.Passed:
			verdict = "FAIL"
		}
		ok = ok && found.Passed
		counts := "-\t-\t-"
		if s.make == "" {
			counts = fmt.Sprintf("%d\t%d\t%d", found.count(passed), found.count(failed), found.count(left)+found.count(unable))
		}
		fmt.Fprintf(table, "%v\t%s\t%v\t%s\n", s, verdict, found.Took.Round(time.Second), counts)
		failures = append(failures, failuresOf(s, found)...)
	}
	_ = table.Flush()
	fmt.Fprintln(out)
	for _, line := range failures {
		fmt.Fprintln(out, line)
	}
	return ok
}

func failuresOf(s step, found *result) (lines []string) {
	for _, dir := range slices.Sorted(maps.Keys(found.Packages)) {
		tests := found.Packages[dir].Tests
		for _, name := range slices.Sorted(maps.Keys(tests)) {
			if tests[name] == failed {
				lines = append(lines, fmt.Sprintf("FAIL in step %v: ./%s %s", s, dir, name))
			}
		}
	}
	return lines
}

// notPassed returns those among some tests that have passed in none of the steps.
func notPassed(steps []step, packages []*testPackage, r *results, among func(test) bool) (names []string) {
	for _, p := range packages {
		for _, t := range p.tests {
			if among(t) && !slices.ContainsFunc(steps, func(s step) bool {
				found := r.Steps[s.String()]
				return found != nil && (found.outcomeOf(p.dir, t.name) == passed || found.Passed && s.make != "" && s.takes(p, t))
			}) {
				names = append(names, fmt.Sprintf("./%s %s", p.dir, t.name))
			}
		}
	}
	slices.Sort(names)
	return names
}

// needsCI is the first and the last line of make test-release.
const needsCI = "make test-release runs only what .ci/run leaves out. A release also needs .ci/run to pass on the same commit."

// allHaveRun fails the tests that have passed in none of the steps.
func allHaveRun(out io.Writer, rest []string) bool {
	for _, name := range rest {
		fmt.Fprintf(out, "FAIL: %s has run in no step\n", name)
	}
	return len(rest) == 0
}

// conclude prints the result of a whole tier whose steps have passed. The last tier fails if a test that CI may have skipped has run in
// none of them.
func conclude(out io.Writer, ran tier.Tier, steps []step, packages []*testPackage, r *results) (ok bool) {
	rest := func(among func(test) bool) []string { return notPassed(steps, packages, r, among) }
	all := func(test) bool { return true }
	switch ran {
	case tier.First:
		fmt.Fprintf(out, "make test has passed. It has left %d tests and benchmarks, real Kafka, more seeds, the linter and the race detector "+
			"to make test-ci and make test-release.\n", len(rest(all)))
	case tier.CI:
		fmt.Fprintf(out, "make test-ci has passed. It has left %d tests, the oldest Kafka, packages, fuzzing and new seeds "+
			"to make test-release and make soak.\n", len(rest(all)))
	default:
		if !allHaveRun(out, rest(func(t test) bool { return t.hasAny(needsRelease|mayBeUnable) && !t.isLeftToSoak() })) {
			return false
		}
		fmt.Fprintf(out, "make test-release has passed. It has left %d tests and the long forms to make soak, the other releases of Kafka "+
			"to make test-matrix, and Kafka's own tests to make test-kafka.\n", len(rest(func(t test) bool { return t.has(tier.Soak) })))
	}
	return true
}
