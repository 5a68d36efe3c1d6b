package zkstore

import (
	"context"
	"time"

	"baton/cluster/restart"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// ReadRestart reads /baton/restart.
func (rs *Records) ReadRestart(ctx context.Context) (restart.Record, error) {
	return rs.readRestart(ctx, rs.tree.Conn.Read)
}

func (rs *Records) readRestart(ctx context.Context, read func(context.Context, string) (jute.Znode, error)) (r restart.Record, _ error) {
	n, err := client.OrRefused(read(ctx, znode.PathRestart))
	if err == nil {
		r, err = znode.DecodeOwnZnode(znode.PathRestart, n, znode.DecodeRestart)
	}
	if err == nil && n.Exists {
		r.Age = time.Duration(rs.tree.Age(n.Stat.Mtime)) * time.Millisecond
	}
	return r, err
}

// WatchRestart calls callback with /baton/restart: now, after each change, and when the process of a run has become silent. It returns
// when ctx is done, the session has ended or the znode cannot be read.
func (rs *Records) WatchRestart(ctx context.Context, callback func(restart.Record)) error {
	wake, cancel := rs.tree.Conn.WakeOn(znode.PathRestart, false)
	defer cancel()
	silence := time.AfterFunc(restart.SilentAfter, func() { client.Signal(wake) })
	defer silence.Stop()
	return rs.tree.Conn.WatchLoop(ctx, wake, 0, func(bool) error {
		r, err := rs.readRestart(ctx, rs.tree.Conn.Watch)
		if err != nil {
			return err
		}
		if silence.Stop(); r.Runs() {
			silence.Reset(restart.SilentAfter - r.Age)
		}
		callback(r)
		return nil
	})
}

// SaveRestart writes /baton/restart, or returns restart.ErrReplaced. It works under any controller, so it has no fence.
func (rs *Records) SaveRestart(ctx context.Context, next restart.Record) error {
	for {
		old, n, err := access.ReadOwn(ctx, rs.tree, znode.PathRestart, znode.DecodeRestart)
		if err != nil {
			return err
		}
		if !old.Accepts(next) {
			return restart.ErrReplaced
		}
		if again, err := rs.tree.Replace(ctx, znode.PathRestart, n, znode.EncodeRecord(next)); !again {
			return err
		}
	}
}

// PrepareRestart lets a command without a Baton use SaveRestart. If the brokers protect their znodes, it needs their login, and the
// session then protects its znodes, too. No other call of the session may run meanwhile.
func (rs *Records) PrepareRestart(ctx context.Context) error {
	if err := rs.tree.AdoptProtection(ctx, znode.PathRestart); err != nil {
		return err
	}
	if exists, err := rs.tree.Conn.Has(ctx, znode.PathBaton); exists || err != nil {
		return err
	}
	return rs.tree.Ensure(ctx, rs.tree.Abs(znode.PathBaton))
}
