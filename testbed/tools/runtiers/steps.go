package main

// This file says what each tier runs.

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"golang.org/x/mod/semver"

	"baton/testbed/kit/tier"
)

// step is one command of a tier: a target of make, or go test for some of the tests.
type step struct {
	name    string
	variant string    // tells steps with the same name apart
	in      tier.Tier // the first tier that has the step
	extra   bool      // its tier leaves it out, so it only runs by its name or in make soak
	soak    bool      // make soak has the step

	make   string    // a target of make, which gets the flags; the other fields are for go test
	covers tier.Mark // the target runs the tests with this mark

	size        tier.Tier // BATON_TIER of its tests
	selects     func(*testPackage, test) bool
	benchmarks  bool // it runs each benchmark once, instead of the tests
	background  bool // it runs at a low priority, beside the other steps of its tier
	compilesAll bool // it also compiles the packages without tests
	env, flags  []string
}

func (s step) String() string {
	if s.variant == "" {
		return s.name
	}
	return s.name + "-" + s.variant
}

// soakName stands for the steps of make soak.
const soakName = "soak"

// releaseLimit is the time that make test-release may take on two cores. A run only reports it, because machines differ.
const releaseLimit = 150 * time.Minute

// options are what a person can choose for the steps.
type options struct {
	kafkas     []string // the releases of the matrix
	javaClient string
	seed       uint64 // the first seed of the last tier; 0 keeps the fixed seeds and the short forms of stories
}

// The race detector leaves out go-zookeeper: after each connect it reads the newest zxid without a lock while replies come in. Baton does
// not depend on that value (zkstore/internal/client/dial.go).
var race = []string{"-race", "-gcflags=github.com/go-zookeeper/zk=-race=false"}

// Otherwise that package would allocate memory in a way that the detector does not see, and each reuse of it would look like a race.
const raceExperiment = "GOEXPERIMENT=nosizespecializedmalloc"

// Three packages together run three clusters at most (kafka.Room).
var clusters = []string{"-p=3", "-parallel=4"}

func marked(mark tier.Mark) func(*testPackage, test) bool {
	return func(_ *testPackage, t test) bool { return t.has(mark) }
}

func everything(*testPackage, test) bool       { return true }
func inE2E(p *testPackage, _ test) bool        { return p.isE2E() }
func outsideE2E(p *testPackage, _ test) bool   { return !p.isE2E() }
func inBackground(p *testPackage, t test) bool { return p.background && !t.has(tier.RealClock) }
func withRealClock(p *testPackage, t test) bool {
	return !p.isE2E() && !inBackground(p, t)
}
func withRace(p *testPackage, _ test) bool      { return !p.isE2E() && !p.noRace && !p.background }
func withoutRace(p *testPackage, _ test) bool   { return p.noRace }
func markedForRace(_ *testPackage, t test) bool { return t.has(tier.Race) || t.has(tier.RealClock) }

// partlyWithRace selects the packages that have goroutines, and of which CI only has time for a part with the race detector.
func partlyWithRace(p *testPackage, _ test) bool {
	return p.noRace || slices.ContainsFunc(p.tests, func(t test) bool { return markedForRace(p, t) })
}

// addedByRelease selects the tests to which make test-release adds something. A story has no larger size there, because each one starts
// clusters: CI has run it, and make soak has that size.
func addedByRelease(among func(*testPackage, test) bool) func(*testPackage, test) bool {
	return func(p *testPackage, t test) bool {
		adds := t.hasAny(needsRelease|newSeeds|mayBeUnable) || t.hasAny(larger) && !p.isE2E()
		return adds && among(p, t) && !t.hasAny(isFamily) && !t.isLeftToSoak()
	}
}

func families(_ *testPackage, t test) bool { return t.hasAny(isFamily) && !t.isLeftToSoak() }

// seedsFrom returns the variables that let tests begin at a seed, with this number of seeds for TestSequences.
func seedsFrom(seed, sequences uint64) []string {
	if seed == 0 {
		return nil
	}
	return []string{fmt.Sprint("BATON_SEED=", seed), fmt.Sprintf("BATON_SEQUENCE_SEED=%d-%d", seed, seed+sequences-1),
		fmt.Sprint("BATON_WALKS_SEED=", seed), fmt.Sprint("BATON_NAMES_SEED=", seed), fmt.Sprint("BATON_ACL_SEED=", seed)}
}

// javaFor puts Debian's Java 17 first in the PATH for a Kafka whose logins fail from Java 24 on, if it is installed.
func javaFor(kafka string) (env []string) {
	found, _ := filepath.Glob("/usr/lib/jvm/java-17-openjdk-*/bin") // the pattern is valid
	if len(found) == 0 || semver.Compare("v"+kafka, "v3.9.1") >= 0 {
		return nil
	}
	return []string{"PATH=" + found[0] + string(filepath.ListSeparator) + os.Getenv("PATH")}
}

