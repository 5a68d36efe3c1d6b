package term

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"baton/epoch"
	"baton/internal/base/sleep"
)

// tokenRetry is the pause after expired delegation tokens could not be removed.
const tokenRetry = time.Minute

// expireTokens removes expired delegation tokens during a term, for the first time at its start. It also does so if delegation tokens are
// not enabled in Baton's configuration: that costs one read an hour.
func (t *Term) expireTokens(ctx context.Context) {
	env, s := t.with.Env, t.claim.Session
	for {
		wait := env.Config().TokenExpiryCheck
		removed, err := s.ExpireTokens(ctx, t.Fence(), time.Now())
		if errors.Is(err, epoch.ErrFenced) {
			return // the term ends by itself
		}
		if err != nil && ctx.Err() == nil {
			env.Log.Warn("cannot remove all expired delegation tokens", zap.Error(err))
			wait = min(wait, tokenRetry)
		}
		if removed > 0 {
			env.Log.Info("removed expired delegation tokens", zap.Int("tokens", removed))
		}
		if !sleep.For(ctx, wait) {
			return
		}
	}
}
