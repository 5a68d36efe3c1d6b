package zkstore

import (
	"context"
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
