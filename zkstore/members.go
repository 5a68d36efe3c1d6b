package zkstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"baton/epoch"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// PutHold forbids every Baton to claim until a claim with ClearHold.
func (ro *Role) PutHold(ctx context.Context, h znode.Hold) error {
	if err := ro.tree.Put(ctx, znode.PathHold, znode.MustJSON(h)); !errors.Is(err, znode.ErrInvalid) {
		return err
	}
	return nil // an unreadable hold forbids claiming, too
}

// PutHandover requests the role. A new request withdraws an earlier consent.
func (ro *Role) PutHandover(ctx context.Context, h znode.Handover) error {
	data := znode.MustJSON(h)
	if !h.Ephemeral {
		return ro.tree.Put(ctx, znode.PathHandover, data)
	}
	for {
		n, err := client.OrRefused(ro.tree.Conn.Read(ctx, znode.PathHandover))
		if err = cmp.Or(err, znode.CheckOwn(znode.PathHandover, n)); err != nil || bytes.Equal(n.Data, data) {
			return err
		}
		op, isPersistent := ro.tree.OpCreate(znode.PathHandover, data, jute.FlagEphemeral), n.Exists && n.Stat.EphemeralOwner == 0
		if isPersistent {
			op = ro.tree.OpDelete(znode.PathHandover, n.Stat.Version)
		} else if n.Exists {
			op = ro.tree.OpSet(znode.PathHandover, data, n.Stat.Version)
		}
		if again, err := ro.tree.WriteAsRead(ctx, znode.PathHandover, n, op); err != nil || !again && !isPersistent {
			return err
		}
	}
}

// ClearHandover removes the request, unless it is unreadable.
func (ro *Role) ClearHandover(ctx context.Context) error {
	n, err := client.OrRefused(ro.tree.Conn.Read(ctx, znode.PathHandover))
	if err = cmp.Or(err, znode.CheckOwn(znode.PathHandover, n)); err != nil {
		return err
	}
	return ro.tree.Remove(ctx, znode.PathHandover)
}

// PutHandoverConsent consents to the request of version h.Version, conditional on the controller epoch.
func (ro *Role) PutHandoverConsent(ctx context.Context, fence epoch.Fence, h znode.Handover) error {
	data := znode.MustJSON(h)
	for {
		err := ro.tree.Fenced(ctx, "consenting to a handover", fence, ro.tree.OpSet(znode.PathHandover, data, h.Version))
		if !errors.Is(err, access.ErrOutcomeUnknown) {
			return err
		}
		n, err := ro.tree.Conn.Read(ctx, znode.PathHandover)
		switch {
		case err != nil:
			return fmt.Errorf("consenting to a handover: %w", err)
		case n.Exists && n.Stat.Version == h.Version+1 && string(n.Data) == string(data):
			return nil
		}
	}
}

// OfferHandover consents to a handover without a request, conditional on the controller epoch. It replaces an existing request.
func (ro *Role) OfferHandover(ctx context.Context, fence epoch.Fence, h znode.Handover) error {
	data := znode.MustJSON(h)
	return ro.tree.UpdateFenced(ctx, "offering a handover", fence, znode.PathHandover, func(n jute.Znode) ([]jute.MultiOp, error) {
		if bytes.Equal(n.Data, data) {
			return nil, nil // written earlier; the answer was lost
		}
		return []jute.MultiOp{ro.tree.OpPut(znode.PathHandover, n, data)}, znode.CheckOwn(znode.PathHandover, n)
	})
}
