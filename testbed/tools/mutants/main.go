// Command mutants measures the fast tests. It draws small changes of the code at random, runs the tests with each change, and lists
// the changes that no test notices. The checkout stays as it is, because the compiler gets the changed file as an overlay.
//
//	go run ./testbed/tools/mutants [-seed N] [-n N] [-in DIR,…] [-at FILE:LINE,…] [-depth 1|2|3]
//
// The exit code is 0 if the measurement was made, however many mutants survive.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// deciding are the directories of the packages that decide.
const deciding = "partition,isr,partition/unclean,controller/planner/...,kafka/replicalogs,analysis/verdict,analysis/whatif,admin/check"

type options struct {
	root  string // the directory of the module
	seed  uint64
	n     int
	in    []string // directories, relative to root
	at    []string // FILE:LINE; if there are any, all mutants of these lines are tested
	depth int
}

func main() {
	o := options{root: "."}
	flag.Uint64Var(&o.seed, "seed", 1, "the same seed draws the same mutants from the same code")
	flag.IntVar(&o.n, "n", 40, "number of mutants")
	in := flag.String("in", deciding, "draw from the packages in these comma-separated `directories`; node/... includes those below node")
	at := flag.String("at", "", "test all mutants of these comma-separated `lines`, such as isr/isr.go:40, and draw none")
	flag.IntVar(&o.depth, "depth", allTests,
		"1 runs the tests of the package, of those above it and those that take seconds, 2 also the planner's simulation, 3 all fast tests")
	flag.Parse()
	o.in = strings.Split(*in, ",")
	if *at != "" {
		o.at = strings.Split(*at, ",")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options, out io.Writer) (err error) {
	if o.n < 1 || o.depth < quickTests || o.depth > allTests {
		return errors.New("-n must be at least 1, and -depth must be 1, 2 or 3")
	}
	t, err := newTester(ctx, o.root, o.depth)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.close()) }()
	mutants, err := draw(o, t.packages)
	if err != nil {
		return err
	}
	if o.at == nil {
		fmt.Fprintf(out, "seed %d draws %d of %d mutants\n", o.seed, min(o.n, len(mutants)), len(mutants))
	}
	wanted := o.n
	if o.at != nil {
		wanted = len(mutants)
	}
	found := func(m mutant, finder string) { fmt.Fprintf(out, "found    %s (%s)\n", m, finder) }
	tested, survivors := 0, []mutant(nil)
	for tested < wanted && len(mutants) > 0 { // further mutants take the place of those that do not compile
		batch := mutants[:min(wanted-tested, len(mutants))]
		mutants = mutants[len(batch):]
		compiled, left, err := testEach(ctx, t, batch, found)
		if err != nil {
			return err
		}
		tested, survivors = tested+compiled, append(survivors, left...)
	}
	fmt.Fprintf(out, "\nThe tests of their own packages found %d of %d mutants.\n", tested-len(survivors), tested)
	if survivors, err = t.testOthers(ctx, survivors, found); err != nil {
		return err
	}
	fmt.Fprintf(out, "\nThe tests found %d of %d mutants.\n", tested-len(survivors), tested)
	for _, m := range survivors {
		fmt.Fprintln(out, "survived:", m)
	}
	return nil
}

// testEach runs the tests of each mutant's own packages. It has two mutants for each core, because some tests mostly wait.
func testEach(ctx context.Context, t *tester, mutants []mutant, found func(mutant, string)) (compiled int, left []mutant, err error) {
	var mu sync.Mutex
	survived := map[mutant]bool{}
	workers, ctx := errgroup.WithContext(ctx)
	workers.SetLimit(2 * runtime.NumCPU())
	for _, m := range mutants {
		workers.Go(func() error {
			finder, err := t.testOwn(ctx, m)
			if errors.Is(err, errBuild) {
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			compiled++
			if survived[m] = finder == ""; finder != "" && err == nil {
				found(m, finder)
			}
			return err
		})
	}
	err = workers.Wait()
	return compiled, slices.DeleteFunc(slices.Clone(mutants), func(m mutant) bool { return !survived[m] }), err
}

// filesIn returns the source files of some directories. With "/..." at the end, a directory includes the packages below it.
func filesIn(dirs []string, packages []goPackage) (files []string, err error) {
	for _, dir := range dirs {
		before := len(files)
		for _, p := range packages {
			if matches(p.dir, dir) {
				files = append(files, p.files...)
			}
		}
		if len(files) == before {
			return nil, fmt.Errorf("no package in the directory %q", dir)
		}
	}
	return files, nil
}

// draw returns the mutants in the order in which they are tested. Each is as likely as any other, so a large package gets more.
func draw(o options, packages []goPackage) ([]mutant, error) {
	files, err := filesIn(o.in, packages)
	if err != nil {
		return nil, err
	}
	var all []mutant
	for _, file := range files {
		mutants, err := readMutants(o.root, file)
		if err != nil {
			return nil, err
		}
		all = append(all, mutants...)
	}
	if o.at == nil {
		rand.New(rand.NewPCG(o.seed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		return all, nil
	}
	for _, place := range o.at {
		if !slices.ContainsFunc(all, func(m mutant) bool { return m.place() == place }) {
			return nil, fmt.Errorf("no mutant at %q in the packages of -in", place)
		}
	}
	return slices.DeleteFunc(all, func(m mutant) bool { return !slices.Contains(o.at, m.place()) }), nil
}
