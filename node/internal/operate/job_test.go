package operate

import (
	"strings"
	"testing"

	"baton/admin"
	"baton/cluster/job"
)

func TestAJobNeedsTheIdentityOfEachTopic(t *testing.T) {
	steps := []job.Step{{Topic: "old", Created: 7}, {Topic: "new"}}
	if err := checkIdentities(steps[:1]); err != nil {
		t.Error(err)
	}
	if err := checkIdentities(steps); admin.KindOf(err) != admin.KindRefused || !strings.Contains(err.Error(), "topic new has just") {
		t.Errorf("got %v", err)
	}
}

func TestTakeoverSaysWhatBecomesOfAPausedJob(t *testing.T) {
	paused := job.Head{ID: "a", State: job.Paused}
	for want, c := range map[string]struct {
		now       job.Progress
		automatic bool
	}{
		"stays paused until `baton job resume`":    {now: job.Progress{Head: paused, Waiting: 1}},
		"or until an automatic repair replaces it": {job.Progress{Head: paused, Waiting: 1}, true},
		"it has no steps left":                     {now: job.Progress{Head: paused, Done: 1}},
		"ends when its running steps are done":     {now: job.Progress{Head: paused, Running: 1}},
		"has replaced it":                          {now: job.Progress{Head: job.Head{ID: "b"}}},
	} {
		if got := describePaused(&c.now, &paused, c.automatic); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
