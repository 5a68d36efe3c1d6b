package coresim

import (
	"testing"

	"baton/testbed/kit/tier"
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
	runSituation(t, 30, 5, func(s *sim) *sim { return s.with((*sim).withStalls) }, "stalled-removed", "stalled-leader-replaced", "demoted",
		"demotion-ended")
}

func TestDoubts(t *testing.T) {
	t.Parallel()
	kind := func(s *sim) *sim {
		if s.seed%4 == 0 {
			return s.withJobs().with((*sim).withDoubts)
		}
		return s.with((*sim).withStalls, (*sim).withDoubts)
	}
	runSituation(t, 20, 5, kind, "doubtful-removed")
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
	runSituation(t, 40, 4, func(s *sim) *sim { return s.with((*sim).withRestore) }, "zookeeper-restored", "backup-leader-behind",
		"state-restored", "sessions-ended-by-restore", "late-leader-stopped")
}

// The logs are measured before all brokers have their first metadata, which must not have the state from which the next one is decided.
func TestQuickMeasurementAfterRestore(t *testing.T) {
	t.Parallel()
	for seed := range uint64(tier.Pick(5, 60, 300)) {
		s := newSim(seed+1, Bugs{}, false)
		s.restore = &restore{quick: true}
		if failure := s.run(nil).Fail; failure != "" {
			t.Errorf("seed %d: %s", seed+1, failure)
		}
	}
}

func TestChangingSettings(t *testing.T) {
	t.Parallel()
	runSituation(t, 30, 5, func(s *sim) *sim { return s.with((*sim).withSettings) }, "settings-changed", "settings-awaited")
}

func TestUsers(t *testing.T) {
	t.Parallel()
	runSituation(t, 8, 1, func(s *sim) *sim { return s.with((*sim).withUsers) }, "credential-written", "credential-missing")
}

func TestUnreadableStates(t *testing.T) {
	t.Parallel()
	runSituation(t, 10, 3, func(s *sim) *sim { return s.with((*sim).withUnreadableStates) })
}

// TestCutoff has no restart of a broker, so Baton must not say that a log has lost records.
func TestCutoff(t *testing.T) {
	t.Parallel()
	runSituation(t, 40, 4, func(s *sim) *sim { return s.with((*sim).withLostSessions) }, "cut-off", "fetched-from-unregistered-leader")
}

func TestMixed(t *testing.T) {
	t.Parallel()
	runSituation(t, 40, 4, func(s *sim) *sim { return s.with((*sim).withLostSessionsAndRestarts) }, "cut-off", "lost-log-end", "lost-disk")
}

func TestUncleanRecoveries(t *testing.T) {
	t.Parallel()
	runSituation(t, 10, 3, func(s *sim) *sim { return s.with((*sim).withUncleanRecoveries) }, "unclean")
}

// In these seeds, Baton is right although it looks wrong.
func TestRightInRareSeeds(t *testing.T) {
	t.Parallel()
	for name, s := range map[string]*sim{
		"without topic ids, a broker is forgotten twice":    newSim(183762887, Bugs{}, false).with((*sim).withStalls),
		"a replica returns before its new leader leads":     newSim(183767146, Bugs{}, false).with((*sim).withSuspicions),
		"a job keeps a log with the id of an earlier topic": newSim(183763854, Bugs{}, false).withJobs(),
		"a replica that is being removed proves no restore": newSim(183763876, Bugs{}, false).withJobs(),
		"nor does one that cannot be deleted yet":           newSim(183767365, Bugs{}, false).withJobs(),
		"a log that grew after a start proves no restore":   newSim(183761250, Bugs{}, false),
		"a wait for lists that has ended is not inherited":  newSim(381, Bugs{}, false),
	} {
		if failure := s.run(nil).Fail; failure != "" {
			t.Errorf("%s: %s", name, failure)
		}
	}
}
