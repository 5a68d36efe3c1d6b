package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// simulation is a package whose tests run seeds.
type simulation struct {
	name, dir string
	families  []family
	// selects returns the flags and the environment with which its tests run some seeds.
	selects func(first, count uint64) (flags, env []string)
}

// family is a test that runs seeds of one kind.
type family struct {
	test  string
	limit uint64 // the last seed that a measurement tries
	// subtests: a subtest is named by its seed. In other families, such a number can be that of a shard.
	subtests bool
}

// allSimulations returns the simulations. The limits keep the cost of a bug that is not found below 15 s of processor time in coresim, and
// below 45 s in sim.
func allSimulations() []*simulation {
	return []*simulation{
		{name: "coresim", dir: "testbed/planner/coresim",
			families: []family{{test: "TestSeeds", limit: 128}, {test: "TestSuspicions", limit: 128}, {test: "TestStalls", limit: 96},
				{test: "TestForget", limit: 96}, {test: "TestGaps", limit: 64}, {test: "TestNewerEpochs", limit: 64}, {test: "TestJobs", limit: 40},
				{test: "TestUnreadableStates", limit: 64}, {test: "TestUncleanRecoveries", limit: 64}, {test: "TestCutoff", limit: 128},
				{test: "TestMixed", limit: 256}},
			selects: func(first, count uint64) (flags, env []string) {
				return []string{fmt.Sprint("-first=", first)}, []string{fmt.Sprint("BATON_SIM_SEEDS=", count), "GOGC=1000"}
			}},
		{name: "sim", dir: "testbed/sim",
			families: []family{{test: "TestSeeds", limit: 24}, {test: "TestCombinedSeeds", limit: 12}, {test: "TestUnattendedSeeds", limit: 8},
				{test: "TestStallSeeds", limit: 16, subtests: true}, {test: "TestSlowSeeds", limit: 4}, {test: "TestRestoreSeeds", limit: 8}},
			selects: func(first, count uint64) (flags, env []string) {
				return []string{fmt.Sprint("-seed=", first), fmt.Sprint("-seeds=", count)}, nil
			}},
	}
}

// family returns the family of a test that parseFigure has accepted.
func (s *simulation) family(test string) family {
	return s.families[slices.IndexFunc(s.families, func(f family) bool { return f.test == test })]
}

// seedRange is some seeds of a family, from first to last inclusive.
type seedRange struct {
	family
	first, last uint64
}

// finding is a range that has failed. It is one seed, unless the test ended without naming it.
type finding struct {
	seedRange
	message string
}

// A bug can make a seed endless. The limit of processor time does not depend on how busy the machine is, and also ends child processes.
// The time-out is for a deadlock.
const (
	rangeProcessorSeconds = 60
	rangeTimeout          = 10 * time.Minute
)

// runSeeds runs a range with one bug, which may be noBug. It returns nil if no seed fails.
func (w *tree) runSeeds(ctx context.Context, s *simulation, bug string, r seedRange) (*finding, error) {
	defer takeCore()()
	flags, env := s.selects(r.first, r.last-r.first+1)
	args := append([]string{"-c", fmt.Sprintf(`ulimit -t %d && exec "$@"`, rangeProcessorSeconds), "sh", w.binaries[s.dir],
		"-test.failfast", "-test.timeout=" + rangeTimeout.String(), "-test.run=^" + r.test + "$"}, flags...)
	env = append(env, bugVariable+"="+bug, "TMPDIR="+w.temp) // for traces
	out, err := command(ctx, filepath.Join(w.root, s.dir), rangeTimeout, env, "sh", args...)
	exit, failed := errors.AsType[*exec.ExitError](err)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil && !failed:
		return nil, err
	case err == nil && strings.Contains(out, "no tests to run"):
		return nil, fmt.Errorf("%s has no test %s", s.dir, r.test)
	case err == nil:
		return nil, nil
	}
	if f := r.lowestFailure(out); f != nil {
		return f, nil
	}
	switch {
	case !exit.Exited():
		return &finding{r, "it was killed, probably at the limit of its processor time"}, nil
	case !strings.Contains(out, "--- FAIL"):
		return nil, fmt.Errorf("cannot run %s of %s: %w\n%s", r.test, s.dir, err, out)
	}
	return nil, nil // the test has only missed a situation that it expects of many seeds
}

var (
	seedLine    = regexp.MustCompile(`\bseed (\d+): (.*)`)
	seedSubtest = regexp.MustCompile(`--- FAIL: \w+/(\d+) .*\s*(.*)`)
	crashLine   = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)
)

// lowestFailure returns the lowest seed that the output of a failed test names. After a panic or a time-out without a seed, it returns the
// whole range, and otherwise nil.
func (r seedRange) lowestFailure(out string) (lowest *finding) {
	matches := seedLine.FindAllStringSubmatch(out, -1)
	if r.subtests {
		matches = append(matches, seedSubtest.FindAllStringSubmatch(out, -1)...)
	}
	for _, m := range matches {
		seed, err := strconv.ParseUint(m[1], 10, 64)
		if err == nil && r.first <= seed && seed <= r.last && (lowest == nil || seed < lowest.last) {
			lowest = &finding{seedRange{r.family, seed, seed}, m[2]}
		}
	}
	if crash := crashLine.FindString(out); lowest == nil && crash != "" {
		return &finding{r, crash}
	}
	return lowest
}
