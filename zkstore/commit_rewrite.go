package zkstore

import (
	"context"
	"fmt"

	"baton/controller/api"
	"baton/zkstore/internal/access"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// setsOfRewrite is how often one multi writes a state znode to raise its version.
const setsOfRewrite = 500

// rewriteState writes the state of a partition whose topic was removed from ZooKeeper and created again, as often as needed to give
// the znode a version that brokers accept. If it is interrupted, the next attempt continues from the version that it finds.
func (c *commit) rewriteState(ctx context.Context, w api.RestoreState) (api.Result, error) {
	path, data := znode.StatePath(w.ID), znode.EncodeState(w.State)
	begun := false
	for tries := 0; tries <= maxAttempts; tries++ {
		nodes, err := c.reads.Znodes(ctx, []string{znode.TopicPath(w.ID.Topic), znode.PartitionsPath(w.ID.Topic), znode.PartitionPath(w.ID),
			path}, access.ReadsOfBatch)
		if err != nil {
			return api.Result{}, fmt.Errorf("reading %s: %w", path, err)
		}
		if !nodes[0].Exists {
			return failed(path, errNoTopic), nil
		}
		found := znode.ReadState(w.ID, nodes[3], &znode.StateCache{})
		isOwnWrite := begun && found.Exists && found.Bad == "" && found.State.SameZnode(w.State)
		version := int32(found.State.PartitionEpoch)
		switch {
		case isOwnWrite && version >= w.Least:
			return applied(version), nil
		case !isOwnWrite && (found.Exists == w.New || found.Bad != "" || !w.New && found.State.PartitionEpoch != w.State.PartitionEpoch):
			return api.Result{Outcome: api.Conflict, Found: &found, Reason: "found another version"}, nil
		}
		var ops []jute.MultiOp
		if !found.Exists {
			if !nodes[1].Exists {
				ops = append(ops, c.s.tree.OpCreate(znode.PartitionsPath(w.ID.Topic), nil, 0))
			}
			if !nodes[2].Exists {
				ops = append(ops, c.s.tree.OpCreate(znode.PartitionPath(w.ID), nil, 0))
			}
			ops, version = append(ops, c.s.tree.OpCreate(path, data, 0)), 0
		} else {
			ops, version = append(ops, c.s.tree.OpSet(path, data, version)), version+1
		}
		for ; version < w.Least && len(ops) < setsOfRewrite; version++ {
			ops = append(ops, c.s.tree.OpSet(path, data, version))
		}
		a, err := c.attempt(ctx, "rewriting "+path, ops...)
		switch {
		case err != nil:
			return api.Result{}, err
		case a.ok && version >= w.Least:
			return applied(version), nil
		case a.ok:
			tries = -1 // progress is no repetition
		case !a.conflicted():
			return failed(path, a.err), nil
		}
		begun = begun || a.ok || a.unknown
	}
	return failed(path, errUnstable), nil
}
