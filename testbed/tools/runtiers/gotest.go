package main

// This file runs go test for a step, and reads its events.

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/testbed/kit/tier"
)

// selection returns the packages that a step still has to run, and the flags that select its tests in them. Tests that have passed are
// left out, but go test has one pattern for all packages, so a name is repeated in all of them if one needs it.
func selection(s step, packages []*testPackage, before *result) (dirs []string, run, skip []string) {
	wanted, others := map[string]bool{}, map[string]bool{}
	for _, p := range packages {
		open := func(t test) bool {
			return s.takes(p, t) && before.outcomeOf(p.dir, t.name) != passed && !before.staysFailed(p.dir, t)
		}
		if done := before.Packages[p.dir]; done != nil && done.Passed || !slices.ContainsFunc(p.tests, open) {
			continue
		}
		dirs = append(dirs, "./"+p.dir)
		for _, t := range p.tests {
			if open(t) {
				wanted[t.name] = true
			} else if t.isBenchmark() == s.benchmarks {
				others[t.name] = true
			}
		}
	}
	maps.DeleteFunc(others, func(name string, _ bool) bool { return wanted[name] })
	if len(wanted) <= len(others) { // the shorter list is easier to read, and fits into one argument
		return dirs, slices.Sorted(maps.Keys(wanted)), nil
	}
	return dirs, nil, slices.Sorted(maps.Keys(others))
}

func pattern(names []string) string { return "^(" + strings.Join(names, "|") + ")$" }

// batches returns the packages of a step, grouped for one go test each. Its one pattern would also start a test that only has the name of
// a selected one in another package. The last tier has no time for that, so such packages get into different groups there.
func batches(s step, packages []*testPackage) (groups [][]*testPackage) {
	if s.in < tier.Release {
		return [][]*testPackage{packages}
	}
	var taken []map[string]bool // whether each group runs the tests with a name
	for _, p := range packages {
		if !slices.ContainsFunc(p.tests, func(t test) bool { return s.takes(p, t) }) {
			continue
		}
		i := slices.IndexFunc(taken, func(names map[string]bool) bool {
			return !slices.ContainsFunc(p.tests, func(t test) bool {
				runs, known := names[t.name]
				return known && runs != s.takes(p, t)
			})
		})
		if i < 0 {
			i, groups, taken = len(groups), append(groups, nil), append(taken, map[string]bool{})
		}
		groups[i] = append(groups[i], p)
		for _, t := range p.tests {
			taken[i][t.name] = s.takes(p, t)
		}
	}
	return groups
}

// testArgs returns the arguments of go test, or nil if the step has nothing to run. -count=1 keeps every result out of Go's cache.
func (r *runner) testArgs(s step, packages []*testPackage, before *result) []string {
	dirs, run, skip := selection(s, packages, before)
	if s.compilesAll {
		dirs = append(dirs, r.untested...)
	}
	if len(dirs) == 0 {
		return nil
	}
	timeout := [...]string{"1h", "3h", "24h"}[s.in]
	args := slices.Concat([]string{"test", "-json", "-vet=off", "-count=1", "-timeout=" + timeout}, s.flags)
	args = append(args, fmt.Sprintf("-exec='%s' %s", r.self, timedCommand))
	chosen := "."
	if run != nil {
		chosen = pattern(run)
	}
	if r.only != "" {
		chosen = r.only
	}
	if skip != nil {
		args = append(args, "-skip="+pattern(skip))
	}
	if s.benchmarks { // with the flag -bench itself, go test would run one package at a time
		return slices.Concat(args, []string{"-run=^$"}, dirs, []string{"-args", "-test.bench=" + chosen, "-test.benchtime=1x"})
	}
	return slices.Concat(args, []string{"-run=" + chosen}, dirs)
}

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// reportedAfter is the duration from which a test that passes gets a line of its own, so that a long step shows its progress.
const reportedAfter = 30 * time.Second

// reader turns the events of one go test into a result. It prints the output of tests that fail.
type reader struct {
	step   step
	module string
	result *result
	log    io.Writer // gets all output
	out    io.Writer
	output map[string]map[string][]event // by package and by test that is running, with its subtests; "" is the package itself
	clocks map[[2]string]clock           // by package and test

	isInterrupted func() bool
}

// clock has what go test's own figure for a test gets wrong, in seconds. That figure leaves out parallel subtests, and it includes the
// wait for room for a cluster, by which the last story would be the slowest.
type clock struct{ subtests, waited float64 }

// waitedForRoom matches the line that kafka.Room logs.
var waitedForRoom = regexp.MustCompile(`room for \d+ clusters: waited (\d+) s`)

