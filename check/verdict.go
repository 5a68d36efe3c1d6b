package check

import (
	"context"
	"time"

	"baton/admin"
	"baton/config"
	"baton/explain/problems"
	"baton/internal/report/facts"
	"baton/zkstore"
)

// RecordReader is a Reader that also has the topics' configurations, and what Batons have recorded.
type RecordReader interface {
	Records() *zkstore.Session
}

// verdict judges what was read from ZooKeeper without a running Baton.
func verdict(ctx context.Context, c *config.Config, r Reader, role zkstore.RoleView, found *facts.Cluster,
	servers []admin.ZooKeeperServer) (_ *problems.Report, err error) {
	const stopped = "no Baton answers on this host"
	f, takenOver := facts.ForVerdict(c, role), false
	if more, ok := r.(RecordReader); ok {
		if takenOver, err = readRecords(ctx, more.Records(), &f); err != nil {
			return nil, err
		}
	}
	ctl, h := f.Control, role.Controller
	ctl.Waits, ctl.Unasked, ctl.ZooKeeper = stopped, stopped, admin.Ensemble(servers)
	ctl.ReplacedByBroker = takenOver && h != nil && h.Baton == nil && role.Hold == nil && len(role.Bad) == 0 && role.MigrationText() == ""
	for _, m := range role.Members {
		ctl.Batons = append(ctl.Batons, facts.Baton(role, m, takenOver))
	}
	found.AddTo(&f)
	f.Now = time.Now()
	return new(problems.Judge(&f, 0)), nil
}

// readRecords reads what a running Baton keeps in memory.
func readRecords(ctx context.Context, s *zkstore.Session, f *problems.Facts) (takenOver bool, _ error) {
	err := facts.AddRecords(ctx, f, s, func() (admin.Losses, error) {
		lost, err := s.ReadLosses(ctx)
		out := admin.Losses{Incomplete: lost.Incomplete}
		for _, l := range lost.List {
			out.Losses = append(out.Losses, problems.Loss(l))
		}
		return out, err
	})
	if err != nil {
		return false, err
	}
	throttled, err := s.ReadThrottled(ctx, false)
	if err != nil {
		return false, err
	}
	f.Throttles = problems.ThrottlesOf(throttled.Brokers, throttled.Topics)
	takenOver, err = s.TakenOver(ctx)
	return takenOver, facts.UnlessInvalid(f, err)
}
