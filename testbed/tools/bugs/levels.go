package main

import (
	"context"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// testLevel is one kind of test.
type testLevel struct {
	name string
	// targets are the directories of its packages. With "/..." at the end, a target includes the packages below it.
	targets []string
	// covers are the directories whose bugs this level should find, written like targets. nil means all that its tests import.
	covers []string
	tests  string // a pattern; empty for all tests
	skip   string // a pattern
	args   []string
	limit  time.Duration
	waits  bool // its tests mostly wait, so they need no core of their own

	// For a simulation: the variable that sets its number of seeds, the number in a quick and in a full run, and the arguments for
	// repeating one seed, to which -seed=N is added.
	seeds      string
	few, all   int
	replayArgs []string
}

// allLevels returns the test levels, fastest first.
func allLevels() []*testLevel {
	shell := []string{"controller", "node/...", "kafka/channel", "internal/refusal"}
	sim, zkstore := []string{"testbed/sim"}, []string{"zkstore/..."}
	const planner, whatif, snapshot = "controller/planner/...", "analysis/whatif", "analysis/snapshot"
	return []*testLevel{
		{name: "exhaustive", targets: []string{"isr/...", "partition/..."}, limit: time.Minute},
		{name: "scenarios", targets: []string{planner}, limit: time.Minute},
		{name: "answers", targets: []string{whatif, "analysis/explain"},
			covers: []string{whatif, snapshot, "analysis/explain", "analysis/verdict"}, limit: time.Minute},
		{name: "recordings", targets: []string{"analysis/compare"}, tests: "^TestRecordings$", covers: []string{"partition", planner},
			limit: time.Minute},
		{name: "coresim", targets: []string{"testbed/planner/coresim"}, tests: "^TestSeeds$", limit: 2 * time.Minute,
			seeds: "BATON_SIM_SEEDS", all: 500, replayArgs: []string{"-test.run=^TestSeed$"}},
		{name: "forget", targets: []string{"testbed/planner/coresim"}, tests: "^TestForget$", covers: []string{planner, "partition/unclean"},
			limit: 2 * time.Minute, seeds: "BATON_SIM_SEEDS", all: 2000},
		{name: "jobs", targets: []string{"testbed/planner/coresim"}, tests: "^TestJobs$", covers: []string{planner, "cluster/job"},
			limit: 2 * time.Minute, seeds: "BATON_SIM_SEEDS", all: 500},
		{name: "unit", targets: shell, covers: shell, limit: time.Minute, waits: true},
		{name: "server", targets: []string{"kafka/server/..."}, covers: []string{"kafka/server/..."}, limit: 2 * time.Minute, waits: true},
		{name: "zkstore", targets: zkstore, covers: zkstore, limit: 2 * time.Minute, waits: true},
		{name: "sim", targets: sim, tests: "^TestSeeds$", limit: 10 * time.Minute,
			seeds: "BATON_SIM_SEEDS", few: 40, all: 300, replayArgs: []string{"-test.run=^TestSeeds$", "-seeds=1"}},
		{name: "conflicts", targets: sim, tests: "^TestConflicts$",
			covers: []string{"zkstore/...", planner, "controller"},
			limit:  2 * time.Minute, args: []string{"-seeds=30"}, replayArgs: []string{"-test.run=^TestConflicts$", "-seeds=1"}},
		{name: "budget", targets: sim, tests: "^TestBudget$", covers: []string{"zkstore/...", "kafka/channel"}, limit: 2 * time.Minute},
		{name: "situations", targets: sim, skip: "^Test(Seeds|Conflicts|Budget|CrashPoints|Images|LargeChanges|WhatIf)$",
			covers: append([]string{planner}, shell...), limit: 3 * time.Minute},
		{name: "crash", targets: sim, tests: "^TestCrashPoints$", limit: 4 * time.Minute,
			seeds: "BATON_SIM_POINTS", few: 30, all: 250, replayArgs: []string{"-test.run=^TestCrashPoints$"}},
		{name: "large", targets: sim, tests: "^TestLargeChanges$", covers: zkstore, limit: 4 * time.Minute,
			seeds: "BATON_IMAGE_SEEDS", few: 20, all: 60, replayArgs: []string{"-test.run=^TestLargeChanges$", "-seeds=1"}},
		{name: "images", targets: sim, tests: "^TestImages$", covers: zkstore, limit: 4 * time.Minute,
			seeds: "BATON_IMAGE_SEEDS", few: 24, all: 192, replayArgs: []string{"-test.run=^TestImages$", "-seeds=1"}},
		{name: "foretold", targets: sim, tests: "^TestWhatIf$", covers: []string{whatif, snapshot}, limit: 3 * time.Minute,
			seeds: "BATON_WHATIF_SEEDS", all: 60, replayArgs: []string{"-test.run=^TestWhatIf$", "-seeds=1"}},
	}
}

// within reports whether a directory is another one, or below it.
func within(dir, other string) bool { return dir == other || strings.HasPrefix(dir, other+"/") }

func (g *testLevel) hasPackage(dir string) bool { return matches(dir, g.targets) }

func matches(dir string, targets []string) bool {
	return slices.ContainsFunc(targets, func(target string) bool {
		top, below := strings.CutSuffix(target, "/...")
		return dir == top || below && within(dir, top)
	})
}

func (g *testLevel) shouldFind(dir string) bool {
	return g.covers == nil || matches(dir, g.covers)
}

// imports has an entry for the directory of each package with tests: the directories of the packages that these tests link.
type imports map[string][]string

func listImports(ctx context.Context, root string) (imports, error) {
	cmd := exec.CommandContext(ctx, "go", "list", "-test", "-f", `{{.ImportPath}}:{{join .Deps ":"}}`, "./...")
	cmd.Dir = root
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("cannot list the packages: %w", err)
	}
	all := imports{}
	for line := range strings.Lines(string(out)) {
		paths := strings.Split(strings.TrimSpace(line), ":")
		dir, isTest := strings.CutSuffix(strings.TrimPrefix(paths[0], "baton/"), ".test")
		if !isTest {
			continue
		}
		for _, dep := range paths[1:] {
			dep, _, _ = strings.Cut(dep, " ") // "p [p.test]" is package p as compiled for its tests
			if used, ours := strings.CutPrefix(dep, "baton/"); ours {
				all[dir] = append(all[dir], used)
			}
		}
	}
	return all, nil
}

