// Command bugs checks that the tests find bugs. It builds the tests of each level with a known bug, and runs them. The checkout stays as
// it is.
//
// Each bug is a patch of product code under testbed/tools/bugs/patches, and changes only function bodies and imports. The patch starts
// with comment lines that describe the bug. Create one with
//
//	git diff -U2 -- controller/planner > testbed/tools/bugs/patches/NAME.patch
//
// and add the comment. A line "# Found by: LEVEL DIRECTORY [TEST]" names the test that -first runs first; -store-hints writes it.
// The exit code is 0 if at least one test level finds each bug and the unchanged tree passes.
//
//	go run ./testbed/tools/bugs [-only NAME,…] [-rung NAME] [-first] [-store-hints]
//
// With -seeds, it measures how many seeds coresim and sim need to find each bug. -store-hints then writes the result as a line
// "# Seeds: SIMULATION TEST SEED" or "# Seeds: SIMULATION none". A line "# Replay: SIMULATION TEST SEED" names a further seed that finds
// the bug; -store-hints removes it if that is no longer so.
//
// A judge that was loosened fails no test, so -seeds -check guards against that. Its exit code is 0 if each simulation finds the same bugs
// within twice the stored seeds, and each "Replay" seed still finds its bug.
//
//	go run ./testbed/tools/bugs -seeds [-only NAME,…] [-rung coresim|sim] [-store-hints | -check]
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// noBug is the name of the unchanged tree, which has to pass the tests.
const noBug = "(no bug)"

type options struct {
	only, level       string
	first, storeHints bool
	seeds, check      bool
}

func main() {
	var o options
	flag.StringVar(&o.only, "only", "", "test only the bugs with these comma-separated `names`")
	flag.StringVar(&o.level, "rung", "", "run only the test level with this `name`")
	flag.BoolVar(&o.first, "first", false, "stop at the first test that finds a bug, and repeat no seed: many times faster")
	flag.BoolVar(&o.storeHints, "store-hints", false, "write into each patch which test has found it, for -first; with -seeds, which seed")
	flag.BoolVar(&o.seeds, "seeds", false, "measure how many seeds each simulation needs to find each bug")
	flag.BoolVar(&o.check, "check", false, "with -seeds: fail unless each simulation finds its bugs within twice the stored seeds")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ok, err := run(ctx, o)
	if err != nil {
		fmt.Fprintln(os.Stderr, "bugs:", err)
	}
	if err != nil || !ok {
		stop()
		os.Exit(1)
	}
}

// search has what the tests of all bugs share.
type search struct {
	root, temp string
	levels     []*testLevel
	imports    imports
	first      bool
}

func run(ctx context.Context, o options) (ok bool, err error) {
	if o.check && (!o.seeds || o.storeHints) || o.seeds && o.first {
		return false, errors.New("-check needs -seeds and excludes -store-hints, and -seeds excludes -first")
	}
	start := time.Now()
	s := search{first: o.first}
	if s.root, err = findRoot(ctx); err != nil {
		return false, err
	}
	all, err := readPatches(filepath.Join(s.root, patchDir))
	if err != nil {
		return false, err
	}
	patches := slices.Clone(all)
	if o.only != "" {
		names := strings.Split(o.only, ",")
		patches = slices.DeleteFunc(patches, func(p patch) bool { return !slices.Contains(names, p.name) })
		if len(patches) != len(names) {
			return false, fmt.Errorf("found %d patches with the names %q in %s", len(patches), o.only, patchDir)
		}
	}
	if s.imports, err = listImports(ctx, s.root); err != nil {
		return false, err
	}
	if s.temp, err = os.MkdirTemp("", "baton-bugs-"); err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(s.temp)) }()
	if o.seeds {
		return s.runSeedSearch(ctx, o, all, patches)
	}
	s.levels = slices.DeleteFunc(allLevels(), func(g *testLevel) bool { return o.level != "" && g.name != o.level })
	if len(s.levels) == 0 {
		return false, fmt.Errorf("no test level with the name %q", o.level)
	}
	rows := s.testAll(ctx, patches)
	unchanged := s.testUnchanged(ctx, rows)
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	ok = printTable(os.Stdout, append([]result{unchanged}, rows...), s.levels)
	fmt.Printf("took %s\n", time.Since(start).Round(time.Second))
	for _, r := range rows {
		if h, changed := r.newHint(); changed && o.storeHints {
			err = errors.Join(err, r.patch.storeHint(h))
		}
	}
	return ok, err
}

// concurrently calls f with 0 to n-1. It has more workers than there are cores, because some tests mostly wait.
func concurrently(n int, f func(i int)) {
	var next atomic.Int64
	var wg sync.WaitGroup
	for range 3 * cap(cores) {
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				f(i)
			}
		})
	}
	wg.Wait()
}

// testAll tests each bug. The results have the order of the patches.
func (s *search) testAll(ctx context.Context, patches []patch) []result {
	rows := make([]result, len(patches))
	concurrently(len(patches), func(i int) {
		p := patches[i]
		trials := s.imports.trials(s.levels, p.packages)
		if s.first {
			trials = likeliestFirst(trials, p)
		}
		if rows[i] = s.test(ctx, p, trials); ctx.Err() == nil {
			fmt.Fprintf(os.Stderr, "%d/%d %s: %s\n", i+1, len(patches), p.name, rows[i].summary())
		}
	})
	return rows
}

// testUnchanged runs the tests without a bug, because a test that always fails would seem to find every bug. With -first, it runs only
// the tests that have found one.
func (s *search) testUnchanged(ctx context.Context, bugs []result) result {
	trials := s.imports.trials(s.levels, nil)
	if s.first {
		trials = nil
		for _, r := range bugs {
			if t, ok := r.finder(); ok && !slices.Contains(trials, t) {
				trials = append(trials, t)
			}
		}
	}
	all := s.newResult(patch{name: noBug})
	var mu sync.Mutex
	concurrently(len(s.levels), func(i int) {
		r := s.test(ctx, all.patch, slices.DeleteFunc(slices.Clone(trials), func(t trial) bool { return t.level != s.levels[i] }))
		mu.Lock()
		defer mu.Unlock()
		if all.outcomes[i] = r.outcomes[i]; r.setupError != "" {
			all.setupError, all.detail = r.setupError, r.detail
		}
	})
	return all
}

func (s *search) newResult(p patch) result {
	return result{patch: p, outcomes: slices.Repeat([]outcome{{verdict: notCovered}}, len(s.levels))}
}

// test runs trials with one bug: those of each level until one fails, and with -first, none after the first failure.
func (s *search) test(ctx context.Context, p patch, trials []trial) result {
	r := s.newResult(p)
	w, err := newTree(s.root, s.temp)
	if err != nil {
		r.setupError, r.detail = "no temporary directory", err.Error()
		return r
	}
	defer w.close() //nolint:errcheck // the whole directory is removed at the end
	if p.file != "" {
		if err := w.plant(ctx, p); err != nil {
			r.setupError, r.detail = "patch does not apply", err.Error()
			return r
		}
	}
	for _, t := range trials {
		o := &r.outcomes[slices.Index(s.levels, t.level)]
		if o.verdict == found || s.first && r.isFound() {
			continue
		}
		if *o = w.try(ctx, t, !s.first); o.verdict == buildFailed {
			r.setupError, r.detail = "did not build", o.detail
			break
		}
	}
	return r
}
