package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"baton/analysis/snapshot"
)

// sources returns the flags with which a command gets a document from a running Baton, and from a file.
func sources(t *testing.T, d *snapshot.Document) [][]string {
	t.Helper()
	var text strings.Builder
	file := filepath.Join(t.TempDir(), "cluster.json")
	if err := d.Encode(&text); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return [][]string{{"--socket", serve(t, &fakeNode{snapshot: func([]string) *snapshot.Document { return d }})}, {"--snapshot", file}}
}

func TestPartitionFilters(t *testing.T) {
	t.Parallel()
	d := rackedCluster(3, 4) // orders-0 has its preferred leader and enough in-sync replicas, but not broker 1
	views := snapshot.Topic{Name: "views"}
	for n := range int32(60) {
		views.Partitions = append(views.Partitions, snapshot.Partition{Number: n, Replicas: []int32{4}, ISR: []int32{4}, Leader: 4})
	}
	d.Topics, d.Away = append(d.Topics, views), []snapshot.Away{{ID: 7}}
	row := regexp.MustCompile(`(?m)^(\w+-\d+) +(\S+)`)
	for _, source := range sources(t, d) {
		run := func(line string) result {
			return command(t, nil, append(strings.Fields("partitions "+line), source...)...)
		}
		for line, want := range map[string]string{
			"":                               "orders-0 under-replicated",
			"--under-replicated":             "orders-0 under-replicated",
			"--under-replicated --all":       "orders-0 under-replicated",
			"--under-replicated --broker 2":  "",
			"--broker 7":                     "",
			"--broker 2 --all":               "orders-1 ok",
			"--broker 1,2 --all":             "orders-0 under-replicated orders-1 ok",
			"--topic views --broker 1 --all": "",
			"--topic views --all --limit 1":  "views-0 ok",
			"--topic views --topic orders":   "orders-0 under-replicated",
		} {
			r := run(line)
			if got := strings.Fields(strings.Join(row.FindAllString(r.out, -1), " ")); r.code != 0 || strings.Join(got, " ") != want {
				t.Errorf("partitions %s %s: want %q, got %+v", line, source[0], want, r)
			}
		}
		ofElect := func(a *app) { a.environ = append(a.environ, "BATON_TOPIC=views", "BATON_BROKER=4", "BATON_ALL=true") }
		if out := command(t, ofElect, append([]string{"partitions"}, source...)...).out; out != run("").out {
			t.Errorf("with the variables of other commands: %s", out)
		}
		if out := run("--all").out; len(row.FindAllString(out, -1)) != 62 {
			t.Errorf("--all: %s", out)
		}
		run("--topic views").want(t, 0, "--all lists the healthy ones")
		run("--topic views --all -o json").want(t, 0, `"total": 60`, `"partition":59,"states":[]`)
		run("--topic view").want(t, 2, `unknown topic "view"`)
		run("--topic=").want(t, 2, "--topic is empty")
		run("--broker 9").want(t, 2, "unknown broker 9")
		run("--broker x").want(t, 2, "expected numbers")
	}
}
