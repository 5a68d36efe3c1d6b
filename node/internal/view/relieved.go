package view

import (
	"context"
	"time"

	"baton/internal/balance"
	"baton/internal/cached"
	"baton/internal/facts"
	"baton/internal/usage"
	"baton/snapshot"
)

const (
	// What `balance` would do needs a copy of all topics and a search, so it is kept for relievedFactor times as long as that took.
	relievedFactor = 200
	relievedMin    = 10 * time.Second
	relievedMax    = 10 * time.Minute
	// relievedWait is how long a verdict waits for it.
	relievedWait = time.Second
)

func (vw *View) newRelieved() *cached.Value[[]balance.DiskID] {
	return &cached.Value[[]balance.DiskID]{Timeout: facts.Wait, RetryAfter: relievedMin,
		ValidFor: func(took time.Duration) time.Duration { return min(max(relievedMin, relievedFactor*took), relievedMax) },
		Read: func(ctx context.Context) ([]balance.DiskID, error) {
			c, err := vw.Copy(ctx, facts.Selection{Wait: facts.Wait, AnyRole: true})
			if err != nil {
				return nil, err
			}
			return balance.BenefitOf(c.Document).Relieved, nil
		}}
}

// Relieved returns the disks that `balance` would make emptier, if a disk lacks room. d needs only the unhealthy partitions.
func (vw *View) Relieved(ctx context.Context, d *snapshot.Document) []balance.DiskID {
	if !usage.NeedsRoom(d) || d.OpenJob() != nil || len(d.OfflineBrokers()) > 0 { // in the last two cases, balance refuses
		return nil
	}
	if !vw.Role.State().Busy() {
		ctx, cancel := context.WithTimeout(ctx, relievedWait)
		defer cancel()
		_, _ = vw.relieved.Get(ctx) // the last result serves until there is a new one
	}
	return vw.relieved.Last()
}
