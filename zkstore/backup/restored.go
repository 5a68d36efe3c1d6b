package backup

import (
	"context"
	"errors"
	"slices"

	"baton/zkstore/internal/access"
	"baton/zkstore/znode"
)

// ReadRestored reads /baton/restored. It returns nil if that does not exist.
func (rs *Restores) ReadRestored(ctx context.Context) (*znode.Restored, error) {
	r, n, err := access.ReadOwn(ctx, rs.tree, znode.PathRestored, znode.DecodeRecord[znode.Restored])
	if err != nil || !n.Exists {
		return nil, err
	}
	r.Zxid = n.Stat.Czxid
	return &r, nil
}

// isSettled reports whether each broker has listed its logs without an unknown one, or is forgotten. The znode then only stays for brokers
// that the backup does not know, and for which only an active Baton can wait.
func (rs *Restores) isSettled(ctx context.Context, r znode.Restored) (bool, error) {
	if r.Progress == nil || len(r.Progress.Orders) > 0 || len(r.Progress.Cleared) == 0 {
		return false, nil
	}
	for _, id := range r.Brokers {
		if slices.Contains(r.Progress.Cleared, id) {
			continue
		}
		if forgotten, err := rs.tree.Conn.Has(ctx, znode.IDPath(znode.PathForgotten, id)); !forgotten {
			return false, err
		}
	}
	return true, nil
}

// HasOpenRestore reports whether ZooKeeper was restored, and brokers may have logs that it does not know. An unreadable /baton/restored
// counts as that.
func (rs *Restores) HasOpenRestore(ctx context.Context) (bool, error) {
	switch r, err := rs.ReadRestored(ctx); {
	case errors.Is(err, znode.ErrInvalid):
		return true, nil
	case r == nil:
		return false, err
	default:
		settled, err := rs.isSettled(ctx, *r)
		return !settled, err
	}
}

// EndSettledRestore deletes /baton/restored unless HasOpenRestore. It is for a hand-back, after which no Baton would.
func (rs *Restores) EndSettledRestore(ctx context.Context) error {
	r, n, err := access.ReadOwn(ctx, rs.tree, znode.PathRestored, znode.DecodeRecord[znode.Restored])
	if err != nil || !n.Exists {
		return err
	}
	if settled, err := rs.isSettled(ctx, r); !settled {
		return err
	}
	// The marker of another restore has the version 0, and a settled one has been written since.
	_, err = rs.tree.WriteAsRead(ctx, znode.PathRestored, n, rs.tree.OpDelete(znode.PathRestored, n.Stat.Version))
	return err
}
