// Package tier decides which tests run, and at what size. Each of the three tiers contains the one before it.
//
// A test is in the first tier unless it calls Need, or a helper that does, such as kafka.Start. `go test -short` runs the first tier,
// `go test` the second, and BATON_TIER=release the third. Only this package skips tests, so that no test can be in no tier.
//
// Above the first tier, a package runs with the race detector, unless one of its test files has one of these lines, followed by a reason:
//
//	//tier:norace      only its tests with the mark Race run with the race detector
//	//tier:background  the same, and it runs at a low priority beside tests with a real clock, because it has fake time or none
//
// The command in testbed/tools/runtiers has the steps of each tier. make test-release leaves out the tests that CI has run in the same
// form. That command finds the others by the functions of this package that they call, also through helpers.
package tier

import (
	"flag"
	"fmt"
	"os"
	"strconv"
	"testing"
)

// Tier is one of the three sets of tests.
type Tier int

const (
	First   Tier = iota // make test: needs only Go, takes minutes, and passes on a busy machine
	CI                  // make test-ci: also real Kafka, other programs, and more seeds
	Release             // make test-release and make soak: the other tests, the largest sizes, and new seeds
)

// String returns the tier's value of BATON_TIER.
func (t Tier) String() string { return [...]string{"first", "ci", "release"}[t] }

// Target returns the target of make that runs the tier.
func (t Tier) Target() string { return [...]string{"test", "test-ci", "test-release"}[t] }

// Mark asks for another run of a test, beside the one in its tier, or moves a run. The command in testbed/tools/runtiers reads marks
// from the source, so they belong into the test function itself and not into a helper.
type Mark string

const (
	Race         Mark = "Race"         // with the race detector, although its package runs without it
	NoRace       Mark = "NoRace"       // also without the race detector, which has time for only a part of the test
	RealClock    Mark = "RealClock"    // with the race detector and at the normal priority, instead of in the background with its package
	OlderKafka   Mark = "OlderKafka"   // also on Kafka 2.8.2, in make test-ci
	EachKafka    Mark = "EachKafka"    // also on each release of Kafka in make test-matrix, and on the oldest in make test-release
	NewestClient Mark = "NewestClient" // also with a Java client that is newer than every broker, in make test-matrix
	NewZooKeeper Mark = "NewZooKeeper" // also on a ZooKeeper that is newer than that of every Kafka, in make test-matrix
	Upgrades     Mark = "Upgrades"     // also in make test-matrix, once
	Jobs         Mark = "Jobs"         // also in make jobs
	Packages     Mark = "Packages"     // by the scripts of make test-packages, which prepare its machine
	Soak         Mark = "Soak"         // in make soak instead of make test-release, which has no time for it; its other marks still count
)

// Current returns the tier that is running.
func Current() Tier {
	if flag.Parsed() && testing.Testing() && testing.Short() {
		return First
	}
	name := os.Getenv("BATON_TIER")
	if name == "" {
		return CI
	}
	for t := range Release + 1 {
		if t.String() == name {
			return t
		}
	}
	panic(fmt.Sprintf("BATON_TIER is %q; expected %v, %v or %v", name, First, CI, Release))
}

// Has reports whether the running tier contains this one.
func Has(t Tier) bool { return Current() >= t }

// Pick returns the value for the running tier, such as a number of seeds.
func Pick[T any](first, ci, release T) T { return [...]T{first, ci, release}[Current()] }

// LeftTo begins the message with which Need skips a test.
const LeftTo = "left to make "

// Need skips the test unless the running tier contains this one.
func Need(t testing.TB, needed Tier, _ ...Mark) {
	t.Helper()
	if !Has(needed) {
		t.Skipf("%s%s; BATON_TIER=%v runs it", LeftTo, needed.Target(), needed)
	}
}

// InCI reports whether every tool is expected to be installed.
func InCI() bool { return os.Getenv("CI") == "true" }

// Missing skips a test that needs a program which is not installed. In CI it fails the test.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	if InCI() {
		t.Fatalf(format, args...)
	} else {
		t.Skipf(format, args...)
	}
}

// Unable skips a test that this machine or the selected release of Kafka cannot run. CI may have skipped such a test, so
// make test-release runs it again, and fails if it passes in none of its steps.
func Unable(t testing.TB, format string, args ...any) {
	t.Helper()
	t.Skipf(format, args...)
}

// KafkaTooOld skips a test on a release that BATON_KAFKA has selected. It fails the test on the default release, so unlike Unable it
// cannot hide a test from CI, and make test-release need not run the test again.
func KafkaTooOld(t testing.TB, format string, args ...any) {
	t.Helper()
	if os.Getenv("BATON_KAFKA") == "" {
		t.Fatalf(format, args...)
	} else {
		t.Skipf(format, args...)
	}
}

// FirstSeed returns BATON_SEED, at which a search for new failures begins. Without it, tests run fixed seeds, and it returns 0.
func FirstSeed() uint64 {
	text := os.Getenv("BATON_SEED")
	if text == "" {
		return 0
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		panic(fmt.Sprintf("BATON_SEED is %q; expected a number", text))
	}
	return seed
}

// Limited reports whether the last tier runs within the time limit of make test-release, which sets BATON_LIMITED=1. A test whose
// largest size does not fit takes a smaller one then, and keeps the largest for make soak.
func Limited() bool { return Has(Release) && os.Getenv("BATON_LIMITED") == "1" }

// Soaking reports whether tests repeat more and last longer. They do while the last tier searches for new failures without a time limit.
func Soaking() bool { return Has(Release) && !Limited() && FirstSeed() != 0 }

// NewSeeds returns many in a search for new failures, and otherwise usual.
func NewSeeds(usual, many int) int {
	if FirstSeed() != 0 {
		return many
	}
	return usual
}
