package zkstore

import (
	"context"

	"baton/controller/api"
)

// featureJSON is /feature as brokers from 2.7 read it.
type featureJSON struct {
	Version  int32    `json:"version"`
	Status   int32    `json:"status"` // 1: enabled
	Features struct{} `json:"features"`
}

// enableFeatures creates /feature, or rewrites it if it is disabled or has a lower version. It leaves a higher version, which all
// brokers read as long as it has no features. It also leaves a znode that has features.
func (c *commit) enableFeatures(ctx context.Context, w api.EnableFeatures) (api.Result, error) {
	data := mustJSON(featureJSON{Version: w.Version, Status: 1})
	return c.update(ctx, pathFeature, func(n znode) (api.Result, error) {
		switch current, err := featuresCurrent(n.Data, w.Version); {
		case n.Exists && err != nil:
			return api.Result{Outcome: api.Failed, Reason: err.Error(), Bad: []api.Bad{{Path: pathFeature, Reason: err.Error()}}}, nil
		case current:
			return applied(0), nil
		}
		return c.send(ctx, pathFeature, applied(0), c.s.opPut(pathFeature, n, data))
	})
}

// featuresCurrent reports whether /feature is enabled, and of the version or higher.
func featuresCurrent(data []byte, version int32) (bool, error) {
	d := versioned(data, 1, 2)
	found, status := d.number("version"), d.number("status")
	d.expect(status == 0 || status == 1, "status 0 or 1, found %d", status)
	features := optional[object](d, "features", kindObject, nil)
	d.expect(len(features) == 0, "no features, as brokers that use ZooKeeper support none, found %s", excerpt(data))
	return decoded(d, status == 1 && found >= version)
}
