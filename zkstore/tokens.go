package zkstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/epoch"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// ExpireTokens removes expired delegation tokens. One multi removes a token and creates the notification that makes brokers forget
// it. Brokers do not expire tokens themselves: a token is valid until the controller removes it (DelegationTokenManager of 2.4 to
// 3.9). Unreadable tokens are left, and are part of the error, like removals with an unknown outcome. The others are removed all the
// same.
func (s *Session) ExpireTokens(ctx context.Context, fence epoch.Fence, now time.Time) (removed int, err error) {
	names, err := s.tree.Children(ctx, znode.PathTokens)
	if err != nil {
		return 0, err
	}
	var bad []error
	for _, id := range names {
		path := znode.ChildPath(znode.PathTokens, id)
		n, err := s.conn.Read(ctx, path)
		if err != nil {
			return removed, err
		}
		if !n.Exists {
			continue
		}
		until, err := znode.DecodeToken(n.Data)
		if err != nil {
			bad = append(bad, fmt.Errorf("%s: %w", path, err))
			continue
		}
		if now.UnixMilli() <= until {
			continue
		}
		note := s.tree.OpCreate(znode.PathTokenChanges+"/token_change_", []byte(id), jute.FlagSequence)
		switch err := s.tree.Fenced(ctx, "removing "+path, fence, s.tree.OpDelete(path, n.Stat.Version), note); {
		case errors.Is(err, epoch.ErrFenced), client.Classify(err) == client.Ended:
			return removed, err
		case err != nil: // the token was renewed or removed, or the outcome is unknown
			bad = append(bad, err)
		default:
			removed++
		}
	}
	return removed, errors.Join(bad...)
}
