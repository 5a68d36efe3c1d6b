package zkstore

import (
	"context"
	"fmt"
	"time"

	"baton/cluster"
	"baton/epoch"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// RegisterBroker registers Baton in /brokers/ids, in an ephemeral znode and conditional on the controller epoch: brokers up to 2.8
// look up the controller there when they shut down. The key `baton`, which Kafka ignores, marks it as a Baton's. RegisterBroker
// replaces the registration of an earlier session of a Baton, but not that of a broker.
func (ro *Role) RegisterBroker(ctx context.Context, fence epoch.Fence, b cluster.Broker, info znode.BatonInfo) error {
	path, data := znode.IDPath(znode.PathBrokerIDs, b.ID), znode.EncodeRegistration(b, info, time.Now())
	return ro.tree.UpdateFenced(ctx, "registering as a broker", fence, path, func(n jute.Znode) ([]jute.MultiOp, error) {
		create := ro.tree.OpCreate(path, data, jute.FlagEphemeral)
		switch {
		case !n.Exists:
			return []jute.MultiOp{create}, nil
		case ro.tree.Owns(n):
			return nil, nil // created earlier; the answer was lost
		case !znode.IsBatonRegistration(n.Data):
			return nil, fmt.Errorf("%s belongs to a broker: %s", path, znode.Excerpt(n.Data))
		}
		return []jute.MultiOp{ro.tree.OpDelete(path, n.Stat.Version), create}, nil
	})
}

// UnregisterBroker removes the registration that RegisterBroker has created in this session. It does not check the controller epoch,
// because no other process writes that znode.
func (ro *Role) UnregisterBroker(ctx context.Context, id int32) error {
	path := znode.IDPath(znode.PathBrokerIDs, id)
	n, err := ro.tree.Conn.Read(ctx, path)
	if ro.tree.Owns(n) {
		err = ro.tree.Remove(ctx, path)
	}
	if err != nil {
		return fmt.Errorf("removing %s: %w", path, err)
	}
	return nil
}
