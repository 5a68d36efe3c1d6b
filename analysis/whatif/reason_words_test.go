package whatif

import "testing"

func TestReasonKeepsWordsThatAreNotAboutItsPartitions(t *testing.T) {
	r := are("moved (by a job: x) until the brokers are online").explainedFor(": its log", ": their logs")
	r.Count, r.Examples = 1, []string{"t-0"}
	if got, want := r.String(), "1 partition is moved (by a job: x) until the brokers are online: its log (t-0)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := r.Brief(), "t-0 is moved (by a job: x) until the brokers are online"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
