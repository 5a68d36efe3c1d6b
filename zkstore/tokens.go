package zkstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/epoch"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
)

// ExpireTokens removes expired delegation tokens. One multi removes a token and creates the notification that makes brokers forget
// it. Brokers do not expire tokens themselves: a token is valid until the controller removes it (DelegationTokenManager of 2.4 to
// 3.9). Unreadable tokens are left, and are part of the error, like removals with an unknown outcome. The others are removed all the
// same.
func (s *Session) ExpireTokens(ctx context.Context, fence epoch.Fence, now time.Time) (removed int, err error) {
	names, err := s.children(ctx, pathTokens)
	if err != nil {
		return 0, err
	}
	var bad []error
	for _, id := range names {
		path := childPath(pathTokens, id)
		n, err := s.conn.Read(ctx, path)
		if err != nil {
			return removed, err
		}
		if !n.Exists {
			continue
		}
		until, err := decodeToken(n.Data)
		if err != nil {
			bad = append(bad, fmt.Errorf("%s: %w", path, err))
			continue
		}
		if now.UnixMilli() <= until {
			continue
		}
		note := s.opCreate(pathTokenChanges+"/token_change_", []byte(id), jute.FlagSequence)
		switch err := s.fenced(ctx, "removing "+path, fence, s.opDelete(path, n.Stat.Version), note); {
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

// decodeToken returns when a token expires, in milliseconds since 1970.
func decodeToken(data []byte) (until int64, err error) {
	d := versioned(data, 1, 3)
	until, err = decoded(d, min(required[int64](d, "maxTimestamp", kindLong), required[int64](d, "expiryTimestamp", kindLong)))
	return until, withoutContent(err)
}
