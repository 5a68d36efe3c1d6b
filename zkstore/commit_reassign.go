package zkstore

import (
	"bytes"
	"context"

	"baton/controller/api"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// setReassign removes completed reassignments from /admin/reassign_partitions, and deletes the znode when none is left. Kafka's
// tools wait for that.
func (c *commit) setReassign(ctx context.Context, w api.SetLegacyReassignments) (api.Result, error) {
	if len(w.Left) == 0 {
		return c.rewrite(ctx, znode.PathReassign, w.Version, c.s.tree.OpDelete(znode.PathReassign, w.Version),
			func(n jute.Znode, lost bool) bool {
				return lost && !n.Exists
			})
	}
	data := znode.EncodeReassign(w.Left)
	return c.rewrite(ctx, znode.PathReassign, w.Version, c.s.tree.OpSet(znode.PathReassign, data, w.Version),
		func(n jute.Znode, lost bool) bool {
			return lost && n.Stat.Version == w.Version+1 && bytes.Equal(n.Data, data)
		})
}
