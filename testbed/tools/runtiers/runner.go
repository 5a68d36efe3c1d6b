package main

// This file starts the steps.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"baton/testbed/kit/tier"
)

// runner runs steps in a checkout.
type runner struct {
	root, module string
	goCommand    string
	self         string // this program
	packages     []*testPackage
	untested     []string // the packages without tests
	only         string   // a pattern that replaces the names which a step selects
	resumeFile   string   // gets the results after each test; empty if the run cannot be resumed

	mu      sync.Mutex // guards the fields below, because one step runs in the background
	out     io.Writer
	results *results
}

// logDir has the full output of each step of go test.
const logDir = ".cache/tests"

// runAll runs each step that has not passed yet, also after another one has failed.
func (r *runner) runAll(ctx context.Context, steps []step) {
	var background sync.WaitGroup
	defer background.Wait()
	for i, s := range steps {
		if i > 0 && s.in != steps[i-1].in {
			background.Wait()
		}
		switch {
		case ctx.Err() != nil:
			return
		case s.background:
			background.Go(func() { r.runStep(ctx, s) })
		default:
			r.runStep(ctx, s)
		}
	}
}

// update changes results or prints. It saves the results if change returns true.
func (r *runner) update(change func() bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if change() && r.resumeFile != "" {
		if err := r.results.save(r.resumeFile); err != nil {
			fmt.Fprintf(r.out, "cannot save the results, so a resumed run repeats more: %v\n", err)
		}
	}
}

// Write prints the output of a target of make.
func (r *runner) Write(text []byte) (n int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.out.Write(text)
}

func (r *runner) runStep(ctx context.Context, s step) {
	var found *result
	r.update(func() bool {
		if found = r.results.Steps[s.String()]; found == nil {
			found = &result{}
			r.results.Steps[s.String()] = found
		}
		return false
	})
	if found.Passed {
		fmt.Fprintf(r, "=== %v has passed in an earlier run\n", s)
		return
	}
	fmt.Fprintf(r, "=== %v\n", s)
	start := time.Now()
	var err error
	if s.make != "" {
		cmd := r.command(ctx, s, append([]string{"make", "--no-print-directory", s.make}, s.flags...)...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, r, r // make tools may ask for sudo
		err = cmd.Run()
	} else {
		err = r.goTest(ctx, s, found)
	}
	if err != nil {
		fmt.Fprintf(r, "%v: FAIL: %v\n", s, err)
	}
	r.update(func() bool {
		found.Passed, found.Took = err == nil, found.Took+time.Since(start)
		return true
	})
}

func (r *runner) hasFailedSeed(found *result) bool {
	return slices.ContainsFunc(r.packages, func(p *testPackage) bool {
		return slices.ContainsFunc(p.tests, func(t test) bool { return found.staysFailed(p.dir, t) })
	})
}

func (r *runner) command(ctx context.Context, s step, argv ...string) *exec.Cmd {
	if s.background {
		// With a higher priority it would end early, and leave the cores idle while the last steps wait for their clocks.
		argv = append([]string{"nice", "-n", "19"}, argv...)
	}
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir = r.root
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGINT) }, time.Minute
	return cmd
}

func (r *runner) goTest(ctx context.Context, s step, found *result) (err error) {
	if r.hasFailedSeed(found) {
		err = errors.New("a test with new seeds has failed in an earlier run of the same source, and stays failed")
	}
	ran := false
	for _, packages := range batches(s, r.packages) {
		if args := r.testArgs(s, packages, found); args != nil {
			ran, err = true, errors.Join(err, r.goTestOnce(ctx, s, args, found))
		}
	}
	if ran && err == nil && r.only != "" && found.count(passed)+found.count(unable) == 0 {
		return fmt.Errorf("no test matches %s", r.only)
	}
	return err
}

func (r *runner) goTestOnce(ctx context.Context, s step, args []string, found *result) error {
	name := filepath.Join(logDir, s.String()+".log")
	mode := os.O_TRUNC
	if len(found.Packages) > 0 {
		mode = os.O_APPEND
	}
	log, err := os.OpenFile(filepath.Join(r.root, name), os.O_CREATE|os.O_WRONLY|mode, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := r.command(ctx, s, append([]string{r.goCommand}, args...)...)
	// go test does not pass a signal on to its tests, so they get a process group of their own, and the signal goes to all of it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.Env = slices.Concat(r.environment(s), os.Environ(), []string{"BATON_TIER=" + s.size.String()}, s.env)
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = r
	if err := cmd.Start(); err != nil {
		return err
	}
	read := reader{step: s, module: r.module, result: found, log: log, out: r.out, output: map[string]map[string][]event{},
		clocks: map[[2]string]clock{}, isInterrupted: func() bool { return ctx.Err() != nil }}
	readErr := read.readAll(events, r.update)
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("go test: %w; %s has the full output", err, name)
	}
	return readErr
}

// environment returns the variables of a step that a person's own override.
func (r *runner) environment(s step) (env []string) {
	// The race detector would sleep for a second at the end of each process.
	env = append(env, "GORACE=atexit_sleep_ms=0")
	if s.in > tier.First {
		env = append(env, "CI=true") // a missing tool is a failure
	}
	// Fewer garbage collections save a quarter of the processor time. A Baton on real Kafka keeps the settings of production.
	startsKafka := slices.ContainsFunc(r.packages, func(p *testPackage) bool {
		return s.size > tier.First && p.isE2E() && slices.ContainsFunc(p.tests, func(t test) bool { return s.takes(p, t) })
	})
	if !startsKafka {
		env = append(env, "GOGC=400")
	}
	return env
}
