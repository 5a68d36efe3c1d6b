package zkstore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"baton/epoch"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Claim has the conditions and the content of a claim. The conditions are the facts of a RoleView; the transaction checks each of
// them.
type Claim struct {
	ID           int32
	Info         znode.BatonInfo
	Replace      *znode.Registration // the current controller; nil: there is none
	EpochValue   int32               // as in the RoleView
	EpochVersion int32
	// Above is an epoch that the claim must exceed, besides EpochValue.
	Above    epoch.Controller
	Handover bool // delete /baton/handover with the same transaction
	// ClearHold deletes /baton/hold with the same transaction, so that no other Baton claims
	// in between.
	ClearHold bool
	// AwaitResignation lets the controller in Replace finish its work. If it is set, the claim first replaces only /controller, then calls
	// it, and raises the controller epoch when it has returned. It is a pointer so that claims can be compared with ==, as released.
	AwaitResignation *func(context.Context)
}

// Claim takes the role in one transaction, or two with AwaitResignation. ErrTaken: another controller claimed first, or there is a hold
// that ClearHold does not clear.
func (ro *Role) Claim(ctx context.Context, c Claim) (epoch.Fence, error) {
	if c.EpochValue == math.MaxInt32 {
		return epoch.Fence{}, fmt.Errorf("claim: %s has reached the largest value", znode.PathControllerEpoch)
	}
	if c.Above > epoch.MaxController {
		return epoch.Fence{}, fmt.Errorf("claim: a controller epoch above %d is needed, which is too close to the largest value", c.Above)
	}
	if ro.tree.Identifies() {
		if err := ro.tree.PrepareProtected(ctx); err != nil {
			return epoch.Fence{}, fmt.Errorf("claim: %w", err)
		}
	}
	if c.EpochVersion < 0 {
		switch err := ro.tree.CreateAbs(ctx, ro.tree.Abs(znode.PathControllerEpoch), []byte("0")); {
		case client.Classify(err) == client.NodeExists:
			return epoch.Fence{}, fmt.Errorf("claim: %w: %s was created", ErrTaken, znode.PathControllerEpoch)
		case err != nil:
			return epoch.Fence{}, fmt.Errorf("claim: %w", err)
		}
		c.EpochValue, c.EpochVersion = 0, 0
	}
	next := max(epoch.Controller(c.EpochValue), c.Above) + 1
	ops := ro.opsWithoutHold()
	if c.ClearHold {
		ops = []jute.MultiOp{ro.tree.OpDelete(znode.PathHold, -1)}
	}
	if c.Handover {
		ops = append(ops, ro.tree.OpDelete(znode.PathHandover, -1))
	}
	if c.Replace != nil {
		deletion, err := ro.opsToReplace(ctx, c)
		if err != nil {
			return epoch.Fence{}, fmt.Errorf("claim: %w", err)
		}
		ops = append(ops, deletion...)
	}
	ops = append(ops, ro.tree.OpCreate(znode.PathController, znode.EncodeController(c.ID, c.Info, time.Now()), jute.FlagEphemeral))
	if c.Replace != nil && c.AwaitResignation != nil {
		ops = append(ops, ro.tree.OpCheck(znode.PathControllerEpoch, c.EpochVersion))
		if _, err := ro.sendClaim(ctx, c.ID, epoch.Controller(c.EpochValue), ops); err != nil {
			return epoch.Fence{}, err
		}
		if (*c.AwaitResignation)(ctx); ctx.Err() != nil { // a Baton that stops has no reason to fence the broker during its work
			return epoch.Fence{}, fmt.Errorf("claim: %w", ctx.Err())
		}
		ops = append(ro.opsWithoutHold(), ro.tree.OpCheck(znode.PathController, 0))
	}
	raise := ro.tree.OpSet(znode.PathControllerEpoch, strconv.AppendInt(nil, int64(next), 10), c.EpochVersion)
	return ro.sendClaim(ctx, c.ID, next, append(ops, raise))
}

// opsToReplace delete the /controller that a claim names, and no later one. Usually the epoch ensures that, but a Baton that waits for a
// broker's resignation has not raised it yet. The version of /controller has to stay 0: brokers from 3.7.1 on check it when they write a
// configuration or create a topic, and fail the client's request if it has changed. So these claims raise the version of /baton.
func (ro *Role) opsToReplace(ctx context.Context, c Claim) ([]jute.MultiOp, error) {
	ops := []jute.MultiOp{ro.tree.OpDelete(znode.PathController, c.Replace.Version)}
	if c.Replace.Czxid == 0 || c.Replace.Baton != nil && c.AwaitResignation == nil {
		return ops, nil
	}
	root, err := ro.tree.Conn.Read(ctx, znode.PathBaton)
	if err != nil {
		return nil, err
	}
	switch n, err := ro.tree.Conn.Read(ctx, znode.PathController); {
	case err != nil:
		return nil, err
	case !n.Exists || n.Stat.Czxid != c.Replace.Czxid:
		return nil, ErrTaken
	}
	return append(ops, ro.tree.OpSet(znode.PathBaton, root.Data, root.Stat.Version)), nil
}

