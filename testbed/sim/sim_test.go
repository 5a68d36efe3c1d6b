package sim

//tier:background The simulation has fake time, and the race detector would make it ten times slower.

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/testbed/judge/seeds"
	"baton/testbed/kit/bubble"
	"baton/testbed/kit/tier"
)

var (
	first = flag.Uint64("seed", tier.FirstSeed(), "the first seed; with -seeds 1 it has a full trace")
	given = flag.String("situation", "", "TestSeeds: a situation for all seeds")
	count = flag.Int("seeds", 0, "the number of seeds")
)

// family is one kind of seeds.
type family struct {
	run     func(Config) Result
	usual   int // how many seeds it has in the running tier
	percent int // its share of the seeds of a release
}

func (f family) search(t *testing.T) *seeds.Summary {
	t.Helper()
	situation := ""
	if *given != "" {
		situation = " -situation " + *given
	}
	return seeds.Search(t, seeds.Family{First: *first, Asked: *count, Usual: f.usual, World: tier.Sim, Percent: f.percent,
		OneThread: true, Args: []string{"-situation=" + *given},
		Again: func(seed uint64) string {
			return fmt.Sprintf("go test ./testbed/sim -run '%s$' -seed %d -seeds 1%s", t.Name(), seed, situation)
		},
		Run: func(seed uint64, alone bool) seeds.Outcome {
			r := runSeed(t, Config{Seed: seed, Full: alone, Situation: *given}, f.run)
			return seeds.Outcome{Failures: r.Failures, Details: "  trace: " + traceFile(seed), Length: len(r.Trace), Counts: r.Counts}
		}})
}

// TestSeeds has the ordinary seeds.
func TestSeeds(t *testing.T) {
	tier.Need(t, tier.First, tier.Race)
	usual := tier.Pick(8, 60, 1000)
	if slower > 1 {
		usual = 10
	}
	all := family{Run, usual, 22}.search(t)
	if all.Seeds >= 500 && all.With[seenDeath] < all.Seeds/4 {
		t.Errorf("expected in a quarter of the seeds: a %s", seenDeath)
	}
	all.Expect(t, 500, seenSuspicion, seenSilent, seenFalseAlarm, seenPrevented, seenJobEnd, seenCancellation, seenHandBack, seenNamedWait,
		seenProxyCrash, seenDoubt)
	all.Expect(t, 500, jobNames[:]...)
	all.Expect(t, 50, seenStricter, seenEdit)
}

// Tests that are no families start their own processes, in which childEnv is set. These print a line with seedLine before each seed, and
// one with reportLine at the end.
const (
	childEnv   = "BATON_SIM_CHILD"
	seedLine   = "sim seed: "
	reportLine = "sim figures: "
)

func failFast() bool { return flag.Lookup("test.failfast").Value.String() == "true" }

// lastSeed returns the seed that a process started last. A panic or a time-out belongs to this seed.
func lastSeed(out []byte, from uint64) uint64 {
	last := from
	for line := range bytes.Lines(out) {
		if seed, ok := strings.CutPrefix(string(line), seedLine); ok {
			last, _ = strconv.ParseUint(strings.TrimSpace(seed), 10, 64)
		}
	}
	return last
}

// reported parses the report of a child process. found is false if there is no report.
func reported(out []byte, to any) (found bool, err error) {
	for line := range bytes.Lines(out) {
		if report, ok := bytes.CutPrefix(line, []byte(reportLine)); ok {
			return true, json.Unmarshal(report, to)
		}
	}
	return false, nil
}

// inChild runs a test in a process with one thread.
func inChild(t *testing.T, test string, args ...string) ([]byte, error) {
	args = append([]string{"-test.run=^" + test + "$", "-test.timeout=3h", fmt.Sprint("-test.failfast=", failFast())}, args...)
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	// Most runs use little memory, and need few collections. The logs of a run with large records can take 700 MB.
	cmd.Env = append(os.Environ(), childEnv+"=1", "GOMAXPROCS=1", "GOGC=400", "GOMEMLIMIT=1500MiB")
	return cmd.CombinedOutput()
}

// traceFile has the user's id in its name, because another user's trace could not be replaced.
func traceFile(seed uint64) string {
	return filepath.Join(os.TempDir(), fmt.Sprintf("baton-%d-sim-%d.trace", os.Getuid(), seed))
}

func inBubble(t *testing.T, f func()) {
	t.Helper()
	inFakeTime(t, func(*testing.T) { f() })
}

// inFakeTime uses one thread under the race detector. All timers of a bubble share one context of the detector, which can
// crash when two threads run timers at once. It finds races with one thread, too.
func inFakeTime(t *testing.T, f func(*testing.T)) {
	t.Helper()
	if slower > 1 {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	}
	bubble.Test(t, f)
}

func runSeed(t *testing.T, cfg Config, run func(Config) Result) (r Result) {
	t.Helper()
	start := time.Now()
	if os.Getenv(childEnv) != "" {
		fmt.Println(seedLine + strconv.FormatUint(cfg.Seed, 10))
	}
	inBubble(t, func() { r = run(cfg) })
	if took := time.Since(start); took > 5*time.Second*slower {
		t.Logf("seed %d took %v", cfg.Seed, took) // some goroutine uses much CPU time
	}
	if r.Findings != nil && len(r.Failures) > 0 || r.Err != nil || cfg.Full {
		if err := os.WriteFile(traceFile(cfg.Seed), []byte(r.Trace), 0o600); err != nil {
			t.Error(err)
		}
	}
	return r
}
