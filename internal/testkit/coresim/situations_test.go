package coresim

import (
	"regexp"
	"testing"

	"baton/internal/testkit/tier"
)

// runSituation runs seeds of one kind, and checks that each mark has occurred. first is their number in the first tier.
func runSituation(t *testing.T, first, percent int, kind func(*sim) *sim, marks ...string) {
	t.Helper()
	run := func(seed uint64, trace bool) Result { return kind(newSim(seed, Bugs{}, trace)).run(nil) }
	family{run, tier.Pick(first, 5*first, 25*first), percent}.search(t).Expect(t, first, marks...)
}

func TestSuspicions(t *testing.T) {
	t.Parallel()
	runSituation(t, 30, 10, func(s *sim) *sim { return s.with((*sim).withSuspicions) }, "broker suspected", "suspect replaced",
		"suspicion withdrawn", "guard-unconfirmed", "guard-false-alarm", "guard-too-many", "guard-off")
}

func TestStalls(t *testing.T) {
	t.Parallel()
	runSituation(t, 30, 10, func(s *sim) *sim { return s.with((*sim).withStalls) }, "stalled-removed", "stalled-leader-replaced", "demoted",
		"demotion-ended")
}

func TestGaps(t *testing.T) {
	t.Parallel()
	runSituation(t, 20, 6, func(s *sim) *sim { return s.with((*sim).withGaps, (*sim).withDrains) }, "log-start", "log-start-lost",
		"start-awaited", "moved-to-read-replica", "leader-drained")
}

func TestJobsWithGaps(t *testing.T) {
	t.Parallel()
	runSituation(t, 5, 4, func(s *sim) *sim { return s.withJobs().with((*sim).withGaps) }, "start-awaited", "job-step-done")
}

func TestMovesBetweenDisks(t *testing.T) {
	t.Parallel()
	runSituation(t, 6, 5, func(s *sim) *sim { return s.withJobs().with((*sim).withMoves) }, "move-started", "move-throttled", "move-done")
}

func TestNewerEpochs(t *testing.T) {
	t.Parallel()
	runSituation(t, 20, 4, func(s *sim) *sim { return s.with((*sim).withRestore) }, "zookeeper-restored", "backup-leader-behind",
		"state-restored")
}

// TestOpenFindingsAfterRestore shows the faults that the planner still has, and that TestNewerEpochs therefore keeps away from. It fails
// when one no longer occurs. Then delete its field of restore, so that all runs can meet it.
func TestOpenFindingsAfterRestore(t *testing.T) {
	tier.Need(t, tier.CI)
	t.Parallel()
	for name, c := range map[string]struct {
		restore
		failure string
	}{
		"metadata has the state from which a raised epoch is decided": {restore{quick: true}, "which ZooKeeper never had"},
	} {
		found := false
		for seed := uint64(1); seed <= 300 && !found; seed++ {
			s, r := newSim(seed, Bugs{}, false), c.restore
			s.restore = &r
			fail := s.run(nil).Fail
			if found = regexp.MustCompile(c.failure).MatchString(fail); found {
				t.Logf("%s: seed %d: %s", name, seed, fail)
			}
		}
		if !found {
			t.Errorf("no longer occurs: %s", name)
		}
	}
}

func TestUsers(t *testing.T) {
	t.Parallel()
	runSituation(t, 8, 1, func(s *sim) *sim { return s.with((*sim).withUsers) }, "credential-written", "credential-missing")
}
