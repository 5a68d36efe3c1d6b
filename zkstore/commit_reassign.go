package zkstore

import (
	"bytes"
	"context"

	"baton/controller/api"
)

// setReassign removes completed reassignments from /admin/reassign_partitions, and deletes the znode when none is left. Kafka's
// tools wait for that.
func (c *commit) setReassign(ctx context.Context, w api.SetLegacyReassignments) (api.Result, error) {
	if len(w.Left) == 0 {
		return c.rewrite(ctx, pathReassign, w.Version, c.s.opDelete(pathReassign, w.Version), func(n znode, lost bool) bool {
			return lost && !n.Exists
		})
	}
	data := encodeReassign(w.Left)
	return c.rewrite(ctx, pathReassign, w.Version, c.s.opSet(pathReassign, data, w.Version), func(n znode, lost bool) bool {
		return lost && n.Stat.Version == w.Version+1 && bytes.Equal(n.Data, data)
	})
}
