package main

import (
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/cluster/job"
)

func TestStatusShowsTheJobAndOtherReassignments(t *testing.T) {
	st := admin.Status{Source: admin.SourceActive,
		Job: &job.Progress{Head: job.Head{Command: "balance", Who: "ann\x1b[2J", State: job.Running, Steps: 4}, Done: 1, Bytes: 4e9,
			CopiedBytes: 1e9, Waits: []job.Wait{{Text: "broker 7 is offline"}}},
		Operations: []admin.Operation{{Kind: admin.TopicDeletion, Topic: "old"},
			{Kind: admin.Reassignment, Topic: "orders", Of: 2, Done: 1, Bytes: 800, CopiedBytes: 500}}}
	table := func() string {
		var out strings.Builder
		statusTable(&out, st)
		return out.String()
	}
	for _, want := range []string{"running, 25 %: 1 of 4 steps done, 1 GB of 4 GB copied -> baton job", "broker 7 is offline",
		"orders: 1 of 2 new replicas in sync, 500 B of 800 B copied"} {
		if got := table(); !strings.Contains(got, want) || strings.Contains(got, "\x1b") || strings.Contains(got, " old:") {
			t.Errorf("want %q in\n%s", want, got)
		}
	}
	for age, shown := range map[time.Duration]bool{time.Hour: true, 2 * endedJobShown: false} {
		st.Job.State, st.Job.Waits, st.Job.Result = job.Ended, nil, &job.Result{Ended: time.Now().Add(-age).UnixMilli(), Done: 4}
		if got := table(); strings.Contains(got, "4 of 4 steps done") != shown {
			t.Errorf("%v after the end:\n%s", age, got)
		}
	}
}