// trial is one run of a level's tests in one package.
type trial struct {
	level *testLevel
	dir   string
	test  string // only this test; empty for all tests of the level
	few   bool   // only the first seeds
}

// trials returns the runs that can find a bug in some directories, in the order of the levels. Without directories, it returns all runs.
func (all imports) trials(levels []*testLevel, changed []string) (out []trial) {
	for _, g := range levels {
		for _, dir := range slices.Sorted(maps.Keys(all)) {
			notices := func(c string) bool { return g.shouldFind(c) && slices.Contains(all[dir], c) }
			if g.hasPackage(dir) && (changed == nil || slices.ContainsFunc(changed, notices)) {
				out = append(out, trial{level: g, dir: dir})
			}
		}
	}
	return out
}

// likeliestFirst orders the trials of a bug so that one of the first is likely to find it: the test that the patch names, the tests of
// the changed package and of those above it, and the others. The long simulations get a few seeds each before any of them gets all,
// because most bugs show in the first seeds. Every trial stays in the list.
func likeliestFirst(trials []trial, p patch) []trial {
	var hinted, own, above, others, long []trial
	for _, t := range trials {
		switch {
		case t.level.name == p.hint.level && t.dir == p.hint.dir:
			if p.hint.test == "" {
				hinted = append(hinted, t)
				continue
			}
			hinted = append(hinted, trial{level: t.level, dir: t.dir, test: p.hint.test})
			long = append(long, t)
		case slices.Contains(p.packages, t.dir):
			own = append(own, t)
		case slices.ContainsFunc(p.packages, func(changed string) bool { return within(changed, t.dir) }):
			above = append(above, t)
		case t.level.few > 0:
			others, long = append(others, trial{level: t.level, dir: t.dir, few: true}), append(long, t)
		default:
			others = append(others, t)
		}
	}
	return slices.Concat(hinted, own, above, others, long)
}
