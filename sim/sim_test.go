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

	"baton/internal/testkit/bubble"
	"baton/internal/testkit/seeds"
	"baton/internal/testkit/tier"
)

var (
	first = flag.Uint64("seed", tier.FirstSeed(), "the first seed; with -seeds 1 it has a full trace")
	given = flag.String("situation", "", "TestSeeds: a situation for all seeds")
	count = flag.Int("seeds", 0, "the number of seeds")
)

// releaseTime is what all families together get in a search for new failures.
const releaseTime = 21 * time.Minute

// family is one kind of seeds.
type family struct {
	run     func(Config) Result
	usual   int // how many seeds it has in the running tier
	percent int // its share of releaseTime
}

func (f family) search(t *testing.T) *seeds.Summary {
	t.Helper()
	situation := ""
	if *given != "" {
		situation = " -situation " + *given
	}
	return seeds.Search(t, seeds.Family{First: *first, Asked: *count, Usual: f.usual, Time: releaseTime / 100 * time.Duration(f.percent),
		OneThread: true, Args: []string{"-situation=" + *given},
		Again: func(seed uint64) string {
			return fmt.Sprintf("go test ./sim -run '%s$' -seed %d -seeds 1%s", t.Name(), seed, situation)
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
	all := family{Run, usual, 25}.search(t)
	if all.Seeds >= 500 && all.With[seenDeath] < all.Seeds/4 {
		t.Errorf("expected in a quarter of the seeds: a %s", seenDeath)
	}
	all.Expect(t, 500, seenSuspicion, seenSilent, seenFalseAlarm, seenPrevented, seenJobEnd, seenCancellation, seenHandBack, seenNamedWait)
	all.Expect(t, 500, jobNames[:]...)
}

// Each of these seeds has once been misjudged, mostly about whether a broker could answer.
func TestSeedsThatHaveMisledAJudge(t *testing.T) {
	tier.Need(t, tier.CI)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for _, c := range []struct {
		run   func(Config) Result
		seeds []uint64
	}{
		{Run, []uint64{96, 7454802, 7453976, 7454937, 7455562, 7454581, 7455006, 7454281, 7454232, 7454090, 108813271, 3476984, 540651552,
			540651590, 540651312, 637738864, 637739173, 584613988, 697501865}},
		{runCombined, []uint64{34, 6935933, 7453816, 7455521, 7455716, 13100575, 13101593, 206783429, 108813623, 15234923, 702706251,
			540651695, 557871428, 831695468, 831695946, 831696113}},
		{runUnattended, []uint64{7455202, 108813509, 108813552, 832034046}},
		{runSlow, []uint64{108814773}},
	} {
		for _, seed := range c.seeds {
			if r := runSeed(t, Config{Seed: seed}, c.run); r.Err != nil {
				t.Errorf("seed %d: %v\n  trace: %s", seed, r.Err, traceFile(seed))
			}
		}
	}
}

// In this seed, a disk fails just after the restart of a job's receiver, which creates its copies again on the other disk. A later job
// removes these replicas, and then the disk is repaired.
func TestFirstLogOfARemovedCopyIsDeletedWhenItsDiskWorks(t *testing.T) {
	if r := runSeed(t, Config{Seed: 540650941}, Run); len(r.Failures) > 0 {
		t.Error(r.Failures)
	}
}

// In this seed, a Baton requests the role, and loses its session before it can withdraw the request.
func TestFailedHandoverDoesNotMoveTheRoleLater(t *testing.T) {
	if r := runSeed(t, Config{Seed: 662874528}, Run); len(r.Failures) > 0 {
		t.Error(r.Failures)
	}
}

// In this seed, the leader of a restored state has restarted, and only its follower knows the newer leader epoch.
func TestOnlyAFollowerKnowsTheNewerEpoch(t *testing.T) {
	if r := runSeed(t, Config{Seed: 591646112}, Run); len(r.Failures) > 0 {
		t.Error(r.Failures)
	}
}

// Each of these seeds has failed, some of them with a situation that they do not draw by themselves.
func TestFoundSeeds(t *testing.T) {
	tier.Need(t, tier.CI)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for name, cfg := range map[string]Config{
		"the network fails just after a broker accepts connections again": {Seed: 3129249, Situation: "active-baton-apart"},
		"a leader fails while the next Baton loads the cluster":           {Seed: 434642, Situation: "slow-start"},
		"large records take long to copy":                                 {Seed: 434615, Situation: "slow-start"},
		"a reassignment removes the leader of an old state":               {Seed: 134, Situation: "old-states"},
		"a job adds a replica again that is still in sync on a full disk": {Seed: 11563534},
		"a broker is starting, and offline replicas are not awaited":      {Seed: 12151897},
		"a follower is measured before its running leader":                {Seed: 12152136},
		"a broker fails while Baton reads the lists after its claim":      {Seed: 12153367},
		"a topic is deleted twice within a minute":                        {Seed: 12153857},
		"an old state differs only by a follower that has left the ISR":   {Seed: 71230050, Situation: "old-states"},
	} {
		if r := runSeed(t, cfg, Run); r.Err != nil {
			t.Errorf("%s: seed %d: %v\n  trace: %s", name, cfg.Seed, r.Err, traceFile(cfg.Seed))
		}
	}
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

// inFakeTime uses one thread under the race detector. In Go 1.26, all timers of a bubble share one context of the detector, which can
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
