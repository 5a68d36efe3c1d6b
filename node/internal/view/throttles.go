package view

import (
	"context"
	"time"

	"baton/admin/facts"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/node/internal/session"
)

// throttlesAge is how often the throttles are read at most. If a broker has a rate, that takes the configurations of all topics.
const throttlesAge = 30 * time.Second

// LeftThrottles returns the throttles that nothing in a copy of the cluster explains.
func (vw *View) LeftThrottles(ctx context.Context, d *snapshot.Document) verdict.Throttles {
	if verdict.Moves(d) {
		vw.throttles.Outdate() // the throttles of these moves must not be reported after their end
		return verdict.Throttles{}
	}
	ctx, cancel := context.WithTimeout(ctx, facts.Patience)
	defer cancel()
	found, _ := vw.throttles.Get(ctx) // the verdict has other causes for a ZooKeeper that does not answer
	return found
}

func readThrottles(ctx context.Context, s session.Session) (verdict.Throttles, error) {
	all, err := s.ReadThrottled(ctx, false)
	return verdict.ThrottlesOf(all.Brokers, all.Topics), err
}
