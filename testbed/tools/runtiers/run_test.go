package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/tier"
)

// go test starts the tests of the small modules below through this binary.
func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == timedCommand {
		main()
	}
	os.Exit(m.Run())
}

func writeFiles(t *testing.T, files map[string]string) (root string) {
	t.Helper()
	root = t.TempDir()
	for name, text := range files {
		file := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// module is a checkout whose tests and targets note that they have run, and fail while a file with their name is in the directory broken.
type module struct {
	*testing.T
	root, notes string
}

// newModule takes the bodies of test functions by "directory Name".
func newModule(t *testing.T, tests map[string]string) module {
	t.Helper()
	m := module{T: t, notes: t.TempDir()}
	source, err := os.ReadFile(filepath.Join("..", "..", "kit", "tier", "tier.go"))
	m.must(err)
	makefile := fmt.Sprintf("%%:\n\t@echo make $@ $(BUGS) >> %[1]s/ran\n\t@test ! -e %[1]s/broken-$@\n\nMakefile: ;\n", m.notes)
	files := map[string]string{"go.mod": "module baton\n\ngo 1.27\n", ".gitignore": "/.cache/\n",
		"testbed/kit/tier/tier.go":     string(source),
		"testbed/judge/seeds/seeds.go": "package seeds\nfunc Search() {}\n",
		"Makefile":                     makefile}
	for key, body := range tests {
		dir, name, _ := strings.Cut(key, " ")
		kind := map[byte]string{'T': "T", 'B': "B"}[name[0]]
		imports := ""
		if strings.Contains(body, "seeds.") {
			imports = `"baton/testbed/judge/seeds"`
		}
		files[dir+"/"+name+"_test.go"] = fmt.Sprintf(`package p
import ("fmt"; "os"; "testing"; "baton/testbed/kit/tier"; %[5]s)
func %[1]s(t *testing.%[2]s) {
	%[3]s
	f, _ := os.OpenFile(%[4]q+"/ran", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	// The runner would take tier.Current, or the whole name of the variable, for a reason to run the test again in a release.
	fmt.Fprintln(f, t.Name(), os.Getenv("BATON_TIER"), "kafka="+os.Getenv("BATON_KAFKA"), "seed="+os.Getenv("BATON_"+"SEED"))
	_ = tier.First
	if _, err := os.Stat(%[4]q+"/broken-%[1]s"); err == nil { t.Error("%[1]s is broken") }
}
`, name, kind, body, m.notes, imports)
	}
	m.root = writeFiles(t, files)
	m.must(exec.CommandContext(t.Context(), "git", "init", "-q", m.root).Run())
	for _, name := range []string{"BATON_KAFKA", "BATON_SEED", "BATON_LIMITED", "BUGS", "MAKEFLAGS"} {
		t.Setenv(name, "")
	}
	return m
}

func (m module) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m module) breaks(name string) {
	m.must(os.WriteFile(filepath.Join(m.notes, "broken-"+name), nil, 0o644))
}
func (m module) mends(name string) { m.must(os.Remove(filepath.Join(m.notes, "broken-"+name))) }

// run returns the output, and what has run, in alphabetical order.
func (m module) run(want error, args ...string) (out string, ran []string) {
	m.Helper()
	file := filepath.Join(m.notes, "ran")
	m.must(os.WriteFile(file, nil, 0o644))
	var b strings.Builder
	if err := run(m.Context(), m.root, args, &b); !errors.Is(err, want) {
		m.Fatalf("%v: got %v, want %v\n%s", args, err, want, &b)
	}
	notes, err := os.ReadFile(file)
	m.must(err)
	return b.String(), slices.Sorted(strings.Lines(string(notes)))
}

func (m module) matches(text string, patterns ...string) {
	m.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(text) {
			m.Errorf("expected %q in:\n%s", p, text)
		}
	}
}

func TestFirstTier(t *testing.T) {
	m := newModule(t, map[string]string{"a TestQuick": `t.Run("a", func(t *testing.T) { t.Log("only in the log") })`,
		"a TestSlow": "tier.Need(t, tier.CI)"})
	out, ran := m.run(nil, "first")
	m.matches(strings.Join(ran, ""), `^TestQuick first kafka= seed=\n$`)
	m.matches(out, `go: ok +a \(\d+ s, \d+\.\d s of processor time\)`, `\nmake test has passed. It has left 1 tests.*make test-ci.*\n$`)
	m.breaks("TestQuick") // Go's cache does not see that
	out, _ = m.run(errFailed, "first")
	m.matches(out, "TestQuick is broken", `FAIL in step go: ./a TestQuick`)
	if strings.Contains(out, "only in the log") {
		t.Errorf("the output of a subtest that passes is printed:\n%s", out)
	}
}

