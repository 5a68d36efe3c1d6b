package elections

import (
	"slices"

	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
)

// PreferredRequested starts the elections that /admin/preferred_replica_election requests. The znode is deleted when all its partitions
// have a result. An unreadable one stays.
func (le *LeaderElections) PreferredRequested(ev api.PreferredRequested) {
	var bad []api.Bad
	if ev.Bad != "" {
		bad = []api.Bad{{Path: kernel.ScopePreferred, Reason: ev.Bad}}
	}
	le.env.SetUnreadable(kernel.ScopePreferred, bad)
	if ev.Bad != "" || !ev.Exists {
		return
	}
	e := &election{kind: api.Preferred, cause: causeZnode, queue: slices.Clone(ev.Partitions)}
	e.done = le.deletePreferred
	le.startElection(e)
}

// deletePreferred deletes /admin/preferred_replica_election. Tools cannot request further elections while it exists, so a failure is
// retried.
func (le *LeaderElections) deletePreferred() {
	le.retryDeleteAt = 0
	le.env.Write(api.DeleteNotifications{Paths: []string{kernel.ScopePreferred}}, func(r api.Result) {
		if r.Outcome == api.Failed {
			le.retryDeleteAt = le.env.Now + 4*le.env.Settings.RetryAfter
			le.env.WriteFailed("", "cannot delete "+kernel.ScopePreferred, r)
		}
	})
}

func (le *LeaderElections) electionsTick() {
	if le.retryDeleteAt != 0 && le.env.Now >= le.retryDeleteAt {
		le.deletePreferred()
	}
}
