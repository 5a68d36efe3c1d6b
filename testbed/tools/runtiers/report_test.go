package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSlowestTestsAreReported(t *testing.T) {
	s, found := step{name: "stories"}, &result{}
	read := reader{isInterrupted: func() bool { return false },
		step: s, module: "baton", result: found, log: io.Discard, out: io.Discard, output: map[string]map[string][]event{},
		clocks: map[[2]string]clock{}}
	events := []event{
		{Action: "output", Test: "TestLate/a", Output: "room.go:68: room for 1 clusters: waited 600 s, used it for 70 s\n"},
		{Action: "pass", Test: "TestLate/a", Elapsed: 670}, {Action: "pass", Test: "TestLate", Elapsed: 670},
		{Action: "pass", Test: "TestParallel/a/b", Elapsed: 50}, {Action: "pass", Test: "TestParallel/a", Elapsed: 50},
		{Action: "pass", Test: "TestParallel/c", Elapsed: 40}, {Action: "pass", Test: "TestParallel"},
		{Action: "fail", Test: "TestFails", Elapsed: 80},
	}
	for n := range 2 * slowestTests {
		events = append(events, event{Action: "pass", Test: fmt.Sprint("Test", n), Elapsed: float64(n)})
	}
	for _, e := range events {
		e.Package = "baton/a"
		read.handle(e)
	}
	var out strings.Builder
	reportSlowest(&out, []step{s, {name: "not-run"}}, &results{Steps: map[string]*result{s.name: found}})
	want := "\nThe slowest tests of step stories:\n    1m30s  ./a TestParallel\n    1m20s  ./a TestFails\n    1m10s  ./a TestLate\n"
	if got := out.String(); !strings.HasPrefix(got, want) || strings.Count(got, "./a") != slowestTests {
		t.Errorf("got %s\nwant %d tests, beginning with %s", got, slowestTests, want)
	}
	source, err := os.ReadFile(filepath.Join("..", "..", "e2e", "kafka", "room.go"))
	if err != nil || !strings.Contains(string(source), "room for %d clusters: waited %.0f s") {
		t.Errorf("kafka.Room no longer logs the line that waitedForRoom matches (%v)", err)
	}
}
