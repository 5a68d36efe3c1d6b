package facts

import (
	"context"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/config"
	"baton/zkstore"
	"baton/zkstore/backup"
	"baton/zkstore/znode"
)

// Session joins the parts of a ZooKeeper session from which facts are read.
type Session struct {
	*zkstore.Session
	*zkstore.Role
	*zkstore.Reader
	*zkstore.Configs
	*zkstore.Records
	*zkstore.Jobs
	*backup.Restores
}

// SessionOf returns the parts of a session from which facts are read.
func SessionOf(s *zkstore.Session) Session {
	return Session{s, s.Role, s.Reader, s.Configs, s.Records, s.Jobs, s.Restores}
}

// WithoutBaton is ForVerdict for a command that reads ZooKeeper itself. unasked is why it has not asked a Baton. s may be nil.
func WithoutBaton(ctx context.Context, c *config.Config, role znode.RoleView, s *zkstore.Session,
	unasked string) (_ verdict.Facts, err error) {
	f, takenOver := ForVerdict(c, role), false
	if s != nil {
		if takenOver, err = readRecords(ctx, s, &f); err != nil {
			return f, err
		}
	}
	ctl, byBroker := f.Control, Holder(role).Kind == snapshot.BrokerController
	ctl.Unasked, ctl.NoTakeover = unasked, !takenOver
	ctl.ReplacedByBroker = takenOver && byBroker && role.Hold == nil && len(role.Bad) == 0 && role.MigrationText() == ""
	for _, m := range role.Members {
		b := Baton(role, m, takenOver)
		if ctl.Batons = append(ctl.Batons, b); b.Active && m.Reach != nil {
			for _, l := range m.Reach.Limited {
				f.Listeners = append(f.Listeners, verdict.LimitedListener{Name: l.Name, Clients: l.Clients, Reason: l.Reason})
			}
		}
	}
	return f, nil
}

// readRecords reads what a running Baton keeps in memory.
func readRecords(ctx context.Context, s *zkstore.Session, f *verdict.Facts) (takenOver bool, _ error) {
	err := AddRecords(ctx, f, SessionOf(s), func() (admin.Losses, error) {
		lost, err := s.Records.ReadLosses(ctx)
		out := admin.Losses{Incomplete: lost.HasMore()}
		for _, l := range lost.List {
			out.Losses = append(out.Losses, verdict.Loss(l))
		}
		return out, err
	})
	if err != nil {
		return false, err
	}
	throttled, err := s.Configs.ReadThrottled(ctx, false)
	if err != nil && !zkstore.NeedsLogin(err) { // with zookeeper.set.acl, everybody may read the cluster, but not /config/brokers
		return false, err
	}
	f.Throttles = verdict.ThrottlesOf(throttled.Brokers, throttled.Topics)
	takenOver, err = s.Records.TakenOver(ctx)
	return takenOver, UnlessInvalid(f, err)
}