func (c *clock) add(e event) {
	if m := waitedForRoom.FindStringSubmatch(e.Output); m != nil {
		seconds, _ := strconv.ParseFloat(m[1], 64)
		c.waited += seconds
	}
	if strings.Count(e.Test, "/") == 1 {
		c.subtests += e.Elapsed
	}
}

func (c *clock) took(end event) time.Duration {
	return time.Duration(max(0, max(end.Elapsed, c.subtests)-c.waited) * float64(time.Second)).Round(time.Second)
}

func textOf(events []event) string {
	var b strings.Builder
	for _, e := range events {
		b.WriteString(e.Output)
	}
	return b.String()
}

// readAll calls locked for each event, because other steps print and save their results meanwhile.
func (r *reader) readAll(from io.Reader, locked func(handle func() (ended bool))) error {
	lines := bufio.NewReader(from)
	for {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) != nil {
			e = event{Action: "build-output", Output: string(line)}
		}
		locked(func() bool { return r.handle(e) })
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// handle reports whether a test or a package has ended.
func (r *reader) handle(e event) (ended bool) {
	fmt.Fprint(r.log, e.Output)
	if e.Action == "build-output" {
		fmt.Fprint(r.out, e.Output)
	}
	// After an interrupt, go test calls the running tests failed. A test with new seeds would then stay failed in the resumed run.
	if e.Package == "" || r.isInterrupted() {
		return false
	}
	dir := strings.TrimPrefix(e.Package, r.module+"/")
	name, _, isSubtest := strings.Cut(e.Test, "/")
	if r.output[dir] == nil {
		r.output[dir] = map[string][]event{}
	}
	c := r.clocks[[2]string{dir, name}]
	c.add(e)
	r.clocks[[2]string{dir, name}] = c
	switch e.Action {
	case "output", "run":
		if used, ok := processorTime(e.Output); ok {
			r.result.of(dir).Processor += used
		} else {
			r.output[dir][name] = append(r.output[dir][name], e)
		}
	case "pass", "fail", "skip":
		switch {
		case name == "":
			r.packageEnded(dir, e)
		case !isSubtest:
			r.testEnded(dir, name, e)
		case e.Action != "fail": // its output would hide that of a subtest which fails
			r.output[dir][name] = slices.DeleteFunc(r.output[dir][name], func(o event) bool { return o.Test == e.Test })
		}
		return !isSubtest
	}
	return false
}

func (r *reader) testEnded(dir, name string, e event) {
	output := textOf(r.output[dir][name])
	delete(r.output[dir], name)
	c := r.clocks[[2]string{dir, name}]
	o, took := passed, c.took(e)
	switch {
	case e.Action == "fail":
		o = failed
		fmt.Fprint(r.out, output)
		fmt.Fprintf(r.out, "%v: FAIL %s %s\n", r.step, dir, name)
	case e.Action == "skip" && strings.Contains(output, tier.LeftTo):
		o = left
	case e.Action == "skip":
		o = unable
		fmt.Fprintf(r.out, "%v: skipped %s %s: %s\n", r.step, dir, name, lastMessage(output))
	case took >= reportedAfter:
		fmt.Fprintf(r.out, "%v: ok   %s %s (%v)\n", r.step, dir, name, took)
	}
	p := r.result.of(dir)
	p.Tests[name], p.Took[name] = o, took
	if found := tier.SeedResultsIn(output); found != nil {
		p.Seeds[name] = found
	}
}

// lastMessage returns the last line that a test has logged.
func lastMessage(output string) string {
	for _, line := range slices.Backward(strings.Split(output, "\n")) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "--- ") {
			return line
		}
	}
	return ""
}

func (r *reader) packageEnded(dir string, e event) {
	if e.Action == "skip" { // it has no tests
		return
	}
	p := r.result.of(dir)
	p.Passed = e.Action != "fail"
	// No event ends a benchmark that passes, or a test that is running when its process ends.
	for _, name := range slices.Sorted(maps.Keys(r.output[dir])) {
		if name != "" {
			r.testEnded(dir, name, event{Action: e.Action})
		}
	}
	if p.Passed {
		fmt.Fprintf(r.out, "%v: ok   %s (%.0f s, %.1f s of processor time)\n", r.step, dir, e.Elapsed, p.Processor.Seconds())
		return
	}
	fmt.Fprint(r.out, textOf(r.output[dir][""]))
	fmt.Fprintf(r.out, "%v: FAIL %s\n", r.step, dir)
	if !slices.Contains(slices.Collect(maps.Values(p.Tests)), failed) {
		clear(p.Tests) // no test is to blame, so a resumed run has to repeat all of them
	}
}
