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
	servers []admin.ZooKeeperServer) (*problems.Report, error) {
	const stopped = "no Baton answers on this host"
	var records *zkstore.Session
	if more, ok := r.(RecordReader); ok {
		records = more.Records()
	}
	f, err := facts.WithoutBaton(ctx, c, role, records, stopped)
	if err != nil {
		return nil, err
	}
	f.Control.Waits, f.Control.ZooKeeper = stopped, admin.Ensemble(servers)
	found.AddTo(&f)
	f.Now = time.Now()
	return new(problems.Judge(&f, 0)), nil
}
