package coresim

import (
	"testing"

	"baton/internal/testkit/exemption"
)

// TestJobs runs seeds with several jobs, in which brokers and disks stay dead; BATON_SIM_SEEDS says how many.
func TestJobs(t *testing.T) {
	exemption.Take()
	total, jobs, withDead, seen := seeds(t, 100), 0, 0, map[string]int{}
	for i := range total {
		n := *firstFlag + uint64(i)
		r := newSim(n, Bugs{}, total == 1).withJobs().run(nil)
		if r.Fail != "" {
			t.Errorf("seed %d: %s\nreplay: BATON_SIM_SEEDS=1 go test ./internal/testkit/coresim -run TestJobs -first=%d\n%s", n, r.Fail, n, r.Trace)
		}
		for mark := range r.Marks {
			seen[mark]++
		}
		if jobs += r.Marks["job"]; r.Marks["job-loses-broker"]+r.Marks["job-loses-disk"] > 0 {
			withDead++
		}
	}
	t.Logf("exemptions:\n%v", exemption.Take())
	t.Logf("%d seeds with %d jobs; in %d seeds, a broker or disk failed during a job and stayed dead", total, jobs, withDead)
	if total >= 100 && (withDead < total/4 || jobs < 2*total) {
		t.Error("expected two jobs for each seed, and such a failure in a quarter of the seeds")
	}
	for _, mark := range []string{"min-isr-1", "min-isr-2", "job-loses-broker", "job-loses-disk", "job-loses-space", "job-throttled-fetch",
		"job-step-done", "job-step-taken-back", "job-step-partly-done", "job-finished", "job-cancelled", "job-stalled", "job-handed-back"} {
		if t.Logf("%s: %d seeds", mark, seen[mark]); total >= 100 && seen[mark] == 0 {
			t.Errorf("never seen: %s", mark)
		}
	}
}
