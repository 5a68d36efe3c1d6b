package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/docs"
	"baton/internal/units"
	"baton/testbed/kit/balancetest"
	"baton/testbed/kit/tier"
)

// grownCluster has three brokers in three racks, and a new one in the third rack.
func grownCluster() *balancetest.Cluster {
	return balancetest.WithRacks(units.TB, "a", "b", "c", "c").
		Add("orders", 40*units.GB, 2*units.MB, slices.Repeat([][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}, 4)...).
		Add("audit-1", units.GB, 0, []int32{1, 3})
}

// proposing runs a command with a snapshot on its standard input.
func proposing(t *testing.T, d *snapshot.Document, args ...string) result {
	t.Helper()
	var text bytes.Buffer
	if err := d.Encode(&text); err != nil {
		t.Fatal(err)
	}
	return command(t, func(a *app) { a.in = &text }, append(args, "--snapshot", "-")...)
}

func TestProposalTexts(t *testing.T) {
	var all strings.Builder
	for _, line := range []string{"balance --yes", "balance -o kafka --rate 50mb/s --max-bytes 0.1TB", "empty-broker 3 --to 4 --dry-run",
		"empty-broker 3 --exclude-topics audit-*", "replication-factor audit-1 1", "replication-factor orders 3 -o kafka",
		"replication-factor audit-1 3 -o json"} {
		r := proposing(t, grownCluster().Snapshot(), strings.Fields(line)...)
		fmt.Fprintf(&all, "$ baton %s\n%s-- standard error, and exit code %d:\n%s\n", line, r.out, r.code, r.errs)
	}
	golden(t, "proposals", all.String())
}

func TestProposalFromRunningBaton(t *testing.T) {
	c := grownCluster()
	socket := serve(t, &fakeNode{snapshot: func([]string) *snapshot.Document { return c.Snapshot() }})
	r := command(t, nil, "balance", "--socket", socket, "-o", "kafka")
	var file struct {
		Version    int
		Partitions []balancetest.Step
	}
	if err := json.Unmarshal([]byte(r.out), &file); err != nil || file.Version != 1 || len(file.Partitions) == 0 {
		t.Fatalf("%v: %+v", err, r)
	}
	after, _, err := c.Apply(file.Partitions)
	if err != nil {
		t.Fatal(err)
	}
	proposing(t, after.Snapshot(), "balance", "-o", "kafka").want(t, 0, `{"version":1,"partitions":[]}`, "There is nothing to change.")
}

// measuringNode records that it was asked to measure the load.
type measuringNode struct {
	*fakeNode
	measured atomic.Bool
}

func (n *measuringNode) MeasureLoad(context.Context) { n.measured.Store(true) }

func TestProposalMeasuresMissingSizes(t *testing.T) {
	n := &measuringNode{}
	n.fakeNode = &fakeNode{snapshot: func([]string) *snapshot.Document {
		d := grownCluster().Snapshot()
		if !n.measured.Load() {
			d.Topic("audit-1").Partitions[0].Sizes = nil
		}
		return d
	}}
	command(t, nil, "replication-factor", "audit-1", "3", "--socket", serve(t, n)).want(t, 0, "It copies 1 replica: 1 GB")
}

func TestProposalDuringAJob(t *testing.T) {
	d := grownCluster().Snapshot()
	d.Job = &job.Progress{Head: job.Head{Command: "balance", State: job.Running}}
	socket := serve(t, &fakeNode{snapshot: func([]string) *snapshot.Document { return d }})
	for _, flag := range []string{"--dry-run", "--output=kafka"} {
		command(t, nil, "empty-broker", "3", flag, "--socket", socket).want(t, 0, "13 steps", "as `baton job cancel` would leave it")
	}
	command(t, nil, "empty-broker", "3", "--yes", "--socket", socket).want(t, 3, `the job "balance" is running`)
}

