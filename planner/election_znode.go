package planner

import (
	"slices"

	"baton/partition"
)

// PreferredRequested has the content of /admin/preferred_replica_election, in which old tools request preferred-leader elections.
type PreferredRequested struct {
	Exists     bool
	Partitions []partition.ID
	Bad        string // why the znode is unreadable; it is not deleted
}

func (PreferredRequested) event() {}

// preferredRequested starts the elections that /admin/preferred_replica_election requests. The znode is deleted when all its partitions have a result.
// An unreadable one stays.
func (le *leaderElections) preferredRequested(ev PreferredRequested) {
	var bad []Bad
	if ev.Bad != "" {
		bad = []Bad{{scopePreferred, ev.Bad}}
	}
	le.m.setUnreadable(scopePreferred, bad)
	if ev.Bad != "" || !ev.Exists {
		return
	}
	e := &election{kind: Preferred, cause: causeZnode, queue: slices.Clone(ev.Partitions)}
	e.done = le.deletePreferred
	le.startElection(e)
}

// deletePreferred deletes the znode. Tools cannot request further elections before.
func (le *leaderElections) deletePreferred() {
	le.retryDeleteAt = 0
	le.m.write(DeleteNotifications{Paths: []string{scopePreferred}}, func(r Result) {
		if r.Outcome == Failed {
			le.retryDeleteAt = le.m.now + 4*le.m.settings.RetryAfter
			le.m.writeFailed("", "cannot delete "+scopePreferred, r)
		}
	})
}

func (le *leaderElections) electionsTick() {
	if le.retryDeleteAt != 0 && le.m.now >= le.retryDeleteAt {
		le.deletePreferred()
	}
}