// allSteps returns the steps of all tiers, in the order in which they run.
func allSteps(o options) []step {
	const first, ci, release = tier.First, tier.CI, tier.Release
	// More packages and tests run than there are cores, because many of them mostly wait.
	many := []string{fmt.Sprint("-p=", runtime.GOMAXPROCS(0)+2), "-parallel=8"}
	limited, seeds := append(seedsFrom(o.seed, 8), "BATON_LIMITED=1"), seedsFrom(o.seed, 300)
	steps := []step{
		{name: "go", in: first, size: first, selects: everything, flags: many, compilesAll: true},

		{name: "tools", in: ci, soak: true, make: "tools"},
		{name: "lint", in: ci, make: "lint"},
		{name: "simulations", in: ci, size: ci, selects: inBackground, background: true, flags: []string{"-p=1"}},
		// Baton is compiled first, or each package of e2e would do that again while its brokers wait.
		{name: "compile", in: ci, make: "compile"},
		{name: "stories", in: ci, size: ci, selects: inE2E, flags: clusters},
		{name: "older-kafka", in: ci, size: ci, selects: marked(tier.OlderKafka), env: []string{"BATON_KAFKA=2.8.2"}, flags: clusters},
		{name: "race", in: ci, size: ci, selects: withRace, env: []string{raceExperiment}, flags: append([]string{"-p=3"}, race...)},
		{name: "race-marked", in: ci, size: ci, selects: markedForRace, env: []string{raceExperiment}, flags: race},
		{name: "no-race", in: ci, size: ci, selects: withoutRace},
		{name: "no-race-marked", in: ci, size: ci, selects: marked(tier.NoRace)},
		{name: "benchmarks", in: ci, size: first, selects: outsideE2E, benchmarks: true},
		{name: "e2e-benchmarks", in: ci, size: ci, selects: inE2E, benchmarks: true},

		// The search for planted bugs limits the time of each test, so it comes before the steps that run in the background.
		{name: "planted-bugs", in: release, make: "bugs", flags: []string{"BUGS=-first"}},
		{name: "planted-bugs", variant: "by-seeds", in: release, make: "bugs", flags: []string{"BUGS=-seeds -check"}},
		{name: seedsStep, in: release, size: release, selects: families, env: limited, background: true, flags: []string{"-p=1"}},
		{name: "release-simulations", in: release, size: release, selects: addedByRelease(inBackground), env: limited, background: true,
			flags: []string{"-p=1"}},
		{name: "release-tests", in: release, size: release, selects: addedByRelease(withRealClock), env: limited},
		{name: "release-stories", in: release, size: release, selects: addedByRelease(inE2E), env: limited, flags: clusters},

		{name: "long-simulations", in: release, extra: true, soak: true, size: release, selects: inBackground, env: seeds},
		{name: "long-tests", in: release, extra: true, soak: true, size: release, selects: withRealClock, env: seeds},
		{name: "long-stories", in: release, extra: true, soak: true, size: release, selects: inE2E, env: seeds, flags: clusters},
		{name: "more-race", in: release, extra: true, soak: true, size: ci, selects: partlyWithRace,
			env: []string{"BATON_SIM_SEEDS=25", raceExperiment}, flags: append([]string{"-p=1"}, race...)},
		{name: "long-benchmarks", in: release, extra: true, soak: true, size: release, selects: everything, benchmarks: true,
			flags: []string{"-p=1"}},
	}
	for _, version := range o.kafkas {
		steps = append(steps, step{name: "matrix", variant: version, in: release, size: release, selects: marked(tier.EachKafka),
			env: append(javaFor(version), "BATON_KAFKA="+version), flags: clusters})
	}
	return append(steps,
		step{name: "java-client", in: release, size: release, selects: marked(tier.NewestClient),
			env: []string{"BATON_JAVA_CLIENT=" + o.javaClient}, flags: clusters},
		step{name: "zookeeper", in: release, extra: true, size: release, selects: marked(tier.NewZooKeeper),
			env: []string{"BATON_ZOOKEEPER=3.9.4"}, flags: clusters},
		step{name: "upgrades", in: release, extra: true, size: release, selects: marked(tier.Upgrades), flags: clusters},
		step{name: "kafkas-own-tests", in: release, extra: true, make: "test-kafka"},
		step{name: "packages", in: release, make: "test-packages", covers: tier.Packages},
		step{name: "fuzz", in: release, soak: true, make: "fuzz"},
	)
}

// takes reports whether the step starts a test. The test may still skip itself.
func (s step) takes(p *testPackage, t test) bool {
	if s.make != "" {
		return t.has(s.covers)
	}
	return t.isBenchmark() == s.benchmarks && s.selects(p, t)
}

// choose returns the steps with these names. The name of a tier stands for the steps that it adds to the tier before it.
func choose(steps []step, names []string) ([]step, error) {
	is := func(s step, name string) bool {
		return name == s.name || name == s.String() || name == s.in.String() && !s.extra || name == soakName && s.soak
	}
	for _, name := range names {
		if !slices.ContainsFunc(steps, func(s step) bool { return is(s, name) }) {
			return nil, fmt.Errorf("unknown step %q; expected %v, %v, %v, %s or one of %v", name, tier.First, tier.CI, tier.Release,
				soakName, steps)
		}
	}
	return slices.DeleteFunc(slices.Clone(steps), func(s step) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return is(s, name) })
	}), nil
}
