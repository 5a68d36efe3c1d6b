package zkstore

import (
	"context"
	"fmt"
	"time"

	"baton/controller/api"
	"baton/internal/sleep"
	"baton/partition"
	"baton/zkstore/znode"
)

// ElectPreferred asks the active controller, a broker or a Baton, for preferred elections by /admin/preferred_replica_election. It returns the states of the
// partitions when that controller has finished.
func (s *Session) ElectPreferred(ctx context.Context, ids []partition.ID) ([]api.StateRead, error) {
	data := znode.EncodePreferred(ids)
	if len(data) > znode.MaxSize {
		return nil, fmt.Errorf("%s: %w: %d bytes", znode.PathPreferred, errTooLarge, len(data))
	}
	for write := true; ; {
		n, err := s.conn.Read(ctx, znode.PathPreferred)
		switch {
		case err != nil:
		case n.Exists: // this request, or an earlier one
			sleep.For(ctx, 50*time.Millisecond)
		case write:
			write, err = s.tree.Replace(ctx, znode.PathPreferred, n, data)
		default:
			return s.tree.ReadStates(ctx, ids)
		}
		if err != nil {
			return nil, fmt.Errorf("waiting for the active controller to delete %s: %w", znode.PathPreferred, err)
		}
	}
}
