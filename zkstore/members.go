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

func describeMember(m Member, err error) string {
	if err != nil {
		return "an instance with an unreadable znode: " + err.Error()
	}
	return fmt.Sprintf("%q on host %s, pid %d", m.Name, m.Host, m.PID)
}

// PutHold forbids every Baton to claim until a claim with ClearHold.
func (s *Session) PutHold(ctx context.Context, h Hold) error {
	if err := s.put(ctx, pathHold, mustJSON(h)); !errors.Is(err, ErrInvalid) {
		return err
	}
	return nil // an unreadable hold forbids claiming, too
}

// PutHandover requests the role. A new request withdraws an earlier consent.
func (s *Session) PutHandover(ctx context.Context, h Handover) error {
	data := mustJSON(h)
	if !h.Ephemeral {
		return s.put(ctx, pathHandover, data)
	}
	for {
		n, err := client.OrRefused(s.conn.Read(ctx, pathHandover))
		if err = cmp.Or(err, checkOwn(pathHandover, n)); err != nil || bytes.Equal(n.Data, data) {
			return err
		}
		op, isPersistent := s.opCreate(pathHandover, data, jute.FlagEphemeral), n.Exists && n.Stat.EphemeralOwner == 0
		if isPersistent {
			op = s.opDelete(pathHandover, n.Stat.Version)
		} else if n.Exists {
			op = s.opSet(pathHandover, data, n.Stat.Version)
		}
		if again, err := s.writeAsRead(ctx, pathHandover, n, op); err != nil || !again && !isPersistent {
			return err
		}
	}
}

// ClearHandover removes the request, unless it is unreadable.
func (s *Session) ClearHandover(ctx context.Context) error {
	n, err := client.OrRefused(s.conn.Read(ctx, pathHandover))
	if err = cmp.Or(err, checkOwn(pathHandover, n)); err != nil {
		return err
	}
	return s.remove(ctx, pathHandover)
}

// PutHandoverConsent consents to the request of version h.Version, conditional on the controller epoch.
func (s *Session) PutHandoverConsent(ctx context.Context, fence epoch.Fence, h Handover) error {
	data := mustJSON(h)
	for {
		err := s.fenced(ctx, "consenting to a handover", fence, s.opSet(pathHandover, data, h.Version))
		if !errors.Is(err, errOutcomeUnknown) {
			return err
		}
		n, err := s.conn.Read(ctx, pathHandover)
		switch {
		case err != nil:
			return fmt.Errorf("consenting to a handover: %w", err)
		case n.Exists && n.Stat.Version == h.Version+1 && string(n.Data) == string(data):
			return nil
		}
	}
}

// OfferHandover consents to a handover without a request, conditional on the controller epoch. It replaces an existing request.
func (s *Session) OfferHandover(ctx context.Context, fence epoch.Fence, h Handover) error {
	data := mustJSON(h)
	return s.updateFenced(ctx, "offering a handover", fence, pathHandover, func(n znode) ([]jute.MultiOp, error) {
		if bytes.Equal(n.Data, data) {
			return nil, nil // written earlier; the answer was lost
		}
		return []jute.MultiOp{s.opPut(pathHandover, n, data)}, checkOwn(pathHandover, n)
	})
}
