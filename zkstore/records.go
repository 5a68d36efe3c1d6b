package zkstore

import (
	"context"
	"time"

	"baton/cluster/crashloop"
	"baton/partition/loss"
	"baton/zkstore/internal/access"
	"baton/zkstore/znode"
)

// The znodes of this file have what operators must still know after all Batons have restarted. No decision about a partition depends on
// them, so their writes do not check the controller epoch: a Baton that has just lost the role still records what its last elections
// have cost.

// Records reads and writes Baton's own records, for operators and for the campaign.
type Records struct{ tree *access.Tree }

// ReadLosses reads /baton/losses.
func (rs *Records) ReadLosses(ctx context.Context) (loss.Record, error) {
	l, _, err := access.ReadOwn(ctx, rs.tree, znode.PathLosses, znode.DecodeRecord[loss.Record])
	return l, err
}

// ChangeLosses changes /baton/losses; see access.ChangeRecord. The last losses of the list are left out if it is too long.
func (rs *Records) ChangeLosses(ctx context.Context, change func(*loss.Record)) error {
	return access.ChangeRecord(ctx, rs.tree, znode.PathLosses, func(l *loss.Record) {
		change(l)
		for len(l.Restarts) > 1 && len(znode.MustJSON(l.Restarts)) > znode.MaxSize/4 { // very long topic names must not displace the losses
			l.Restarts = l.Restarts[1:]
		}
		size := 200 + len(znode.MustJSON(l.Unlisted)) + len(znode.MustJSON(l.Restarts)) // around the list
		for i := range l.List {
			if size += len(znode.MustJSON(l.List[i])) + 1; size > znode.MaxSize {
				l.List, l.Incomplete = l.List[:i], true
				return
			}
		}
	})
}

// ReadHosts reads /baton/hosts: the hosts by broker id.
func (rs *Records) ReadHosts(ctx context.Context) (map[int32]znode.Host, error) {
	hosts, _, err := access.ReadOwn(ctx, rs.tree, znode.PathHosts, znode.DecodeRecord[map[int32]znode.Host])
	return hosts, err
}

// maxHosts limits /baton/hosts in clusters whose brokers get a new id with each start.
const maxHosts = 2000

// AddHosts adds the hosts of registered brokers to /baton/hosts.
func (rs *Records) AddHosts(ctx context.Context, registered map[int32]znode.Host) error {
	return access.ChangeRecord(ctx, rs.tree, znode.PathHosts, func(hosts *map[int32]znode.Host) {
		if *hosts == nil || len(*hosts) > maxHosts {
			*hosts = map[int32]znode.Host{}
		}
		inUse := map[string]bool{}
		for _, h := range registered {
			for _, name := range h.Listeners {
				inUse[name] = true
			}
		}
		for id, h := range registered {
			(*hosts)[id] = h.WithListeners((*hosts)[id].Listeners, inUse)
		}
	})
}

// ReadCrashes reads /baton/crashes.
func (rs *Records) ReadCrashes(ctx context.Context) (crashloop.Log, error) {
	l, _, err := access.ReadOwn(ctx, rs.tree, znode.PathCrashes, znode.DecodeRecord[crashloop.Log])
	return l, err
}

// AddCrashes adds the ends of registrations to /baton/crashes, and drops old ones.
func (rs *Records) AddCrashes(ctx context.Context, ends crashloop.Log) error {
	return access.ChangeRecord(ctx, rs.tree, znode.PathCrashes, func(l *crashloop.Log) { *l = l.With(time.Now(), ends...) })
}

// ReadReturns reads /baton/returns.
func (rs *Records) ReadReturns(ctx context.Context) (znode.Returns, error) {
	r, _, err := access.ReadOwn(ctx, rs.tree, znode.PathReturns, znode.DecodeRecord[znode.Returns])
	return r, err
}

// PutReturns writes /baton/returns.
func (rs *Records) PutReturns(ctx context.Context, r znode.Returns) error {
	return access.ChangeRecord(ctx, rs.tree, znode.PathReturns, func(old *znode.Returns) { *old = r })
}
