package access

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"baton/epoch"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// The writes of this file belong to the session. Those of a claim's planner are in zkstore/commit*.go.

// Owns reports whether a znode is an ephemeral one of this session.
func (tr *Tree) Owns(n jute.Znode) bool { return n.Exists && n.Stat.EphemeralOwner == tr.Conn.ID() }

// CreateEphemeral creates a znode whose name only this session uses.
func (tr *Tree) CreateEphemeral(ctx context.Context, path string, data []byte) error {
	return client.Unless(client.NodeExists, tr.Conn.Write(ctx, "create", path, tr.OpCreate(path, data, jute.FlagEphemeral)))
}

func (tr *Tree) Remove(ctx context.Context, path string) error {
	return client.Unless(client.NoNode, tr.Conn.Write(ctx, "delete", path, tr.OpDelete(path, -1)))
}

// Replace writes a znode if it is still as it was read. again: it has changed, or the answer was lost, so it has to be read again.
func (tr *Tree) Replace(ctx context.Context, path string, read jute.Znode, data []byte) (again bool, err error) {
	return tr.WriteAsRead(ctx, path, read, tr.OpPut(path, read, data))
}

// WriteAsRead is replace for any operation on that znode.
func (tr *Tree) WriteAsRead(ctx context.Context, path string, read jute.Znode, op jute.MultiOp) (again bool, err error) {
	err = tr.Conn.Write(ctx, "set", path, op)
	if c := client.Classify(err); c.Changed() && (read.Exists || c != client.NoNode) { // a missing parent is an error
		return true, nil
	}
	return false, err
}

// Put writes one of Baton's own znodes without a check of the controller epoch. It returns an error if the znode is unreadable.
func (tr *Tree) Put(ctx context.Context, path string, data []byte) error {
	for {
		n, err := client.OrRefused(tr.Conn.Read(ctx, path))
		if err = cmp.Or(err, znode.CheckOwn(path, n)); err != nil || bytes.Equal(n.Data, data) {
			return err
		}
		if again, err := tr.Replace(ctx, path, n, data); !again {
			return err
		}
	}
}

// ErrOutcomeUnknown: the request may have been applied, or it was not sent. The caller reads the znodes and tries again.
var ErrOutcomeUnknown = errors.New("outcome unknown")

// Fenced sends operations once, together with the check of the controller epoch.
func (tr *Tree) Fenced(ctx context.Context, what string, fence epoch.Fence, ops ...jute.MultiOp) error {
	res, err := tr.Conn.Transact(ctx, what, append([]jute.MultiOp{tr.OpCheck(znode.PathControllerEpoch, fence.Version)}, ops...))
	if err == nil {
		return nil
	}
	if at, _ := client.FailedOp(res); at == 0 {
		return fmt.Errorf("%s: %w", what, epoch.ErrFenced)
	}
	if c := client.Classify(err); (c == client.Unknown || c == client.NotSent) && ctx.Err() == nil {
		return fmt.Errorf("%s: %w: %w", what, ErrOutcomeUnknown, err)
	}
	return err
}

// UpdateFenced reads a znode and sends the operations that change returns for it, if any. It begins again if the znode has changed
// meanwhile or the outcome is unknown, so change has to recognise its own write.
func (tr *Tree) UpdateFenced(ctx context.Context, what string, fence epoch.Fence, path string,
	change func(jute.Znode) ([]jute.MultiOp, error)) error {
	for {
		var ops []jute.MultiOp
		n, err := tr.Conn.Read(ctx, path) // waits for a connection
		if err == nil {
			ops, err = change(n)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		if len(ops) == 0 {
			return nil
		}
		if err := tr.Fenced(ctx, what, fence, ops...); !errors.Is(err, ErrOutcomeUnknown) && !client.Classify(err).Changed() {
			return err
		}
	}
}

// TransactOnce sends a transaction once. again: a znode has changed or the outcome is unknown, so the znodes have to be read again.
func (tr *Tree) TransactOnce(ctx context.Context, what string, ops []jute.MultiOp) (again bool, err error) {
	_, err = tr.Conn.Transact(ctx, what, ops)
	if c := client.Classify(err); ctx.Err() == nil && (c.Changed() || c == client.Unknown || c == client.NotSent) {
		return true, nil
	}
	return false, err
}

// ChangeRecord reads, changes and writes a znode. After a conflict or a lost reply it begins again, so change must have no effect on its
// own result.
func ChangeRecord[T any](ctx context.Context, tr *Tree, path string, change func(*T)) error {
	for {
		value, n, err := ReadOwn(ctx, tr, path, znode.DecodeRecord[T])
		if err != nil {
			return err
		}
		before := znode.EncodeRecord(value)
		change(&value)
		data := znode.EncodeRecord(value)
		if bytes.Equal(before, data) {
			return nil
		}
		if again, err := tr.Replace(ctx, path, n, data); !again {
			return err
		}
	}
}

// maxFailures is how often in a row a transaction of a restore may conflict or lose its answer. A server drops the connection each time
// if a znode is above its limit.
const maxFailures = 10

// TransactUntilDone sends the transactions that next returns, until it returns none. next reads what is still missing.
func (tr *Tree) TransactUntilDone(ctx context.Context, what string, next func() ([]jute.MultiOp, error)) error {
	for failures := 0; ; {
		ops, err := next()
		if err != nil || len(ops) == 0 {
			return err
		}
		if _, err = tr.Conn.Transact(ctx, what, ops); err == nil {
			failures = 0
			continue
		}
		if failures++; failures == maxFailures || client.Classify(err) == client.Refused {
			return err
		}
		if err := tr.Conn.CatchUp(ctx); err != nil {
			return err
		}
	}
}
