package main

import (
	"regexp"
	"strings"
	"testing"

	"baton/docs"
)

// TestCommandsInTheDocs: the flags that performance.md gives to make bench are valid.
func TestCommandsInTheDocs(t *testing.T) {
	commands := regexp.MustCompile(`BENCH='([^']*)'`).FindAllStringSubmatch(docs.Text("performance.md"), -1)
	if len(commands) == 0 {
		t.Fatal("no commands")
	}
	for _, m := range commands {
		if _, err := parse(strings.Fields(m[1])); err != nil {
			t.Errorf("%s: %v", m[1], err)
		}
	}
}

func TestAnUnknownScenario(t *testing.T) {
	const want = `no scenario "rolling"; expected some of failover, warm, lost, shutdown, topics, restart, outage, memory`
	if _, err := parse(strings.Fields("-scenarios lost,rolling")); err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("the error is %v, expected: %s", err, want)
	}
}
