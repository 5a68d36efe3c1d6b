package zkstore

import (
	"context"
	"maps"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// These records say how Batons have taken the controller role.

// TakenOver reports whether an operator has ever run `takeover` in this cluster.
func (rs *Records) TakenOver(ctx context.Context) (bool, error) {
	n, err := client.OrRefused(rs.tree.Conn.Read(ctx, znode.PathTakeover))
	return n.Exists, err
}

// RecordTakeover writes that an operator has run `takeover`; the first record stays.
func (rs *Records) RecordTakeover(ctx context.Context, t znode.Takeover) error {
	return client.Unless(client.NodeExists, rs.tree.Conn.Write(ctx, "create", znode.PathTakeover,
		rs.tree.OpCreate(znode.PathTakeover, znode.MustJSON(t), 0)))
}

// ReadInterruptions reads /baton/interrupted.
func (rs *Records) ReadInterruptions(ctx context.Context) (znode.Interruptions, error) {
	all, _, err := access.ReadOwn(ctx, rs.tree, znode.PathInterrupted, znode.DecodeRecord[znode.Interruptions])
	return all, err
}

// AddInterruption records a broker before a claim, because the claiming Baton may end at any point. It drops the entries of registrations
// that have ended. The write has the broker's fence, so a Baton that has lost the race for the role adds nothing afterwards.
func (rs *Records) AddInterruption(ctx context.Context, b cluster.Broker, its epoch.Fence, registered []cluster.Broker) error {
	return rs.tree.UpdateFenced(ctx, "recording the interruption", its, znode.PathInterrupted, func(n jute.Znode) ([]jute.MultiOp, error) {
		old, err := znode.DecodeOwnZnode(znode.PathInterrupted, n, znode.DecodeRecord[znode.Interruptions])
		lasting := old.Among(registered)
		if err != nil || slices.Contains(lasting, b.ID) {
			return nil, err
		}
		all := znode.Interruptions{b.ID: {BrokerEpoch: b.Epoch, ControllerEpoch: its.Epoch}}
		for _, id := range lasting {
			all[id] = old[id]
		}
		return []jute.MultiOp{rs.tree.OpPut(znode.PathInterrupted, n, znode.EncodeRecord(all))}, nil
	})
}

// DropInterruption removes the entry for a controller epoch whose broker has resigned in time. An entry for an earlier one stays.
func (rs *Records) DropInterruption(ctx context.Context, e epoch.Controller) error {
	return access.ChangeRecord(ctx, rs.tree, znode.PathInterrupted, func(all *znode.Interruptions) {
		maps.DeleteFunc(*all, func(_ int32, i znode.Interruption) bool { return i.ControllerEpoch == e })
	})
}