func TestReleaseGoesOnAndResumes(t *testing.T) {
	tier.Need(t, tier.CI) // it links a dozen programs
	m := newModule(t, map[string]string{"a TestQuick": "", "a TestLong": "tier.Need(t, tier.Release)", "a BenchmarkA": "",
		"a TestSized": "_ = tier.Pick(1, 2, 3)", "b TestQuick": "_ = tier.Pick(1, 2, 3)", "a TestRange": wholeRange(),
		"testbed/e2e/s TestStory": "tier.Need(t, tier.CI, tier.EachKafka)", "testbed/e2e/s TestSlow": "tier.Need(t, tier.Release, tier.Soak)",
		"testbed/e2e/s TestOther": `tier.Need(t, tier.Release); if tier.Soaking() { t.Error("the long form runs") }`})
	args := []string{"-resume", "-kafkas", "2.4.1 3.9.2", "release"}
	m.breaks("TestLong")
	m.breaks("bugs")
	out, ran := m.run(errFailed, args...)
	seed := regexp.MustCompile(`The first seed is (\d+)`).FindStringSubmatch(out)[1]
	// TestQuick of package a does not run, although it has the name of a test that does.
	m.matches(out, `release-tests +FAIL +\S+ +2 +1 +0`, `release-stories +ok +\S+ +1 `, `matrix-3.9.2 +ok +\S+ +1 `, `planted-bugs +FAIL`,
		`fuzz +ok`, `^make test-release runs only what .ci/run leaves out`, `The limit on two cores is 150 minutes`)
	m.matches(strings.Join(ran, ""), "TestStory release kafka=2.4.1", "TestOther release kafka= seed="+seed, "make fuzz")

	m.mends("TestLong")
	_, ran = m.run(errFailed, args...)
	m.matches(strings.Join(ran, ""), "^TestLong release kafka= seed="+seed+"\nmake bugs -first\nmake bugs -seeds -check\n$")

	m.mends("bugs")
	m.must(os.WriteFile(filepath.Join(m.root, "README.md"), []byte("a change"), 0o644))
	out, ran = m.run(nil, args...)
	m.matches(strings.Join(ran, ""), "^TestLong", "TestSized", "TestStory", "make fuzz")
	m.matches(out, `has passed. It has left 1 tests .*make soak.*\n.*needs .ci/run to pass on the same commit.\n$`)
	if _, err := os.Stat(filepath.Join(m.root, logDir, resumeName(args))); err == nil {
		t.Error("the next run would take its results from this one")
	}
}

func TestFailedSeedStaysFailed(t *testing.T) {
	tier.Need(t, tier.CI)
	m := newModule(t, map[string]string{"a TestSeeded": "_ = tier.FirstSeed()", "a TestLong": "tier.Need(t, tier.Release)"})
	m.breaks("TestSeeded")
	m.breaks("TestLong")
	m.run(errFailed, "-resume", "release-tests")
	m.mends("TestSeeded")
	m.mends("TestLong")
	out, ran := m.run(errFailed, "-resume", "release-tests")
	m.matches(out, "release-tests: FAIL: a test with new seeds has failed in an earlier run of the same source, and stays failed")
	m.matches(strings.Join(ran, ""), "^TestLong .*\n$")
}

