package compare

import (
	"testing"
	"time"

	"baton/cluster/observed"
)

// Only a controller that runs can fail to make a decision.
func TestMissingDecisions(t *testing.T) {
	failedDir := observed.Change{FailedDir: new(int32(1))}
	returned := func() *script { return newScript(1, 1).ends(1).decides(-1, 1).wait(time.Minute).registers(1) }
	for name, c := range map[string]struct {
		s                *script
		missing, outages int
	}{
		"the leader has failed":           {newScript(1, 1, 2).ends(1), 1, 1},
		"a follower has failed":           {newScript(1, 1, 2).ends(2), 1, 0},
		"an in-sync replica has returned": {returned(), 1, 0},
		"its log directory has failed":    {returned().add(failedDir), 0, 0},
		"the controller has failed, too":  {newScript(1, 1, 2).ends(1, 3), 0, 0},
	} {
		r := c.s.wait(lag).untouched().result(time.Minute)
		if r.Missing != c.missing || r.Different != c.missing || r.Unexplained != 0 ||
			c.outages > 0 && (r.Longest[0].Cause != NoDecision || r.Longest[0].Outages[0].MS != lag.Milliseconds()) {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestElectionsThatMayHaveLostRecords(t *testing.T) {
	for name, c := range map[string]struct {
		s     *script
		risky int
	}{
		"an in-sync replica that has not restarted": {newScript(1, 1, 2).ends(1).decides(2, 2), 0},
		"the last one after its restart":            {newScript(1, 1).ends(1).decides(-1, 1).wait(time.Minute).registers(1).decides(1, 1), 1},
		"a replica that is not in sync":             {newScript(1, 1).ends(1).decides(2, 2), 1},
	} {
		if r := c.s.result(2 * time.Minute); r.Risky != c.risky || len(r.RiskyElections) != c.risky {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestFailedDirsEndWithTheRegistration(t *testing.T) {
	s, w := newScript(1, 1, 2).add(observed.Change{FailedDir: new(int32(2))}), &Watcher{}
	if play(w, s.changes, 0); len(w.FailedDirs()) != 1 || w.FailedDirs()[0] != 2 {
		t.Errorf("after the report: %v", w.FailedDirs())
	}
	s.changes = nil
	if play(w, s.ends(2).registers(2).changes, 0); len(w.FailedDirs()) != 0 {
		t.Errorf("after the restart: %v", w.FailedDirs())
	}
}
