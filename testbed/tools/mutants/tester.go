package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// A depth says how many of the fast tests are run, besides those of a mutant's package and of the packages above it. Most mutants are
// found by the cheapest tests, so these run first.
const (
	quickTests = 1 + iota
	simulation
	allTests
)

// quick are the packages whose tests take a few seconds at most.
var quick = append(strings.Split(deciding, ","), "analysis/explain", "analysis/compare")

const plannerSimulation = "testbed/planner/coresim"

// A mutant can loop or allocate without end. These are the limits of one test binary. The first limit is on processor time, so that
// a busy machine does not make a mutant count as found.
const (
	quickSeconds = 20
	otherSeconds = 600
	memoryKiB    = 4 << 20
	timeout      = "10m"
)

var errBuild = errors.New("the code does not compile")

type goPackage struct {
	dir   string   // relative to the module, with slashes
	files []string // without tests, relative to the module
	uses  []string // the directories of the packages that its tests link; nil if it has no tests
}

// tester runs the tests of a module with mutants.
type tester struct {
	root, temp string
	depth      int
	packages   []goPackage     // sorted by directory
	checking   sync.Mutex      // guards passes
	passes     map[string]bool // directories whose tests are known to pass without a mutant
}

func newTester(ctx context.Context, root string, depth int) (*tester, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	t := &tester{root: root, depth: depth, passes: map[string]bool{}}
	if t.packages, err = t.list(ctx); err != nil {
		return nil, err
	}
	t.temp, err = os.MkdirTemp("", "baton-mutants-")
	return t, err
}

func (t *tester) close() error { return os.RemoveAll(t.temp) }

// list returns the packages outside of testbed/e2e and testbed/bench.
func (t *tester) list(ctx context.Context) ([]goPackage, error) {
	out, err := t.goCommand(ctx, "list", "-test", "-json=ImportPath,ForTest,GoFiles,Deps,Module", "./...").Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%w\n%s", err, exit.Stderr)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list the packages: %w", err)
	}
	var packages []goPackage
	uses := map[string][]string{}
	for listing := json.NewDecoder(strings.NewReader(string(out))); listing.More(); {
		var p struct {
			ImportPath, ForTest string
			GoFiles, Deps       []string
			Module              struct{ Path string }
		}
		if err := listing.Decode(&p); err != nil {
			return nil, fmt.Errorf("cannot read the list of packages: %w", err)
		}
		dir, isTest := strings.CutSuffix(strings.TrimPrefix(p.ImportPath, p.Module.Path+"/"), ".test")
		switch {
		case p.ForTest != "" || within(dir, "testbed/e2e") || within(dir, "testbed/bench"):
		case isTest:
			for _, dep := range p.Deps {
				dep, _, _ = strings.Cut(dep, " ") // "p [p.test]" is package p as compiled for its tests
				if used, ours := strings.CutPrefix(dep, p.Module.Path+"/"); ours {
					uses[dir] = append(uses[dir], used)
				}
			}
		default:
			for i, name := range p.GoFiles {
				p.GoFiles[i] = path.Join(dir, name)
			}
			packages = append(packages, goPackage{dir: dir, files: p.GoFiles})
		}
	}
	for i, p := range packages {
		packages[i].uses = uses[p.dir]
	}
	slices.SortFunc(packages, func(a, b goPackage) int { return strings.Compare(a.dir, b.dir) })
	return packages, nil
}

func depthOf(dir string) int {
	switch {
	case slices.ContainsFunc(quick, func(pattern string) bool { return matches(dir, pattern) }):
		return quickTests
	case dir == plannerSimulation:
		return simulation
	}
	return allTests
}

// within reports whether a directory is another one, or below it.
func within(dir, other string) bool { return dir == other || strings.HasPrefix(dir, other+"/") }

// matches reports whether a pattern names a directory. With "/..." at the end, it also names those below it.
func matches(dir, pattern string) bool {
	top, below := strings.CutSuffix(pattern, "/...")
	return dir == top || below && within(dir, top)
}

// testOwn runs the tests of a mutant's package and of the packages above it, the nearest first. It returns the test that finds the
// mutant, or "".
func (t *tester) testOwn(ctx context.Context, m mutant) (finder string, err error) {
	for _, p := range slices.Backward(t.packages) {
		if p.dir == m.dir() || within(m.dir(), p.dir) && slices.Contains(p.uses, m.dir()) {
			if finder, err = t.test(ctx, p.dir, m); finder != "" || err != nil {
				break
			}
		}
	}
	return finder, err
}