func TestAnInterruptedRunResumes(t *testing.T) {
	tier.Need(t, tier.CI)
	started := filepath.Join(t.TempDir(), "started")
	m := newModule(t, map[string]string{"a TestEarlier": "_ = tier.FirstSeed()", "a TestSeeded": fmt.Sprintf(
		`_ = tier.FirstSeed(); if os.Mkdir(%q, 0o755) == nil { t.Log("interrupt now"); <-t.Context().Done() }`, started)})
	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		defer interrupt()
		for ctx.Err() == nil {
			if log, _ := os.ReadFile(filepath.Join(m.root, logDir, "release-tests.log")); bytes.Contains(log, []byte("interrupt now")) {
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
	if err := run(ctx, m.root, []string{"-resume", "release-tests"}, io.Discard); !errors.Is(err, errFailed) {
		t.Fatalf("the interrupted run has ended with %v", err)
	}
	_, ran := m.run(nil, "-resume", "release-tests")
	m.matches(strings.Join(ran, ""), "^TestSeeded .*\n$")
}

func TestReleaseFailsForATestThatNeverRan(t *testing.T) {
	tier.Need(t, tier.CI)
	tool := filepath.Join(t.TempDir(), "tool")
	m := newModule(t, map[string]string{"a TestRange": wholeRange(),
		"a TestNever":     fmt.Sprintf(`if _, err := os.Stat(%q); err != nil { tier.Unable(t, "no tool") }`, tool),
		"a TestInstalled": `tier.Need(t, tier.Release, tier.Packages); if os.Getpid() > 0 { tier.Unable(t, "a script runs it") }`})
	out, _ := m.run(errFailed, "-resume", "release")
	m.matches(out, "skipped a TestNever: .*no tool", "\nFAIL: ./a TestNever has run in no step\nmake test-release runs only.*\n$")
	m.must(os.WriteFile(tool, nil, 0o644))
	_, ran := m.run(nil, "-resume", "release")
	m.matches(strings.Join(ran, ""), "^TestNever .*\n$")
	m.run(errFailed, "-run", "TestTypo", "long-tests")
}

func TestSoakRunsWhatAReleaseLeavesToIt(t *testing.T) {
	tier.Need(t, tier.CI)
	m := newModule(t, map[string]string{"a BenchmarkA": "", "a TestLong": `tier.Need(t, tier.Release, tier.Soak)`,
		"a TestNever": `tier.Need(t, tier.Release, tier.Soak); if os.Getpid() > 0 { tier.Unable(t, "no tool") }`})
	out, ran := m.run(errFailed, "-seed", "7", "soak")
	m.matches(strings.Join(ran, ""), "^BenchmarkA release .*\nTestLong release kafka= seed=7\nmake fuzz\nmake tools\n$")
	m.matches(out, "\n\nFAIL: ./a TestNever has run in no step\n$")
}

func TestPackagesThatEndBadly(t *testing.T) {
	tier.Need(t, tier.CI)
	m := newModule(t, map[string]string{"a TestExits": `t.Log("last words"); os.Exit(3)`, "c TestGood": "",
		"testbed/e2e/b TestSyntax": "tier.Need(t, tier.Release, tier.Soak); undefined()", // it is compiled, although it does not run
		"d TestPanics":             `go panic("in another goroutine"); select {}`})
	m.must(os.WriteFile(filepath.Join(m.root, "untested.go"), []byte(`package baton; var _ int = "text"`), 0o644))
	out, ran := m.run(errFailed, "-resume", "first")
	m.matches(out, "untested.go:1")
	m.matches(out, "last words", "FAIL in step go: ./a TestExits", "undefined: undefined", "go: FAIL testbed/e2e/b", "in another goroutine")
	m.matches(strings.Join(ran, ""), "^TestGood")
	if out, ran = m.run(errFailed, "-resume", "first"); len(ran) > 0 {
		t.Errorf("the resumed run has repeated %v", ran)
	}
	m.matches(out, "go: FAIL a", "go: FAIL testbed/e2e/b", "go: FAIL d")
}

// In CI, each test outside of e2e runs with the race detector or has a package that says why not, and a mark adds a run.
func TestStepsOfCI(t *testing.T) {
	steps, err := choose(allSteps(options{}), []string{"ci"})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		testPackage
		mark tier.Mark
		want string
	}{
		{testPackage{dir: "kafka/server"}, "", "[race]"},
		{testPackage{dir: "kafka/server"}, tier.NoRace, "[race no-race-marked]"},
		{testPackage{dir: "cmd", noRace: true}, "", "[no-race]"},
		{testPackage{dir: "cmd", noRace: true}, tier.Race, "[race-marked no-race]"},
		{testPackage{dir: "testbed/sim", background: true}, "", "[simulations]"},
		{testPackage{dir: "testbed/sim", background: true}, tier.Race, "[simulations race-marked]"},
		{testPackage{dir: "testbed/sim", background: true}, tier.RealClock, "[race-marked]"},
		{testPackage{dir: "testbed/bench/week"}, "", "[stories]"},
		{testPackage{dir: "testbed/e2e/disks"}, tier.EachKafka, "[stories]"},
		{testPackage{dir: "testbed/e2e/disks"}, tier.OlderKafka, "[stories older-kafka]"},
	} {
		x := test{name: "TestA"}
		if c.mark != "" {
			x.marks = []tier.Mark{c.mark}
		}
		taking := slices.DeleteFunc(slices.Clone(steps), func(s step) bool { return !s.takes(&c.testPackage, x) })
		if got := fmt.Sprint(taking); got != c.want {
			t.Errorf("%s with the mark %q runs in %s, want %s", c.dir, c.mark, got, c.want)
		}
	}
	if _, err := choose(steps, []string{"nightly"}); err == nil {
		t.Error("an unknown step is accepted")
	}
}
