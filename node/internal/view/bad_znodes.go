package view

import (
	"context"
	"time"

	"baton/admin/metrics"
	"baton/controller/api"
	"baton/node/internal/session"
)

// badZnodesAge is how often a standby looks for invalid znodes at most, however often its metrics are scraped.
const badZnodesAge = time.Minute

// PublishBadZnodes updates the metrics of invalid znodes on a Baton that is not active. Those of the active one come from its term.
func (vw *View) PublishBadZnodes() {
	if st := vw.Role.State(); !st.Active && st.Session != nil && st.Session.LeaseValid() {
		vw.badZnodes.Recent()
	}
}

// readBadZnodes publishes the invalid znodes. A scrape must not make ZooKeeper send all topics, so without the standby cache it checks only
// Baton's own znodes.
func (vw *View) readBadZnodes(ctx context.Context, s session.Session) (none struct{}, _ error) {
	if s.Image().Warm {
		_, _, err := vw.source(vw.Role.State()).Read(ctx, nil)
		return none, err
	}
	bad, err := s.ReadBadOwnZnodes(ctx)
	if err == nil {
		vw.publishBad(bad)
	}
	return none, err
}

func (vw *View) publishBad(bad []api.Bad) {
	paths := make([]string, len(bad))
	for i, b := range bad {
		paths[i] = b.Path
	}
	vw.Env.Metrics.BadZnodes(metrics.SourceWatched, paths)
}
