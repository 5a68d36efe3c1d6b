package zkstore

import (
	"context"

	"baton/controller/api"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// enableFeatures creates /feature, or rewrites it if it is disabled or has a lower version. It leaves a higher version, which all
// brokers read as long as it has no features. It also leaves a znode that has features.
func (c *commit) enableFeatures(ctx context.Context, w api.EnableFeatures) (api.Result, error) {
	data := znode.EncodeFeatures(w.Version)
	return c.update(ctx, znode.PathFeature, func(n jute.Znode) (api.Result, error) {
		switch current, err := znode.FeaturesCurrent(n.Data, w.Version); {
		case n.Exists && err != nil:
			return api.Result{Outcome: api.Failed, Reason: err.Error(), Bad: []api.Bad{{Path: znode.PathFeature, Reason: err.Error()}}}, nil
		case current:
			return applied(0), nil
		}
		return c.send(ctx, znode.PathFeature, applied(0), c.s.tree.OpPut(znode.PathFeature, n, data))
	})
}
