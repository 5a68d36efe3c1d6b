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
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/internal/testkit/bubble"
	"baton/internal/testkit/exemption"
	"baton/internal/testkit/tier"
)

var (
	first = flag.Uint64("seed", tier.FirstSeed(), "TestSeeds: the first seed; with -seeds 1 it has a full trace")
	given = flag.String("situation", "", "TestSeeds: a situation for all seeds")
	count = flag.Int("seeds", 0, "TestSeeds: number of seeds")
)

// seeds returns the number of seeds to run: from the flag, the environment, or the tier.
func seeds(t *testing.T) int {
	if *count > 0 {
		return *count
	}
	if n, err := strconv.Atoi(os.Getenv("BATON_SIM_SEEDS")); err == nil {
		return n
	}
	if slower > 1 {
		return 10
	}
	return tier.Pick(20, 150, tier.NewSeeds(1000, 2000))
}

// figures sums up many runs.
type figures struct {
	Seeds, Acked, Writes, Epochs int
	Well                         time.Duration // the longest
	Suspicions                   suspicions
	Forgotten                    forgetCounts
	Jobs                         jobCounts
	Exemptions                   exemption.Counts
	Failed                       []string `json:",omitempty"`
}

func (f *figures) add(o figures) {
	f.Seeds, f.Acked, f.Writes, f.Epochs = f.Seeds+o.Seeds, f.Acked+o.Acked, f.Writes+o.Writes, f.Epochs+o.Epochs
	f.Well = max(f.Well, o.Well)
	f.Suspicions.add(o.Suspicions)
	f.Forgotten.add(o.Forgotten)
	f.Jobs.add(o.Jobs)
	f.Exemptions.Add(o.Exemptions)
	f.Failed = append(f.Failed, o.Failed...)
}

const (
	// childEnv is set in the processes that TestSeeds starts. They print a line with seedLine before each seed, and one with reportLine
	// at the end.
	childEnv   = "BATON_SIM_CHILD"
	seedLine   = "sim seed: "
	reportLine = "sim figures: "

	// chunk is the number of seeds per process.
	chunk = 25
)

// TestSeeds runs seeds in processes with one thread each, because runs are easier to repeat there. For a failed seed it writes a trace
// and prints the command that repeats it.
func TestSeeds(t *testing.T) {
	tier.Need(t, tier.First, tier.Race)
	n, start := seeds(t), time.Now()
	if n == 1 || os.Getenv(childEnv) != "" {
		f := runHere(t, *first, n)
		report, err := json.Marshal(f)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Println(reportLine + string(report))
		return
	}
	var all figures
	var mu sync.Mutex
	var wg sync.WaitGroup
	chunks := make(chan int)
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for at := range chunks {
				f, err := runChild(t, *first+uint64(at), min(chunk, n-at))
				mu.Lock()
				all.add(f)
				for _, what := range f.Failed {
					t.Error(what)
				}
				if err != nil {
					t.Error(err)
				}
				mu.Unlock()
			}
		})
	}
	for at := 0; at < n; at += chunk {
		if mu.Lock(); t.Failed() && failFast() {
			n = at
		}
		mu.Unlock()
		chunks <- at
	}
	close(chunks)
	wg.Wait()
	t.Logf("%d seeds in %v: %d failed, %d states written, %d claims, %d records acknowledged, healthy after at most %v", all.Seeds,
		time.Since(start).Round(time.Millisecond), len(all.Failed), all.Writes, all.Epochs, all.Acked, all.Well.Round(time.Millisecond))
	t.Logf("exemptions:\n%v", all.Exemptions)
	s := all.Suspicions
	t.Logf("brokers suspected: %d (silent: %d), false alarms: %d, prevented by guards: %d", s.Suspected, s.Silent, s.FalseAlarms, s.Prevented)
	f := all.Forgotten
	t.Logf("brokers forgotten: %d, commands refused: %d, elections that a plan announced: %d",
		f.Forgotten, f.Outdated, f.Elected)
	j := all.Jobs
	t.Logf("jobs: %d finished, %d cancelled, %d steps done, %d with a hand-back, %d with a wait that they had to name; %q: %d",
		j.Finished, j.Cancelled, j.Steps, j.HandedBack, j.Named, jobNames, j.Started)
	t.Logf("in %d seeds, a broker or disk failed during a job and stayed dead", j.WithDead)
	if all.Seeds >= 500 && j.WithDead < all.Seeds/4 {
		t.Error("expected that in a quarter of the seeds")
	}
	ofJobs := min(j.Finished, j.Cancelled, j.HandedBack, j.Named, slices.Min(j.Started[:]))
	if all.Seeds >= 500 && min(s.Suspected, s.Silent, s.FalseAlarms, s.Prevented, ofJobs) == 0 {
		t.Error("expected all of them")
	}
}

func failFast() bool { return flag.Lookup("test.failfast").Value.String() == "true" }

// runChild runs some seeds in a separate process.
func runChild(t *testing.T, from uint64, n int) (f figures, err error) {
	out, err := inChild(t, "TestSeeds", fmt.Sprint("-seed=", from), fmt.Sprint("-seeds=", n), "-situation="+*given)
	if found, bad := reported(out, &f); found {
		return f, bad
	}
	last := lastSeed(out, from)
	return f, fmt.Errorf("seed %d: %w\n  again: %s\n%s", last, err, againSeed(last), out)
}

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

// runHere runs seeds in this process.
func runHere(t *testing.T, from uint64, n int) (f figures) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for i := range n {
		seed := from + uint64(i)
		r := runSeed(t, Config{Seed: seed, Full: n == 1, Situation: *given}, Run)
		f.add(figures{Seeds: 1, Acked: r.Acked, Writes: r.Writes, Epochs: int(r.Epochs), Well: r.Well, Suspicions: r.suspicions,
			Forgotten: r.forgotten, Jobs: r.jobs, Exemptions: exemption.Take()})
		if r.Err == nil {
			continue
		}
		f.Failed = append(f.Failed, fmt.Sprintf("seed %d: %v\n  trace: %s\n  again: %s", seed, r.Err, traceFile(seed), againSeed(seed)))
		t.Error(f.Failed[len(f.Failed)-1])
		if failFast() {
			break
		}
	}
	return f
}

// againSeed returns the command that repeats a seed.
func againSeed(seed uint64) string {
	command := fmt.Sprintf("go test ./sim -run TestSeeds -seed %d -seeds 1", seed)
	if *given != "" {
		command += " -situation " + *given
	}
	return command
}

func traceFile(seed uint64) string {
	return filepath.Join(os.TempDir(), fmt.Sprintf("baton-sim-%d.trace", seed))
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
	fmt.Println(seedLine + strconv.FormatUint(cfg.Seed, 10))
	inBubble(t, func() { r = run(cfg) })
	if took := time.Since(start); took > 5*time.Second*slower {
		t.Logf("seed %d took %v", cfg.Seed, took) // some goroutine uses much CPU time
	}
	if r.Err != nil || cfg.Full {
		if err := os.WriteFile(traceFile(cfg.Seed), []byte(r.Trace), 0o600); err != nil {
			t.Error(err)
		}
	}
	return r
}
