package zkstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"baton/epoch"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
)

// The writes of this file belong to the session. Those of a claim's planner are in commit*.go.

// owns reports whether a znode is an ephemeral one of this session.
func (s *Session) owns(n znode) bool { return n.Exists && n.Stat.EphemeralOwner == s.ID() }

// createEphemeral creates a znode whose name only this session uses.
func (s *Session) createEphemeral(ctx context.Context, path string, data []byte) error {
	return client.Unless(client.NodeExists, s.conn.Write(ctx, "create", path, s.opCreate(path, data, jute.FlagEphemeral)))
}

func (s *Session) remove(ctx context.Context, path string) error {
	return client.Unless(client.NoNode, s.conn.Write(ctx, "delete", path, s.opDelete(path, -1)))
}

// replace writes a znode if it is still as it was read. again: it has changed, or the answer was lost, so it has to be read again.
func (s *Session) replace(ctx context.Context, path string, read znode, data []byte) (again bool, err error) {
	return s.writeAsRead(ctx, path, read, s.opPut(path, read, data))
}

// writeAsRead is replace for any operation on that znode.
func (s *Session) writeAsRead(ctx context.Context, path string, read znode, op jute.MultiOp) (again bool, err error) {
	err = s.conn.Write(ctx, "set", path, op)
	if c := client.Classify(err); c.Changed() && (read.Exists || c != client.NoNode) { // a missing parent is an error
		return true, nil
	}
	return false, err
}

// put writes one of Baton's own znodes without a check of the controller epoch. It returns an error if the znode is unreadable.
func (s *Session) put(ctx context.Context, path string, data []byte) error {
	for {
		n, err := client.OrRefused(s.conn.Read(ctx, path))
		if err = cmp.Or(err, checkOwn(path, n)); err != nil || bytes.Equal(n.Data, data) {
			return err
		}
		if again, err := s.replace(ctx, path, n, data); !again {
			return err
		}
	}
}

// errOutcomeUnknown: the request may have been applied, or it was not sent. The caller reads the znodes and tries again.
var errOutcomeUnknown = errors.New("outcome unknown")

// fenced sends operations once, together with the check of the controller epoch.
func (s *Session) fenced(ctx context.Context, what string, fence epoch.Fence, ops ...jute.MultiOp) error {
	res, err := s.conn.Transact(ctx, what, append([]jute.MultiOp{s.opCheck(pathControllerEpoch, fence.Version)}, ops...))
	if err == nil {
		return nil
	}
	if at, _ := client.FailedOp(res); at == 0 {
		return fmt.Errorf("%s: %w", what, epoch.ErrFenced)
	}
	if c := client.Classify(err); (c == client.Unknown || c == client.NotSent) && ctx.Err() == nil {
		return fmt.Errorf("%s: %w: %w", what, errOutcomeUnknown, err)
	}
	return err
}

// updateFenced reads a znode and sends the operations that change returns for it, if any. It begins again if the znode has changed meanwhile or the
// outcome is unknown, so change has to recognise its own write.
func (s *Session) updateFenced(ctx context.Context, what string, fence epoch.Fence, path string,
	change func(znode) ([]jute.MultiOp, error)) error {
	for {
		var ops []jute.MultiOp
		n, err := s.conn.Read(ctx, path) // waits for a connection
		if err == nil {
			ops, err = change(n)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		if len(ops) == 0 {
			return nil
		}
		if err := s.fenced(ctx, what, fence, ops...); !errors.Is(err, errOutcomeUnknown) && !client.Classify(err).Changed() {
			return err
		}
	}
}
