package backup

import (
	"context"

	"baton/zkstore/internal/access"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// ReadKeptRunning reads /baton/kept-running. The result has no brokers if that does not exist.
func (rs *Restores) ReadKeptRunning(ctx context.Context) (znode.KeptRunning, error) {
	k, _, err := access.ReadOwn(ctx, rs.tree, znode.PathKeptRunning, znode.DecodeRecord[znode.KeptRunning])
	return k, err
}

// DropKeptRunning removes a broker whose process has ended from /baton/kept-running. The znode ends with the last one.
func (rs *Restores) DropKeptRunning(ctx context.Context, broker int32) error {
	for {
		k, n, err := access.ReadOwn(ctx, rs.tree, znode.PathKeptRunning, znode.DecodeRecord[znode.KeptRunning])
		if _, listed := k.Brokers[broker]; err != nil || !listed {
			return err
		}
		delete(k.Brokers, broker)
		if again, err := rs.tree.WriteAsRead(ctx, znode.PathKeptRunning, n, rs.opsOfKeptRunning(n, k)[0]); !again {
			return err
		}
	}
}

// opsOfKeptRunning writes or deletes the znode if it is still as it was read. It returns at most one operation.
func (rs *Restores) opsOfKeptRunning(read jute.Znode, k znode.KeptRunning) []jute.MultiOp {
	switch {
	case len(k.Brokers) > 0:
		return []jute.MultiOp{rs.tree.OpPut(znode.PathKeptRunning, read, znode.EncodeRecord(k))}
	case read.Exists:
		return []jute.MultiOp{rs.tree.OpDelete(znode.PathKeptRunning, read.Stat.Version)}
	}
	return nil
}