func TestProposalHasLeadersTrafficOnlyForPrograms(t *testing.T) {
	const text = "traffic stays"
	d := balancetest.WithRacks(units.TB, "", "").Add("hot", units.GB, units.MB, []int32{1, 2}).Snapshot()
	proposing(t, d, "balance", "-o", "json").want(t, 0, text)
	if r := proposing(t, d, "balance"); r.code != 0 || strings.Contains(r.out, text) {
		t.Errorf("got %+v", r)
	}
}

func TestProposalExitCodes(t *testing.T) {
	for line, want := range map[string]struct {
		code int
		text string
	}{
		"empty-broker 9":               {2, "unknown broker 9"},
		"empty-broker 3 4":             {2, "separate the ids"},
		"empty-broker 3 --to=":         {2, `--to "": expected a broker id`},
		"balance --brokers 1,x":        {2, "--brokers"},
		"balance --topics=":            {2, "--topics is empty"},
		"balance --rate 400Mbit/s":     {2, `--rate "400Mbit/s": expected bytes a second`},
		"balance --max-bytes 0":        {2, "expected more than 0"},
		"balance -o xml":               {2, "table, json, yaml, kafka"},
		"can-stop 1 -o kafka":          {2, "expected one of table, json, yaml\n"},
		"replication-factor orders":    {2, "replication-factor orders 3"},
		"replication-factor orders 0":  {2, "1 or more"},
		"replication-factor nothing 2": {2, "unknown topic"},
		"empty-broker 1":               {3, "--accept-racks"},
		"balance --rate 3MB/s":         {3, "--rate 4MB/s"},

		"empty-broker 1 --accept-racks": {0, "will be in fewer racks"},
	} {
		t.Run(line, func(t *testing.T) {
			proposing(t, grownCluster().Snapshot(), strings.Fields(line)...).want(t, want.code, want.text)
		})
	}
	d := grownCluster().Snapshot()
	d.Topics[1].Throttles = map[string]string{"follower.replication.throttled.replicas": "*"}
	proposing(t, d, "balance").want(t, 3, "\n  kafka-configs ")
	proposing(t, d, "balance", "--keep-throttles", "-o", "kafka").want(t, 0, "--execute, and then", "no throttle would apply")
	d.Load = nil
	if r := proposing(t, d, "balance", "-o", "kafka"); r.code != 3 || r.out != "" {
		t.Errorf("without load: %+v", r)
	}
}

func TestKafkaFileWarnsOfOrder(t *testing.T) {
	advice := kafkaAdvice(&balance.Proposal{Steps: []balance.Step{{}, {}, {LogDirs: []string{"/b"}}}, StepsAtOnce: 2}, false)
	result{out: strings.Join(advice, "\n")}.want(t, 0, "Keep only the first 2 steps", "names log directories")
}

func TestProposalProgress(t *testing.T) {
	var errs bytes.Buffer
	now := time.Now()
	progress := (&terminal{errs: &errs}).proposalProgress(func() time.Time { return now })
	for outside := range 5 {
		progress("moving replicas", outside)
		now = now.Add(proposalProgressEvery / 2)
	}
	const want = "  moving replicas; loads outside of their band: 2\n  moving replicas; loads outside of their band: 4\n"
	if errs.String() != want {
		t.Errorf("got %q", errs.String())
	}
}

// TestBalancePage runs the commands of the page in a shell.
func TestBalancePage(t *testing.T) {
	tier.Need(t, tier.CI) // it needs bash
	socket := serve(t, newJobNode())
	s := &pageSite{T: t, dir: t.TempDir()}
	script := fmt.Sprintf("baton() { %s=1 BATON_SOCKET=%q %q \"$@\"; }\n", asController, socket, self(t))
	if out, err := s.shell(t.Context(), script+docs.Commands(docs.Text("balance.md"))).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if moves, err := os.ReadFile(filepath.Join(s.dir, "moves.json")); err != nil || !bytes.Contains(moves, []byte(`"topic":"orders"`)) {
		t.Errorf("moves.json: %v\n%s", err, moves)
	}
}