// opsWithoutHold fail if there is a hold, also one that is newer than the RoleView. A multi cannot check that a znode does not exist, so
// they create the hold and delete it.
func (ro *Role) opsWithoutHold() []jute.MultiOp {
	return []jute.MultiOp{ro.tree.OpCreate(znode.PathHold, nil, 0), ro.tree.OpDelete(znode.PathHold, 0)}
}

// sendClaim sends a transaction after which this session owns /controller, and the controller epoch is next. The result is a fence if the
// last operation writes that epoch.
func (ro *Role) sendClaim(ctx context.Context, id int32, next epoch.Controller, ops []jute.MultiOp) (epoch.Fence, error) {
	for {
		res, err := ro.tree.Conn.Transact(ctx, "claim", ops)
		if err == nil {
			return epoch.Fence{Epoch: next, Version: res[len(ops)-1].Version}, nil
		}
		switch client.Classify(err) {
		case client.NoNode, client.BadVersion, client.NodeExists:
			// The claim came too late, or it was applied and repeated because its first answer was lost.
			return ro.verifyClaim(ctx, id, next)
		case client.Unknown:
			if ctx.Err() != nil {
				return epoch.Fence{}, err
			}
			return ro.verifyClaim(ctx, id, next)
		case client.NotSent:
			if err := ro.tree.Conn.WaitConnected(ctx); err != nil {
				return epoch.Fence{}, fmt.Errorf("claim: %w", err)
			}
		default:
			return epoch.Fence{}, fmt.Errorf("claim: %w", err)
		}
	}
}

// verifyClaim reads whether a claim with an unknown outcome was applied. It compares the owner, too: a broker or an earlier session
// may have used the same id.
func (ro *Role) verifyClaim(ctx context.Context, id int32, want epoch.Controller) (epoch.Fence, error) {
	fail := func(err error) (epoch.Fence, error) { return epoch.Fence{}, fmt.Errorf("claim: reading back: %w", err) }
	if err := ro.tree.Conn.CatchUp(ctx); err != nil {
		return fail(err)
	}
	n, err := ro.tree.Conn.Read(ctx, znode.PathController)
	if err != nil {
		return fail(err)
	}
	e, err := ro.tree.Conn.Read(ctx, znode.PathControllerEpoch)
	if err != nil {
		return fail(err)
	}
	if ro.tree.Owns(n) && e.Exists {
		reg, rerr := znode.DecodeController(n.Data, n.Stat)
		value, eerr := znode.DecodeEpoch(e.Data)
		if rerr == nil && eerr == nil && reg.BrokerID == id && epoch.Controller(value) == want {
			return epoch.Fence{Epoch: want, Version: e.Stat.Version}, nil
		}
	}
	return epoch.Fence{}, fmt.Errorf("claim: %w", ErrTaken)
}

// Release deletes /controller if this session owns it, and returns ErrRoleLost otherwise.
func (ro *Role) Release(ctx context.Context, fence epoch.Fence) error {
	for {
		n, err := ro.tree.Conn.Read(ctx, znode.PathController)
		if err != nil {
			return fmt.Errorf("release: %w", err)
		}
		if !ro.tree.Owns(n) {
			return fmt.Errorf("release: %w", ErrRoleLost)
		}
		err = ro.tree.Fenced(ctx, "release", fence, ro.tree.OpDelete(znode.PathController, n.Stat.Version))
		if errors.Is(err, client.ErrNoAuth) {
			// The ACL of the chroot has changed. No ACL keeps the server from deleting the ephemeral znodes of a session that ends.
			ro.tree.Log.Warn("ZooKeeper does not allow Baton to delete /controller, so Baton ends the session", zap.Error(err))
			ro.tree.Conn.Close()
			return nil
		}
		if !errors.Is(err, access.ErrOutcomeUnknown) {
			return err
		}
		if err := ro.tree.Conn.CatchUp(ctx); err != nil { // waits for a connection
			return fmt.Errorf("release: %w", err)
		}
		if n, err = ro.tree.Conn.Read(ctx, znode.PathController); err == nil && !ro.tree.Owns(n) {
			return nil
		}
	}
}
