package zkstore

import (
	"context"
	"errors"
	"slices"
	"time"
)

// Restored is the content of /baton/restored. While that exists, brokers may have logs that are newer than what ZooKeeper says of them.
// Another restore replaces the znode, so its czxid tells what is from the backup: each znode with a lower mzxid.
type Restored struct {
	When time.Time `json:"when"` // when ZooKeeper was restored, or when a Baton has noticed it
	// Saved is when the copy was saved that `restore` has used. It is zero if ZooKeeper has returned with older files of its own.
	Saved time.Time `json:"saved,omitzero"`
	// Brokers may have logs, even if no assignment names them: they were registered at the copy, or when a Baton last saw the cluster.
	Brokers []int32 `json:"brokers,omitempty"`
	// Progress is absent until a Baton has been active.
	Progress *RestoreProgress `json:"progress,omitempty"`
	// Zxid is the czxid of the znode.
	Zxid int64 `json:"-"`
}

// ReadRestored reads /baton/restored. It returns nil if that does not exist.
func (s *Session) ReadRestored(ctx context.Context) (*Restored, error) {
	r, n, err := readOwn(ctx, s, pathRestored, decodeRecord[Restored])
	if err != nil || !n.Exists {
		return nil, err
	}
	r.Zxid = n.Stat.Czxid
	return &r, nil
}

// isSettled reports whether each broker has listed its logs without an unknown one, or is forgotten. The znode then only stays for brokers
// that the backup does not know, and for which only an active Baton can wait.
func (s *Session) isSettled(ctx context.Context, r Restored) (bool, error) {
	if r.Progress == nil || len(r.Progress.Orders) > 0 || len(r.Progress.Cleared) == 0 {
		return false, nil
	}
	for _, id := range r.Brokers {
		if slices.Contains(r.Progress.Cleared, id) {
			continue
		}
		if forgotten, err := s.conn.Has(ctx, idPath(pathForgotten, id)); !forgotten {
			return false, err
		}
	}
	return true, nil
}

// HasOpenRestore reports whether ZooKeeper was restored, and brokers may have logs that it does not know. An unreadable /baton/restored
// counts as that.
func (s *Session) HasOpenRestore(ctx context.Context) (bool, error) {
	switch r, err := s.ReadRestored(ctx); {
	case errors.Is(err, ErrInvalid):
		return true, nil
	case r == nil:
		return false, err
	default:
		settled, err := s.isSettled(ctx, *r)
		return !settled, err
	}
}

// EndSettledRestore deletes /baton/restored unless HasOpenRestore. It is for a hand-back, after which no Baton would.
func (s *Session) EndSettledRestore(ctx context.Context) error {
	r, n, err := readOwn(ctx, s, pathRestored, decodeRecord[Restored])
	if err != nil || !n.Exists {
		return err
	}
	if settled, err := s.isSettled(ctx, r); !settled {
		return err
	}
	// The marker of another restore has the version 0, and a settled one has been written since.
	_, err = s.writeAsRead(ctx, pathRestored, n, s.opDelete(pathRestored, n.Stat.Version))
	return err
}
