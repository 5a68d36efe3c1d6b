package main

import (
	"strings"
	"testing"

	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/testbed/kit/balancetest"
)

func TestRepairReplacesAJob(t *testing.T) {
	const old = "balance --topics o*"
	for _, c := range []struct {
		input, line string
		code        int
		text, job   string
	}{
		{"", "repair", 0, "The repair replaces the job", old},
		{"", "repair --yes --dry-run", 0, "1, 9 -> 1, 2", old},
		{">n\n", "repair", 3, "not confirmed", old},
		{"", "repair --yes --brokers 1", 4, "Left out: orders-0, orders-1", old},
		{"", "repair --dry-run --brokers 1", 4, "Nothing can be changed now.", old},
		{">y\n", "repair", 0, "Job j1 has started", "repair"},
		{"", "repair --yes --max-bytes 1GB", 4, "leaves out 1 partition", "repair --max-bytes 1GB"},
	} {
		n := newJobNode()
		n.cluster = balancetest.WithRacks(units.TB, "", "").Add("orders", units.GB, 0, []int32{1, 9}, []int32{1, 9}).Snapshot()
		n.job = &job.Job{Head: job.Head{ID: "j0", Command: old, State: job.Running, OwnRates: job.Rates{}}}
		n.snapshot = func([]string) *snapshot.Document {
			d := *n.cluster
			d.Job, _ = n.Job(t.Context())
			return &d
		}
		replaced := n.job
		r := n.run(t, c.input, c.line)
		if replaced.State != job.Running {
			t.Errorf("%s: the old job is %s", c.line, replaced.State)
		}
		now, _ := n.Job(t.Context())
		if r.code != c.code || !strings.Contains(r.out+r.errs, c.text) || now.Command != c.job || now.State != job.Running {
			t.Errorf("%s: got %+v, and the job %+v", c.line, r, now)
		}
		if out := n.run(t, "", "job").out; strings.Contains(out, "balance --topics 'o*'` does the rest") == (c.job == old) {
			t.Errorf("after %s: %s", c.line, out)
		}
	}
}

func TestRestOfAJobCanBePasted(t *testing.T) {
	for line, want := range map[string]string{
		"empty-broker 2,3 --to 7":             " empty-broker 2,3 --to 7`",
		"balance --topics a;b --$x it's":      ` --topics 'a;b' '--$x' 'it'\''s'`,
		"balance --exclude-topics a,b…":       "the same command",
		"reassign my moves.json --rate 5MB/s": " reassign 'my moves.json' --rate 5MB/s`",
		"empty-broker 4 --to 5":               " does the rest, unless the repair has put",
		"reassign -":                          " reassign -` does the rest, with the same input",
	} {
		if got := restOf(line); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestRestOfAJobHasAllFlags(t *testing.T) {
	for _, text := range []string{"5MB/s", "1048576B/s"} {
		rate, err := units.ParseRate(text)
		got := restOf(balance.CommandToFinish(&job.Head{Command: "balance", Rate: rate, AcceptRacks: true, KeepThrottles: true}))
		if err != nil || !strings.Contains(got, " balance --rate "+text+" --accept-racks --keep-throttles`") {
			t.Errorf("got %q, %v", got, err)
		}
	}
}
