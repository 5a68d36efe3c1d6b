package seeds

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"baton/testbed/judge"
)

const (
	// childEnv has the first seed and the number of seeds of a process that Search has started. It prints outcomeLine for each.
	childEnv    = "BATON_SIM_RANGE"
	outcomeLine = "outcome of a seed: "
	// seedsPerChild is small, so that no core is idle for long at the end of a family.
	seedsPerChild = 25
)

func seedsOfChild() (first uint64, n int, isChild bool) {
	_, err := fmt.Sscan(os.Getenv(childEnv), &first, &n)
	return first, n, err == nil
}

func runAsChild(t *testing.T, f Family, first uint64, n int) {
	for i := range uint64(n) {
		o := f.run(first+i, false)
		line, err := json.Marshal(o)
		if err != nil {
			t.Fatal(err)
		}
		if fmt.Printf("%s%s\n", outcomeLine, line); failFast() && o.hasFailed() {
			return
		}
	}
}

func (o Outcome) hasFailed() bool {
	for _, message := range o.Failures {
		if judge.OpenFaultOf(message) == nil {
			return true
		}
	}
	return false
}

// runInChildren runs some seeds in another process. If that crashes, the seed that was running has failed, and a new process continues.
func runInChildren(t *testing.T, f Family, first uint64, n int, add func(Outcome)) {
	for end := first + uint64(n); first < end; {
		args := []string{"-test.run=^" + t.Name() + "$", "-test.timeout=1h", fmt.Sprint("-test.failfast=", failFast())}
		cmd := exec.CommandContext(t.Context(), os.Args[0], append(args, f.Args...)...)
		// Most runs use little memory, and need few collections. The logs of a run with large records can take 700 MB.
		cmd.Env = append(os.Environ(), fmt.Sprint(childEnv, "=", first, end-first), "GOMAXPROCS=1", "GOGC=400", "GOMEMLIMIT=1500MiB")
		out, err := cmd.CombinedOutput()
		var other []byte
		for line := range bytes.Lines(out) {
			var o Outcome
			if text, ok := bytes.CutPrefix(line, []byte(outcomeLine)); ok && json.Unmarshal(text, &o) == nil {
				add(o)
				first++
			} else {
				other = append(other, line...)
			}
		}
		if err == nil && (first == end || failFast()) {
			return
		}
		// The race detector fails a process only at its end.
		seed := min(first, end-1)
		add(Outcome{Seed: seed, Failures: []string{fmt.Sprintf("its process has failed (%v): %s", err, reasonIn(other))}, Details: string(other)})
		if first = seed + 1; failFast() {
			return
		}
	}
}

// reasonIn returns the line of a process's output that says why it has failed.
func reasonIn(out []byte) string {
	for line := range strings.Lines(string(out)) {
		if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") || strings.Contains(line, "DATA RACE") {
			return strings.TrimSpace(line)
		}
	}
	return "see its output"
}
