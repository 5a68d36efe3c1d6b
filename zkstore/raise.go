package zkstore

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"baton/epoch"
	"baton/zkstore/internal/access"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Raise sets the controller epoch of this claim to a higher value, before anything is written or sent under the claim. Partition
// states may have a higher epoch than /controller_epoch, for example after a migration to KRaft was rolled back. The write depends
// on the version that this claim has written. So it returns epoch.ErrFenced if another controller has claimed since. Call it after
// Load and before Run and Commit.
func (st *Store) Raise(ctx context.Context, to epoch.Controller) (epoch.Fence, error) {
	next := epoch.Fence{Epoch: to, Version: st.fence.Version + 1}
	for {
		err := st.s.tree.Fenced(ctx, "raising the controller epoch", st.fence,
			st.s.tree.OpSet(znode.PathControllerEpoch, strconv.AppendInt(nil, int64(to), 10), st.fence.Version))
		if errors.Is(err, access.ErrOutcomeUnknown) {
			if err := st.s.conn.WaitConnected(ctx); err != nil {
				return epoch.Fence{}, fmt.Errorf("raising the controller epoch: %w", err)
			}
			continue
		}
		if errors.Is(err, epoch.ErrFenced) && st.raised(ctx, next) {
			err = nil // applied earlier; the answer was lost
		}
		if err != nil {
			return epoch.Fence{}, err
		}
		st.s.log.Warn("raised the controller epoch above those in partition states", zap.Int32("from", int32(st.fence.Epoch)), zap.Int32("to", int32(to)))
		st.fence = next
		return next, nil
	}
}

// raised reads whether an earlier attempt was applied.
func (st *Store) raised(ctx context.Context, want epoch.Fence) bool {
	after := Store{s: st.s, fence: want}
	n, err := st.s.conn.Read(ctx, znode.PathControllerEpoch)
	if err != nil {
		return false
	}
	value, err := znode.DecodeEpoch(n.Data)
	return err == nil && epoch.Controller(value) == want.Epoch && after.checkRole(ctx, st.s.conn.Read) == nil
}
