package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"
)

// tree builds and runs the tests of the checkout, with or without a bug. The compiler gets the patched files as an overlay, so it takes
// everything that the bug does not affect from the usual build cache.
type tree struct {
	root, temp string
	overlay    string            // the file that lists the patched files; empty for the unchanged tree
	binaries   map[string]string // by directory
}

// cores has a place for each core. Builds and simulations take one, so that no test times out because of the others.
var cores = make(chan struct{}, runtime.NumCPU())

func takeCore() (release func()) {
	cores <- struct{}{}
	return func() { <-cores }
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
	finder         trial  // the shortest trial that is known to fail
	timedOut       bool   // found only by the timeout
	seed           string // the failing seed of a simulation
	replays        int    // number of times that the seed was repeated
	replayFailures int    // how many of these runs failed
}

var (
	seedOf  = regexp.MustCompile(`-seed[= ](\d+)`)
	running = regexp.MustCompile(`running tests:\s+(\S+)`)
	failure = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)|^(panic: .*|fatal error: .*)`)
)

// command runs a program on one core.
func command(ctx context.Context, dir string, limit time.Duration, env []string, name string, args ...string) (string, error) {
	// Tests have their own timeout. This one is for everything else, such as the build.
	ctx, cancel := context.WithTimeout(ctx, limit+5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	cmd.WaitDelay = 5 * time.Second
	cmd.Env = append(append(cmd.Environ(), "GOMAXPROCS=1", "GOGC=400"), env...) // fewer collections save a quarter of the time
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// build returns the test binary of a directory, which the levels of that directory share.
func (w *tree) build(ctx context.Context, dir string) (binary string, err error) {
	if binary, ok := w.binaries[dir]; ok {
		return binary, nil
	}
	defer takeCore()()
	binary = filepath.Join(w.temp, fmt.Sprintf("%d.test", len(w.binaries)))
	out, err := command(ctx, w.root, 0, nil, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay="+w.overlay, "-o", binary, "./"+dir)
	if err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	w.binaries[dir] = binary
	return binary, nil
}

// maxReplays is how often a failing seed is repeated, each time in a new process.
const maxReplays = 20

// try runs a trial until its first failure. replay: a failing seed is repeated.
func (w *tree) try(ctx context.Context, t trial, replay bool) outcome {
	binary, err := w.build(ctx, t.dir)
	if err != nil {
		return outcome{verdict: buildFailed, detail: err.Error()}
	}
	g := t.level
	if !g.waits {
		defer takeCore()()
	}
	run := func(more ...string) (string, error) {
		env := append(t.env(), "TMPDIR="+w.temp) // for traces
		return command(ctx, filepath.Join(w.root, t.dir), g.limit, env, binary, slices.Concat(t.flags(), more)...)
	}
	out, err := run()
	o := outcomeOf(t, out, err)
	m := seedOf.FindStringSubmatch(out)
	if o.verdict != found || m == nil || !replay || g.replayArgs == nil {
		return o
	}
	o.seed = m[1]
	for range maxReplays {
		o.replays++
		if _, err := run(append(slices.Clone(g.replayArgs), "-seed="+o.seed)...); err != nil {
			o.replayFailures++
		}
	}
	return o
}

func (t trial) flags() []string {
	g, tests := t.level, t.level.tests
	if t.test != "" {
		tests = "^" + t.test + "$"
	}
	flags := []string{"-test.short", "-test.failfast", "-test.timeout=" + g.limit.String(), "-test.run=" + tests, "-test.skip=" + g.skip}
	if g.waits {
		flags = append(flags, "-test.parallel=8")
	}
	return append(flags, g.args...)
}

func (t trial) env() []string {
	switch g := t.level; {
	case g.seeds == "":
		return nil
	case t.few:
		return []string{fmt.Sprint(g.seeds, "=", g.few)}
	default:
		return []string{fmt.Sprint(g.seeds, "=", g.all)}
	}
}

func outcomeOf(t trial, out string, err error) outcome {
	if err == nil {
		return outcome{verdict: notFound}
	}
	if _, ran := errors.AsType[*exec.ExitError](err); !ran {
		return outcome{verdict: buildFailed, detail: fmt.Sprintf("%v\n%s", err, out)}
	}
	o := outcome{verdict: found, detail: firstFailure(out), finder: t, timedOut: strings.Contains(out, "panic: test timed out")}
	if t.level.tests == "" && !o.timedOut && strings.HasPrefix(o.detail, "Test") {
		o.finder.test, _, _ = strings.Cut(o.detail, "/")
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

// newTree returns the unchanged tree. It keeps its files in a new directory below temp, which close removes.
func newTree(root, temp string) (*tree, error) {
	dir, err := os.MkdirTemp(temp, "")
	return &tree{root: root, temp: dir, binaries: map[string]string{}}, err
}

func (w *tree) close() error { return os.RemoveAll(w.temp) }
