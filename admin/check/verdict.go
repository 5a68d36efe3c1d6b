package check

import (
	"context"

	"baton/admin"
	"baton/admin/facts"
	"baton/analysis/verdict"
	"baton/config"
	"baton/zkstore/znode"
)

// storedFacts returns what a verdict without a Baton knows apart from the topics.
func storedFacts(ctx context.Context, c *config.Config, r Reader, role znode.RoleView,
	servers []admin.ZooKeeperServer) (verdict.Facts, error) {
	const stopped = "no Baton answers on this host"
	f, err := facts.WithoutBaton(ctx, c, role, r.Records(), stopped)
	if err == nil {
		f.Control.Waits, f.Control.ZooKeeper = stopped, admin.Ensemble(servers)
	}
	return f, err
}
