package record

import (
	"context"
	"time"

	"baton/cluster/news"
	"baton/cluster/restart"
	"baton/internal/sleep"
	"baton/node/internal/session"
)

// watchAgainAfter follows an unreadable znode, which the verdict reports.
const watchAgainAfter = 10 * time.Second

// FollowRestart adds the progress of rolling restarts to the journal. It reads ZooKeeper, because a run may not use any Baton.
func (j Journal) FollowRestart(ctx context.Context, s session.Session) {
	var last *restart.Record
	changed := func(r restart.Record) {
		if last != nil {
			for _, n := range r.NewsSince(*last) {
				j.Tell(news.Restart, n.Text, news.About{What: n.What, Cause: r.Owner})
			}
		}
		last = &r
	}
	for again := true; again; again = sleep.For(ctx, watchAgainAfter) {
		_ = s.WatchRestart(ctx, changed)
	}
}
