// Command runtiers runs the steps of the test tiers for the Makefile. It goes on after a failure, and ends with a table of results.
//
//	go run ./testbed/tools/runtiers [flags] NAME...
//
// A name is a step of steps.go, or one of the tiers first, ci and release, which stands for the steps that this tier adds. The
// name soak stands for the steps of make soak.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"baton/testbed/kit/tier"
)

func main() {
	if len(os.Args) > 2 && os.Args[1] == timedCommand {
		os.Exit(runTimed(os.Args[2:]))
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, ".", os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// errFailed ends a run whose report has a failure.
var errFailed = errors.New("the tests have failed")

// request is the command line.
type request struct {
	options
	names           []string
	goCommand, only string
	listMark        string
	resume, fixed   bool
}

func parse(args []string) (q request, err error) {
	flags := flag.NewFlagSet("run", flag.ContinueOnError)
	flags.StringVar(&q.goCommand, "go", "go", "the go command")
	flags.StringVar(&q.only, "run", "", "run the tests that match this pattern, in the packages that a step selects")
	flags.StringVar(&q.listMark, "marked", "", "run nothing, and print a pattern of the tests with this mark")
	flags.BoolVar(&q.resume, "resume", false, "leave out what has passed in an unfinished run of the same source")
	flags.Uint64Var(&q.seed, "seed", 0, "the first seed of the last tier; by default a random one")
	flags.BoolVar(&q.fixed, "fixed-seeds", false, "run fixed seeds and the short forms of stories in the last tier, too")
	flags.StringVar(&q.javaClient, "java-client", "", "the release of the newest Java client")
	kafkas := flags.String("kafkas", "", "the releases of Kafka in the matrix, separated by spaces")
	if err := flags.Parse(args); err != nil {
		return q, err
	}
	q.names, q.kafkas = flags.Args(), strings.Fields(*kafkas)
	if len(q.names) == 0 && q.listMark == "" {
		return q, errors.New("expected the name of a tier or a step")
	}
	return q, nil
}

func run(ctx context.Context, root string, args []string, out io.Writer) error {
	q, err := parse(args)
	if err != nil {
		return err
	}
	files, err := readSources(root)
	if err != nil {
		return err
	}
	packages := packagesOf(files)
	if q.listMark != "" {
		return printMarked(out, packages, tier.Mark(q.listMark))
	}
	r, err := newRunner(ctx, root, q, packages, out)
	if err != nil {
		return err
	}
	r.untested = untestedOf(files, packages)
	q.seed = r.results.Seed
	steps, err := choose(allSteps(q.options), q.names)
	if err != nil {
		return err
	}
	last, start := steps[len(steps)-1].in, time.Now()
	isRelease := slices.Contains(q.names, tier.Release.String())
	if isRelease {
		fmt.Fprintln(out, needsCI)
	}
	if last == tier.Release && q.seed != 0 {
		fmt.Fprintf(out, "The first seed is %d; SEED=%d runs the same seeds again.\n", q.seed, q.seed)
	}
	r.runAll(ctx, steps)
	ok := report(out, steps, r.results)
	if q.only == "" && q.seed != 0 && slices.ContainsFunc(steps, func(s step) bool { return s.name == seedsStep }) {
		ok = judgeSeeds(out, q.seed, r.results.Steps[seedsStep]) && ok
	}
	if isRelease {
		fmt.Fprintf(out, "This run has taken %v. The limit on two cores is %.0f minutes.\n", time.Since(start).Round(time.Second),
			releaseLimit.Minutes())
	}
	if ok && q.only == "" && slices.Contains(q.names, soakName) {
		ok = allHaveRun(out, notPassed(steps, packages, r.results, test.isLeftToSoak))
	}
	if ok && q.only == "" && slices.Contains(q.names, last.String()) {
		ok = conclude(out, last, steps, packages, r.results)
	}
	if isRelease {
		fmt.Fprintln(out, needsCI)
	}
	switch {
	case !ok && q.resume:
		return fmt.Errorf("%w; until the source changes, the same command only runs what has not passed", errFailed)
	case !ok:
		return errFailed
	case q.resume:
		return os.Remove(r.resumeFile)
	}
	return nil
}

func newRunner(ctx context.Context, root string, q request, packages []*testPackage, out io.Writer) (*runner, error) {
	r := &runner{root: root, goCommand: q.goCommand, packages: packages, only: q.only, out: out}
	list := exec.CommandContext(ctx, q.goCommand, "list", "-m")
	list.Dir, list.Stderr = root, os.Stderr
	module, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("cannot find the module: %w", err)
	}
	r.module = strings.TrimSpace(string(module))
	if r.self, err = os.Executable(); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Join(root, logDir), 0o755); err != nil {
		return nil, err
	}
	r.results = &results{Steps: map[string]*result{}}
	if !q.fixed {
		r.results.Seed = cmp.Or(q.seed, 1+rand.Uint64N(1<<24))
	}
	if !q.resume {
		return r, nil
	}
	r.resumeFile = filepath.Join(root, logDir, resumeName(q.names))
	if r.results.Inputs, err = hashInputs(ctx, root, fmt.Sprint(q.names, q.kafkas), q.javaClient, q.only); err != nil {
		return nil, err
	}
	earlier, err := loadResults(r.resumeFile, r.results.Inputs)
	if earlier != nil && (q.seed == 0 || q.seed == earlier.Seed) {
		fmt.Fprintf(out, "Resuming an earlier run of the same source. Delete %s to start again.\n", r.resumeFile)
		r.results = earlier
		earlier.reopenSkipped()
	}
	return r, err
}

// resumeName returns the file for the results of a run. make test-seeds must not overwrite those of an unfinished make test-release.
func resumeName(names []string) string { return "results-" + names[len(names)-1] + ".json" }

func printMarked(out io.Writer, packages []*testPackage, mark tier.Mark) error {
	var names []string
	for _, p := range packages {
		for _, t := range p.tests {
			if t.has(mark) {
				names = append(names, t.name)
			}
		}
	}
	if len(names) == 0 {
		return fmt.Errorf("no test has the mark tier.%s", mark)
	}
	_, err := fmt.Fprintln(out, pattern(names))
	return err
}
