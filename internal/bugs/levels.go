package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// testLevel is one kind of test.
type testLevel struct {
	name    string
	targets []string // directories of its packages
	env     []string
	limit   time.Duration
	// For a simulation: the test that runs many seeds, and the arguments for repeating one, to which -seed=N is
	// added.
	seeds      string
	replayArgs []string

	// coveredPackages are the packages whose bugs this level should find. nil means all packages that its tests
	// import.
	coveredPackages []string
}

// allLevels returns the test levels, fastest first.
func allLevels() []*testLevel {
	return []*testLevel{
		{name: "exhaustive", targets: []string{"isr", "partition", "recovery"}, limit: time.Minute},
		{name: "scenarios", targets: []string{"planner", "planner/internal/outbox"}, limit: time.Minute},
		{name: "recordings", targets: []string{"whatif/compare"}, env: []string{"GOFLAGS=-run=^TestRecordings$"}, coveredPackages: []string{"partition", "planner"}, limit: time.Minute},
		{name: "coresim", targets: []string{"planner/internal/coresim"}, seeds: "^TestSeeds$",
			env: []string{"BATON_SIM_SEEDS=500"}, limit: 2 * time.Minute, replayArgs: []string{"-test.run=^TestSeed$"}},
		{name: "unit", targets: []string{"controller", "node", "channel", "internal/refusal"}, coveredPackages: []string{"controller", "node", "channel", "internal/refusal"}, limit: 40 * time.Second},
		{name: "server", targets: []string{"server"}, coveredPackages: []string{"server"}, limit: 2 * time.Minute},
		{name: "zkstore", targets: []string{"zkstore"}, coveredPackages: []string{"zkstore"}, limit: 2 * time.Minute},
		{name: "sim", targets: []string{"sim"}, seeds: "^TestSeeds$",
			env: []string{"BATON_SIM_SEEDS=300"}, limit: 3 * time.Minute, replayArgs: []string{"-test.run=^TestSeeds$", "-seeds=1"}},
		{name: "conflicts", targets: []string{"sim"}, seeds: "^TestConflicts$", coveredPackages: []string{"zkstore", "planner", "controller"},
			limit: 2 * time.Minute, replayArgs: []string{"-test.run=^TestConflicts$", "-seeds=1"}},
		{name: "crash", targets: []string{"sim"}, seeds: "^TestCrashPoints$",
			env: []string{"BATON_SIM_POINTS=250"}, limit: 4 * time.Minute, replayArgs: []string{"-test.run=^TestCrashPoints$"}},
		{name: "images", targets: []string{"sim"}, seeds: "^TestImages$", coveredPackages: []string{"zkstore"},
			env: []string{"BATON_IMAGE_SEEDS=192"}, limit: 4 * time.Minute, replayArgs: []string{"-test.run=^TestImages$", "-seeds=1"}},
		{name: "large", targets: []string{"sim"}, seeds: "^TestLargeChanges$", coveredPackages: []string{"zkstore"},
			limit: 4 * time.Minute, replayArgs: []string{"-test.run=^TestLargeChanges$", "-seeds=1"}},
		{name: "budget", targets: []string{"sim"}, env: []string{"GOFLAGS=-run=^TestBudget$"}, coveredPackages: []string{"zkstore", "channel"}, limit: 2 * time.Minute},
		{name: "answers", targets: []string{"whatif", "explain"}, coveredPackages: []string{"whatif", "snapshot", "explain"}, limit: time.Minute},
		{name: "foretold", targets: []string{"sim"}, seeds: "^TestWhatIf$", coveredPackages: []string{"whatif", "snapshot"}, env: []string{"BATON_WHATIF_SEEDS=60"},
			limit: 3 * time.Minute, replayArgs: []string{"-test.run=^TestWhatIf$", "-seeds=1"}},
	}
}

// availableLevels returns the test levels whose tests exist in this tree.
func availableLevels(root string) []*testLevel {
	return slices.DeleteFunc(allLevels(), func(g *testLevel) bool {
		return slices.ContainsFunc(g.targets, func(d string) bool {
			tests, _ := filepath.Glob(filepath.Join(root, d, "*_test.go"))
			return len(tests) == 0
		})
	})
}

// findPackages determines which packages the tests of each level import. Tests that do not import the changed package
// cannot find the bug.
func findPackages(ctx context.Context, root string, levels []*testLevel) error {
	for _, g := range levels {
		if g.coveredPackages != nil {
			continue
		}
		cmd := exec.CommandContext(ctx, "go", append([]string{"list", "-deps", "-test", "-f", "{{.ImportPath}}"}, g.packages()...)...)
		cmd.Dir = root
		out, err := cmd.Output()
		if err != nil {
			return fmt.Errorf("cannot list the packages of test level %s: %w", g.name, err)
		}
		for line := range strings.Lines(string(out)) {
			pkg, _, _ := strings.Cut(strings.TrimSpace(line), " ") // "p [p.test]" is package p as compiled for its tests
			if dir, ours := strings.CutPrefix(pkg, "baton/"); ours {
				g.coveredPackages = append(g.coveredPackages, dir)
			}
		}
	}
	return nil
}

