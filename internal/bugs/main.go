// Command bugs checks that the tests find bugs. It applies patches with known bugs to copies of the source tree and
// runs the tests of each level there.
//
// Each bug is a patch of product code under internal/bugs/patches. The patch starts with comment lines that describe
// the bug. Create one with
//
//	git diff -U2 -- planner > internal/bugs/patches/NAME.patch
//
// and add the comment. The exit code is 0 if at least one test level finds each bug and the unchanged tree passes.
//
//	go run ./internal/bugs [-only NAME,…] [-rung NAME] [-first]
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// workers is how many copies are tested at a time: the number of cores of the smallest machine.
const workers = 2

// noBug is the name of the unchanged tree, which has to pass all tests.
const noBug = "(no bug)"

func main() {
	only := flag.String("only", "", "test only the bugs with these comma-separated `names`")
	level := flag.String("rung", "", "run only the test level with this `name`")
	first := flag.Bool("first", false, "stop at the first test level that finds a bug, and repeat no seed: many times faster")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	ok, err := run(ctx, *only, *level, *first)
	if err != nil {
		fmt.Fprintln(os.Stderr, "bugs:", err)
	}
	if err != nil || !ok {
		stop()
		os.Exit(1)
	}
}

func run(ctx context.Context, only, levelName string, first bool) (ok bool, err error) {
	start := time.Now()
	root, err := findRoot(ctx)
	if err != nil {
		return false, err
	}
	patches, err := readPatches(filepath.Join(root, patchDir))
	if err != nil {
		return false, err
	}
	if only != "" {
		names := strings.Split(only, ",")
		patches = slices.DeleteFunc(patches, func(p patch) bool { return !slices.Contains(names, p.name) })
		if len(patches) != len(names) {
			return false, fmt.Errorf("found %d patches with the names %q in %s", len(patches), only, patchDir)
		}
	}
	levels := slices.DeleteFunc(availableLevels(root), func(g *testLevel) bool { return levelName != "" && g.name != levelName })
	if len(levels) == 0 {
		return false, fmt.Errorf("no test level with the name %q", levelName)
	}
	if err := findPackages(ctx, root, levels); err != nil {
		return false, err
	}
	temp, err := os.MkdirTemp("", "baton-bugs-")
	if err != nil {
		return false, err
	}
	defer func() { err = joinErr(err, os.RemoveAll(temp)) }()
	rows, err := testAll(ctx, root, temp, append([]patch{{name: noBug}}, patches...), levels, first)
	if err != nil {
		return false, err
	}
	ok = printTable(os.Stdout, rows, levels)
	fmt.Printf("took %s\n", time.Since(start).Round(time.Second))
	return ok, nil
}

func joinErr(err, other error) error {
	if err != nil {
		return err
	}
	return other
}

// testAll tests each bug in a separate copy. The results have the order of the patches.
func testAll(ctx context.Context, root, temp string, patches []patch, levels []*testLevel, first bool) ([]result, error) {
	files, err := treeFiles(ctx, root)
	if err != nil {
		return nil, err
	}
	rows := make([]result, len(patches))
	errs := make([]error, len(patches))
	todo := make(chan int)
	var wg sync.WaitGroup
	var printing sync.Mutex
	for range workers {
		wg.Go(func() {
			for i := range todo {
				dir := filepath.Join(temp, fmt.Sprint(i))
				rows[i], errs[i] = testBug(ctx, root, dir, files, patches[i], levels, first)
				printing.Lock()
				fmt.Fprintf(os.Stderr, "%d/%d %s: %s\n", i+1, len(patches), patches[i].name, rows[i].summary())
				printing.Unlock()
			}
		})
	}
	for i := range patches {
		todo <- i
	}
	close(todo)
	wg.Wait()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	for i, err := range errs {
		if err != nil {
			return nil, fmt.Errorf("%s: %w", patches[i].name, err)
		}
	}
	return rows, nil
}

// testBug tests one bug on every test level that covers the changed code. first: only until one finds it.
func testBug(ctx context.Context, root, dir string, files []string, p patch, levels []*testLevel, first bool) (result, error) {
	r := result{patch: p, outcomes: make([]outcome, len(levels))}
	if err := copyTree(root, dir, files); err != nil {
		return r, err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // the whole directory is removed at the end
	if p.file != "" {
		if out, err := apply(ctx, dir, p.file); err != nil {
			r.setupError = "patch does not apply"
			r.detail = strings.TrimSpace(out)
			return r, nil
		}
	}
	for i, g := range levels {
		if p.file != "" && !g.contains(p.packages) || first && r.isFound() {
			r.outcomes[i] = outcome{verdict: notCovered}
			continue
		}
		o := g.run(ctx, dir, !first)
		if o.verdict == buildFailed {
			r.setupError, r.detail = "did not build", o.detail
			return r, nil
		}
		r.outcomes[i] = o
	}
	return r, nil
}
