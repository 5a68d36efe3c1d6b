package zkstore

import (
	"context"
	"errors"
	"fmt"

	"baton/epoch"
)

func describeMember(m Member, err error) string {
	if err != nil {
		return "an instance with an unreadable znode: " + err.Error()
	}
	return fmt.Sprintf("%q on host %s, pid %d", m.Name, m.Host, m.PID)
}

// PutHold forbids every Baton to claim until a claim with ClearHold.
func (s *Session) PutHold(ctx context.Context, h Hold) error {
	return s.put(ctx, pathHold, mustJSON(h), func(data []byte) error {
		if _, err := decodeHold(data); err != nil {
			return errHeld // an unreadable hold forbids claiming, too
		}
		return nil
	})
}

// PutHandover requests the role. A new request withdraws an earlier consent.
func (s *Session) PutHandover(ctx context.Context, h Handover) error {
	return s.put(ctx, pathHandover, mustJSON(h), func(data []byte) error {
		_, err := decodeHandover(data, 0)
		return err
	})
}

// ClearHandover removes the request.
func (s *Session) ClearHandover(ctx context.Context) error { return s.remove(ctx, pathHandover) }

// PutHandoverConsent consents to the request of version h.Version, conditional on the controller epoch.
func (s *Session) PutHandoverConsent(ctx context.Context, fence epoch.Fence, h Handover) error {
	data := mustJSON(h)
	for {
		err := s.fenced(ctx, "consenting to a handover", fence, s.opSet(pathHandover, data, h.Version))
		if !errors.Is(err, errOutcomeUnknown) {
			return err
		}
		n, err := s.get(ctx, pathHandover)
		switch {
		case err != nil:
			return fmt.Errorf("consenting to a handover: %w", err)
		case n.exists && n.stat.Version == h.Version+1 && string(n.data) == string(data):
			return nil
		}
	}
}

// OfferHandover consents to a handover without a request, conditional on the controller epoch. It replaces an existing request.
func (s *Session) OfferHandover(ctx context.Context, fence epoch.Fence, h Handover) error {
	data := mustJSON(h)
	for {
		n, err := s.get(ctx, pathHandover)
		op := s.opCreate(pathHandover, data, 0)
		switch {
		case err != nil:
			return fmt.Errorf("offering a handover: %w", err)
		case n.exists && string(n.data) == string(data):
			return nil // written earlier; the answer was lost
		case n.exists:
			if _, err := decodeHandover(n.data, 0); err != nil {
				return fmt.Errorf("offering a handover: %s: %w", pathHandover, err)
			}
			op = s.opSet(pathHandover, data, n.stat.Version)
		}
		err = s.fenced(ctx, "offering a handover", fence, op)
		switch c := classify(err); {
		case errors.Is(err, epoch.ErrFenced):
			return err
		case errors.Is(err, errOutcomeUnknown), c == classNoNode, c == classBadVersion, c == classNodeExists:
			continue // the znode has changed, or the outcome is unknown: read it again
		}
		return err
	}
}

// errHeld: the existing content has the same effect as the new one.
var errHeld = errors.New("already in force")

// put writes one of Baton's own znodes. It does not overwrite unreadable content.
func (s *Session) put(ctx context.Context, path string, data []byte, check func([]byte) error) error {
	for {
		n, err := s.get(ctx, path)
		if err != nil {
			return err
		}
		if n.exists && string(n.data) == string(data) {
			return nil
		}
		if n.exists {
			if err := check(n.data); errors.Is(err, errHeld) {
				return nil
			} else if err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
		}
		if again, err := s.replace(ctx, path, n, data); !again {
			return err
		}
	}
}

// replace writes a znode if it is still as it was read. again: it has changed, or the answer was lost, so it has to be read again.
func (s *Session) replace(ctx context.Context, path string, read node, data []byte) (again bool, err error) {
	op := s.opCreate(path, data, 0)
	if read.exists {
		op = s.opSet(path, data, read.stat.Version)
	}
	_, err = retryCall(ctx, s, "set", path, func(c zkConn) ([]opResult, error) { return c.Multi(op) })
	if c := classify(err); c == classBadVersion || c == classNodeExists || c == classNoNode && read.exists {
		return true, nil
	}
	return false, err
}

func (s *Session) remove(ctx context.Context, path string) error {
	_, err := retryCall(ctx, s, "delete", path, func(c zkConn) ([]opResult, error) { return c.Multi(s.opDelete(path, -1)) })
	if classify(err) == classNoNode {
		return nil
	}
	return err
}
