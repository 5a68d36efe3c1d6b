package coresim

import (
	"os"
	"regexp"
	"testing"

	"baton/internal/testkit/tier"
)

// runSituation runs seeds of one kind, and checks that each mark has occurred. BATON_SIM_SEEDS says how many.
func runSituation(t *testing.T, first int, kind func(*sim) *sim, marks ...string) {
	t.Helper()
	total, seen := tier.Pick(first, 5*first, 25*first), map[string]int{}
	if os.Getenv("BATON_SIM_SEEDS") != "" {
		total = seeds(t, total)
	}
	for i := range total {
		n := *firstFlag + uint64(i)
		r := kind(newSim(n, Bugs{}, total == 1)).run(nil)
		if r.Fail != "" {
			t.Errorf("seed %d: %s\nreplay: BATON_SIM_SEEDS=1 go test ./internal/testkit/coresim -run '%s$' -first=%d\n%s",
				n, r.Fail, t.Name(), n, r.Trace)
		}
		for mark := range r.Marks {
			seen[mark]++
		}
	}
	for _, mark := range marks {
		if t.Logf("%s: %d of %d seeds", mark, seen[mark], total); total >= first && seen[mark] == 0 {
			t.Errorf("never seen: %s", mark)
		}
	}
}

func TestSuspicions(t *testing.T) {
	t.Parallel()
	runSituation(t, 30, func(s *sim) *sim { return s.with((*sim).withSuspicions) }, "broker suspected", "suspect replaced",
		"suspicion withdrawn", "guard-unconfirmed", "guard-false-alarm", "guard-too-many", "guard-off")
}

func TestStalls(t *testing.T) {
	t.Parallel()
	runSituation(t, 30, func(s *sim) *sim { return s.with((*sim).withStalls) }, "stalled-removed", "stalled-leader-replaced", "demoted",
		"demotion-ended")
}

func TestGaps(t *testing.T) {
	t.Parallel()
	runSituation(t, 20, func(s *sim) *sim { return s.with((*sim).withGaps, (*sim).withDrains) }, "log-start", "log-start-lost",
		"start-awaited", "moved-to-read-replica", "leader-drained")
}

func TestJobsWithGaps(t *testing.T) {
	t.Parallel()
	runSituation(t, 5, func(s *sim) *sim { return s.withJobs().with((*sim).withGaps) }, "start-awaited", "job-step-done")
}

func TestMovesBetweenDisks(t *testing.T) {
	t.Parallel()
	runSituation(t, 6, func(s *sim) *sim { return s.withJobs().with((*sim).withMoves) }, "move-started", "move-throttled", "move-done")
}

func TestNewerEpochs(t *testing.T) {
	t.Parallel()
	runSituation(t, 20, func(s *sim) *sim { return s.with((*sim).withRestore) }, "zookeeper-restored", "backup-leader-behind",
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
	runSituation(t, 8, func(s *sim) *sim { return s.with((*sim).withUsers) }, "credential-written", "credential-missing")
}