func (g *testLevel) contains(dirs []string) bool {
	return slices.ContainsFunc(dirs, func(d string) bool { return slices.Contains(g.coveredPackages, d) })
}

func (g *testLevel) packages() []string {
	out := make([]string, len(g.targets))
	for i, d := range g.targets {
		out[i] = "./" + d
	}
	return out
}

type verdict string

const (
	found       verdict = "found"
	notFound    verdict = "not found"
	notCovered  verdict = "-" // the level does not cover the changed code, or was not needed
	buildFailed verdict = "does not build"
)

// outcome is the result of one test level for one bug.
type outcome struct {
	verdict        verdict
	detail         string // the first failure
	timedOut       bool   // found only by the timeout
	seed           string // the failing seed of a simulation
	replays        int    // number of times that the seed was repeated
	replayFailures int    // how many of these runs failed
}

var (
	seedOf    = regexp.MustCompile(`-seed[= ](\d+)`)
	buildFail = regexp.MustCompile(`\[(build|setup) failed\]`)
	running   = regexp.MustCompile(`running tests:\s+(\S+)`)
	failure   = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)|^(panic: .*|fatal error: .*)`)
)

// command runs a program in a copy, on one core, because each worker has one.
func command(ctx context.Context, dir string, limit time.Duration, env []string, name string, args ...string) (string, error) {
	// Tests have their own timeout. This one is for everything else, such as the build.
	ctx, cancel := context.WithTimeout(ctx, limit+5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	cmd.WaitDelay = 5 * time.Second
	cmd.Env = append(append(os.Environ(), "GOMAXPROCS=1", "GOFLAGS=", "GOWORK=off"), env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// build has the flags of go test. With -trimpath, copies share the build cache.
var build = []string{"test", "-trimpath", "-vet=off"}

// run runs the tests of this level in the copy in dir. replay: a failing seed is repeated.
func (g *testLevel) run(ctx context.Context, dir string, replay bool) outcome {
	if g.replayArgs != nil {
		return g.simulate(ctx, dir, replay)
	}
	args := append(slices.Clone(build), "-count=1", "-short", "-failfast", "-timeout", g.limit.String())
	out, err := command(ctx, dir, g.limit, g.env, "go", append(args, g.packages()...)...)
	return outcomeOf(out, err)
}

func outcomeOf(out string, err error) outcome {
	var exit *exec.ExitError
	switch {
	case err == nil:
		return outcome{verdict: notFound}
	case !errors.As(err, &exit) || buildFail.MatchString(out):
		return outcome{verdict: buildFailed, detail: out}
	}
	return outcome{verdict: found, detail: firstFailure(out), timedOut: strings.Contains(out, "panic: test timed out")}
}

// maxReplays is how often a failing seed is repeated, each time in a new process.
const maxReplays = 20

// simulate builds the simulation once, runs its seeds, and repeats a failing one.
func (g *testLevel) simulate(ctx context.Context, dir string, replay bool) outcome {
	binary := filepath.Join(dir, "simulation.test")
	if out, err := command(ctx, dir, g.limit, nil, "go", append(slices.Clone(build), "-c", "-o", binary, g.packages()[0])...); err != nil {
		return outcome{verdict: buildFailed, detail: out}
	}
	in := filepath.Join(dir, g.targets[0])
	flags := []string{"-test.short", "-test.failfast", "-test.timeout", g.limit.String()}
	env := append(slices.Clone(g.env), "TMPDIR="+dir) // for traces
	out, err := command(ctx, in, g.limit, env, binary, slices.Concat(flags, []string{"-test.run", g.seeds})...)
	o := outcomeOf(out, err)
	m := seedOf.FindStringSubmatch(out)
	if o.verdict != found || m == nil || !replay {
		return o
	}
	o.seed = m[1]
	for range maxReplays {
		o.replays++
		args := slices.Concat(flags, g.replayArgs, []string{"-seed=" + o.seed})
		if _, err := command(ctx, in, g.limit, env, binary, args...); err != nil {
			o.replayFailures++
		}
	}
	return o
}

// firstFailure returns the name of a test that timed out, else of the most specific subtest of the first failed test,
// else the panic.
func firstFailure(out string) string {
	if m := running.FindStringSubmatch(out); m != nil {
		return m[1] + " timed out"
	}
	name := ""
	for _, m := range failure.FindAllStringSubmatch(out, -1) {
		switch {
		case m[2] != "" && name == "":
			return m[2]
		case m[1] != "" && (name == "" || strings.HasPrefix(m[1], name+"/")):
			name = m[1]
		}
	}
	return name
}
