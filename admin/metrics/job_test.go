package metrics

import (
	"testing"

	"baton/cluster/job"
)

func TestJobMetrics(t *testing.T) {
	s, reg := newSet(t, map[string]string{"state": "a label that operators may have"})
	s.SetVerdict(&Verdict{Job: &job.Progress{Head: job.Head{State: job.Running}, Done: 3, CopiedBytes: 70, SecondsLeft: new(int64(9)),
		Copies: []job.Copy{{Stuck: true}, {}}, Waits: []job.Wait{{Kind: job.WaitSpace, Seconds: 60}, {Kind: job.WaitSpace, Seconds: 5}}}})
	for _, c := range []struct {
		name   string
		labels []string
		want   float64
	}{
		{"baton_job_state", []string{"job_state=running"}, 1}, {"baton_job_steps", []string{"step_state=done"}, 3},
		{"baton_job_wait_seconds", []string{"kind=space"}, 60}, {"baton_job_copied_bytes", nil, 70}, {"baton_job_stuck_copies", nil, 1},
		{"baton_job_remaining_seconds", nil, 9},
	} {
		if got, _ := value(t, reg, c.name, c.labels...); got != c.want {
			t.Errorf("%s%v is %v, want %v", c.name, c.labels, got, c.want)
		}
	}
	s.SetVerdict(&Verdict{})
	if _, ok := value(t, reg, "baton_job_state"); ok {
		t.Error("a job has metrics after its end")
	}
}