// testOthers runs the tests of the other packages with the mutants that testOwn has left, the cheapest first, and returns the survivors.
func (t *tester) testOthers(ctx context.Context, mutants []mutant, found func(m mutant, finder string)) ([]mutant, error) {
	byDepth := func(a, b goPackage) int { return depthOf(a.dir) - depthOf(b.dir) }
	for _, p := range slices.SortedStableFunc(slices.Values(t.packages), byDepth) {
		if depthOf(p.dir) > t.depth {
			break
		}
		linked := slices.DeleteFunc(slices.Clone(mutants), func(m mutant) bool {
			return within(m.dir(), p.dir) || !slices.Contains(p.uses, m.dir())
		})
		err := t.testTogether(ctx, p.dir, linked, func(m mutant, finder string) {
			mutants = slices.DeleteFunc(mutants, func(other mutant) bool { return other == m })
			found(m, finder)
		})
		if err != nil {
			return nil, err
		}
	}
	return mutants, nil
}

// testTogether runs the tests of a directory once with all mutants, because these tests are slow and seldom find one. After a failure it
// halves the group, so a mutant counts as found only if the tests fail with it alone.
func (t *tester) testTogether(ctx context.Context, dir string, mutants []mutant, found func(m mutant, finder string)) error {
	if len(mutants) == 0 {
		return nil
	}
	if !overlap(mutants) {
		switch finder, err := t.test(ctx, dir, mutants...); {
		case err != nil && (len(mutants) == 1 || !errors.Is(err, errBuild)):
			return err
		case err == nil && finder == "":
			return nil
		case len(mutants) == 1:
			found(mutants[0], finder)
			return nil
		}
	}
	half := len(mutants) / 2
	if err := t.testTogether(ctx, dir, mutants[:half], found); err != nil {
		return err
	}
	return t.testTogether(ctx, dir, mutants[half:], found)
}

// test runs the tests of a directory with some mutants. It returns the test that fails, or "".
func (t *tester) test(ctx context.Context, dir string, mutants ...mutant) (string, error) {
	overlay, err := t.writeOverlay(mutants)
	if err != nil {
		return "", err
	}
	failure, err := t.goTest(ctx, dir, "-overlay", overlay, "-count=1")
	if failure == "" && err == nil {
		return "", nil
	}
	// A failure says something about the mutant only if the same tests pass without it.
	if broken := t.checkUnchanged(ctx, dir); broken != nil {
		return "", broken
	}
	return dir + ": " + failure, err
}

// writeOverlay writes the changed files, and returns the file that tells the compiler about them.
func (t *tester) writeOverlay(mutants []mutant) (string, error) {
	dir, err := os.MkdirTemp(t.temp, "")
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for file, source := range applyAll(mutants) {
		changed := filepath.Join(dir, fmt.Sprintf("%d.go", len(replace)))
		if err := os.WriteFile(changed, []byte(source), 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(t.root, file)] = changed
	}
	overlay := filepath.Join(dir, "overlay.json")
	text, err := json.Marshal(map[string]any{"Replace": replace})
	return overlay, errors.Join(err, os.WriteFile(overlay, text, 0o600))
}

func (t *tester) checkUnchanged(ctx context.Context, dir string) error {
	t.checking.Lock()
	defer t.checking.Unlock()
	if t.passes[dir] {
		return nil
	}
	failure, err := t.goTest(ctx, dir)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return fmt.Errorf("cannot test %s without a mutant: %s", dir, err.Error()) // not errBuild, which only skips a mutant
	case failure != "":
		return fmt.Errorf("the tests of %s fail without a mutant: %s", dir, failure)
	}
	t.passes[dir] = true
	return nil
}

var (
	buildFailure = regexp.MustCompile(`\[(build|setup) failed\]`)
	testFailure  = regexp.MustCompile(`(?m)^--- FAIL: (\S+)|^(panic: .{0,60}|fatal error: .*|signal: .*)`)
)

// goTest runs the fast tests in a directory. It returns the first failure, or "" if they pass.
func (t *tester) goTest(ctx context.Context, dir string, flags ...string) (string, error) {
	seconds := otherSeconds
	if depthOf(dir) == quickTests {
		seconds = quickSeconds
	}
	limits := fmt.Sprintf(`sh -c 'ulimit -t %d; ulimit -d %d; exec "$0" "$@"'`, seconds, memoryKiB)
	args := slices.Concat([]string{"test", "-short", "-vet=off", "-failfast", "-parallel=8", "-timeout", timeout, "-exec", limits}, flags)
	out, err := t.goCommand(ctx, append(args, "./"+dir)...).CombinedOutput()
	switch m := testFailure.FindSubmatch(out); {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err == nil:
		return "", nil
	case buildFailure.Match(out):
		return "", fmt.Errorf("%w:\n%s", errBuild, out)
	case m != nil:
		return string(m[1]) + string(m[2]), nil
	}
	return "", fmt.Errorf("go test ./%s: %w\n%s", dir, err, out)
}

func (t *tester) goCommand(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = t.root
	// An interrupt has to end the test binary too, not only the go command.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second
	if t.temp != "" {
		// close removes what a killed command leaves in GOTMPDIR. Fewer collections make the compiler and the simulations faster.
		cmd.Env = append(cmd.Environ(), "GOTMPDIR="+t.temp, "GOGC=400")
	}
	return cmd
}
