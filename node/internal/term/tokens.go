package term

import (
	"context"
	"errors"
	"math"
	"time"

	"go.uber.org/zap"

	"baton/epoch"
)

// tokenRetry is the pause after expired delegation tokens could not be removed.
const tokenRetry = time.Minute

// expireTokens removes expired delegation tokens during a term, for the first time at its start. It also does so if delegation tokens are
// not enabled in Baton's configuration: that costs one read an hour.
func (t *Term) expireTokens(ctx context.Context) {
	env, s := t.with.Env, t.claim.Session
	for {
		begun, longest := time.Now(), time.Duration(math.MaxInt64)
		removed, err := s.ExpireTokens(ctx, t.Fence(), time.Now())
		if errors.Is(err, epoch.ErrFenced) {
			return // the term ends by itself
		}
		if err != nil && ctx.Err() == nil {
			env.Log.Warn("cannot remove all expired delegation tokens", zap.Error(err))
			longest = tokenRetry
		}
		if removed > 0 {
			env.Log.Info("removed expired delegation tokens", zap.Int("tokens", removed))
		}
		if !t.awaitTokenCheck(ctx, begun, longest) {
			return
		}
	}
}

// awaitTokenCheck waits for the brokers' interval, which can change meanwhile. It returns false if the term has ended.
func (t *Term) awaitTokenCheck(ctx context.Context, last time.Time, longest time.Duration) bool {
	for {
		changed := t.with.Brokers.Changed()
		select {
		case <-time.After(min(t.with.Brokers.Settings().TokenExpiryCheck, longest) - time.Since(last)):
			return true
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
