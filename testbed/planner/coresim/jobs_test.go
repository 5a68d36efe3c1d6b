package coresim

import "testing"

// TestJobs runs seeds with several jobs, in which brokers and disks stay dead.
func TestJobs(t *testing.T) {
	run := func(seed uint64, trace bool) Result {
		r := newSim(seed, Bugs{}, trace).withJobs().run(nil)
		r.Marks["job-loses-hardware"] = r.Marks["job-loses-broker"] + r.Marks["job-loses-disk"]
		return r
	}
	all := family{run, sized(100), 9}.search(t)
	if all.Seeds >= 100 && (all.With["job-loses-hardware"] < all.Seeds/4 || all.Counts["job"] < 2*all.Seeds) {
		t.Error("expected two jobs for each seed, and in a quarter of the seeds a broker or disk that fails during a job and stays dead")
	}
	all.Expect(t, 100, "min-isr-1", "min-isr-2", "job-loses-broker", "job-loses-disk", "job-loses-space", "job-throttled-fetch",
		"job-step-done", "job-step-taken-back", "job-step-partly-done", "job-finished", "job-cancelled", "job-stalled", "job-handed-back",
		"job-keeps-spares", "job-stored-cancellation")
}
