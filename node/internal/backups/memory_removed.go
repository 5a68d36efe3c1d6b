package backups

import (
	"context"
	"slices"
	"time"

	"baton/admin/facts"
	"baton/internal/cached"
	"baton/node/internal/process"
	"baton/zkstore/backupdir"
)

// listingAge is how often a verdict lists backup.dir at most.
const listingAge = 30 * time.Second

// newListing keeps a disk that hangs from delaying the verdict.
func newListing(env process.Env) *cached.Value[backupdir.Listing] {
	return &cached.Value[backupdir.Listing]{Timeout: facts.Patience, ValidFor: cached.For(listingAge), RetryAfter: listingAge,
		Read: func(context.Context) (backupdir.Listing, error) { return backupdir.List(env.Config().BackupDir) }}
}

// BackupBefore returns the path of this Baton's last backup from before a time, "" if there is none.
func (m *Memory) BackupBefore(ctx context.Context, t time.Time) string {
	if t.IsZero() || m.env.Config().BackupDir == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, facts.Patience)
	defer cancel()
	l, _ := m.listing.Get(ctx) // the verdict has another cause for a directory that cannot be used
	for _, f := range slices.Backward(l.Saved) {
		if f.Saved.Before(t) {
			return f.Path
		}
	}
	return ""
}
