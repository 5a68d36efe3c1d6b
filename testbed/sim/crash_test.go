package sim

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/testbed/kit/tier"
)

var points = flag.String("points", "", "TestCrashPoints: run only these points, as OPERATION/FAULT/STEP,…; a single one has a full trace")

const (
	pointLine = "sim point: "

	// pointChunk is the number of points per process.
	pointChunk = 20
)

// pointFigures is the report of a process.
type pointFigures struct {
	Run, Injected int
	Failed        []string `json:",omitempty"`
}

// TestCrashPoints injects each fault at each step of the operations. First it runs each operation without a fault, to count the steps.
// In a search for new failures it runs each point with several seeds.
func TestCrashPoints(t *testing.T) {
	if *points != "" {
		reportPoints(t, *points)
		return
	}
	start := time.Now()
	all := everyPoint(t)
	n, times := len(all), tier.NewSeeds(1, 10)
	if tier.Limited() {
		times = 1
	}
	some, err := strconv.Atoi(os.Getenv("BATON_SIM_POINTS"))
	if err != nil {
		some = min(tier.Pick(5, 60, n), n/slower)
	}
	if some < n {
		all = sample(all, some)
	}
	var f pointFigures
	for i := range times {
		f = f.plus(runPoints(t, all, *first+uint64(i)))
	}
	t.Logf("%d operations, %d faults, %d points: %d run in %v, %d injected, %d failed", len(Operations()), len(Faults()), n, f.Run,
		time.Since(start).Round(time.Millisecond), f.Injected, len(f.Failed))
	// The number of steps varies a little between runs, so the last steps may not be reached.
	if !t.Failed() && f.Injected < f.Run*9/10 {
		t.Errorf("only %d of %d points were reached", f.Injected, f.Run)
	}
}

func (f pointFigures) plus(o pointFigures) pointFigures {
	return pointFigures{f.Run + o.Run, f.Injected + o.Injected, append(f.Failed, o.Failed...)}
}

// everyPoint runs each operation without a fault and returns all its points.
func everyPoint(t *testing.T) (all []Point) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for _, name := range Operations() {
		at := Point{Operation: name, Blow: KillBefore}
		r, steps, _ := runPoint(t, Config{Seed: *first}, at)
		if r.Err != nil {
			t.Fatalf("%s, without a fault: %v\n  trace: %s", name, r.Err, pointTrace(at))
		}
		t.Logf("%s: %d steps: %s", name, len(steps), strings.Join(steps, ", "))
		for step := range steps {
			for _, fault := range Faults() {
				all = append(all, Point{name, fault, step + 1})
			}
		}
	}
	return all
}

// sample selects about n points, spread over the whole list.
func sample(all []Point, n int) (some []Point) {
	stride := max(1, len(all)/max(1, n))
	for stride%len(Faults()) == 0 || stride%2 == 0 || stride%3 == 0 {
		stride++ // otherwise some faults would never be selected
	}
	for i := 0; i < len(all); i += stride {
		some = append(some, all[i])
	}
	return some
}

// runPoints runs points in several processes with one thread each.
func runPoints(t *testing.T, all []Point, seed uint64) (f pointFigures) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	chunks := make(chan []Point)
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for some := range chunks {
				got, err := runPointsInChild(t, some, seed)
				mu.Lock()
				f = f.plus(got)
				for _, what := range got.Failed {
					t.Error(what)
				}
				if err != nil {
					t.Error(err)
				}
				mu.Unlock()
			}
		})
	}
	for some := range slices.Chunk(all, pointChunk) {
		mu.Lock()
		failed := t.Failed()
		mu.Unlock()
		if failed && failFast() {
			break
		}
		chunks <- some
	}
	close(chunks)
	wg.Wait()
	return f
}

func runPointsInChild(t *testing.T, some []Point, seed uint64) (f pointFigures, err error) {
	var names []string
	for _, p := range some {
		names = append(names, p.String())
	}
	out, err := inChild(t, "TestCrashPoints", "-points="+strings.Join(names, ","), fmt.Sprint("-seed=", seed))
	report, last := "", ""
	for line := range strings.Lines(string(out)) {
		if text, ok := strings.CutPrefix(line, reportLine); ok {
			report = text
		}
		if text, ok := strings.CutPrefix(line, pointLine); ok {
			last = strings.TrimSpace(text)
		}
	}
	if report != "" {
		return f, json.Unmarshal([]byte(report), &f)
	}
	return f, fmt.Errorf("%s: %w\n  again: %s\n%s", last, err, again(last, seed), out) // a panic or a time-out belongs to the point that started last
}

func again(point string, seed uint64) string {
	return fmt.Sprintf("go test ./testbed/sim -run TestCrashPoints -seed %d -points %s", seed, point)
}

func pointTrace(p Point) string {
	return filepath.Join(os.TempDir(), fmt.Sprintf("baton-%d-sim-%s.trace", os.Getuid(), strings.ReplaceAll(p.String(), "/", "-")))
}

// reportPoints runs points in this process.
func reportPoints(t *testing.T, list string) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	names := strings.Split(list, ",")
	var f pointFigures
	for _, name := range names {
		at, err := ParsePoint(name)
		if err != nil {
			t.Fatal(err)
		}
		r, steps, injected := runPoint(t, Config{Seed: *first, Full: len(names) == 1}, at)
		f.Run++
		if injected {
			f.Injected++
		}
		if r.Err == nil {
			continue
		}
		what := "no step"
		if injected {
			what = steps[at.Step-1]
		}
		f.Failed = append(f.Failed, fmt.Sprintf("%s, fault at %s: %v\n  trace: %s\n  again: %s", at, what, r.Err, pointTrace(at), again(name, *first)))
		t.Error(f.Failed[len(f.Failed)-1])
		if failFast() {
			break
		}
	}
	report, err := json.Marshal(f)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Println(reportLine + string(report))
}

func runPoint(t *testing.T, cfg Config, at Point) (r Result, steps []string, injected bool) {
	t.Helper()
	fmt.Println(pointLine + at.String())
	start := time.Now()
	inBubble(t, func() { r, steps, injected = RunPoint(cfg, at) })
	if took := time.Since(start); took > 5*time.Second*slower {
		t.Logf("%s took %v", at, took)
	}
	if r.Err != nil || cfg.Full {
		if err := os.WriteFile(pointTrace(at), []byte(r.Trace), 0o600); err != nil {
			t.Error(err)
		}
	}
	return r, steps, injected
}
