package zkstore

import (
	"context"

	"baton/jute"
	"baton/planner"
)

// featureJSON is /feature as brokers from 2.7 read it.
type featureJSON struct {
	Version  int32    `json:"version"`
	Status   int32    `json:"status"` // 1: enabled
	Features struct{} `json:"features"`
}

// enableFeatures creates /feature, or rewrites it if it is disabled or has a lower version. It leaves a higher version, which all
// brokers read as long as it has no features. It also leaves a znode that has features.
func (c *commit) enableFeatures(ctx context.Context, seq uint64, w planner.EnableFeatures) error {
	data := mustJSON(featureJSON{Version: w.Version, Status: 1})
	return c.retry(ctx, seq, pathFeature, func(n node) (bool, error) {
		op := c.s.opCreate(pathFeature, data, 0)
		if n.exists {
			switch current, err := featuresCurrent(n.data, w.Version); {
			case err != nil:
				c.result(planner.Result{Seq: seq, Outcome: planner.Failed, Reason: err.Error(), Bad: []planner.Bad{{Path: pathFeature, Reason: err.Error()}}})
				return true, nil
			case current:
				c.result(planner.Result{Seq: seq, Outcome: planner.Applied})
				return true, nil
			}
			op = c.s.opSet(pathFeature, data, n.stat.Version)
		}
		a, err := c.attempt(ctx, "enabling features", []jute.MultiOp{op})
		if err != nil {
			return false, err
		}
		return c.reported(pathFeature, a, planner.Result{Seq: seq, Outcome: planner.Applied}), nil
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
