package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"baton/admin/timeline"
)

// PathTimeline has the figures of the last day, or of the last ?minutes=N, with a point for each &step=MINUTES.
const PathTimeline = "/api/v1/timeline"

func (s *Server) timeline(_ context.Context, r *http.Request) (timeline.Series, error) {
	minutes, badMinutes := numberOf(r.URL.Query(), "minutes", timeline.Minutes, 1, timeline.Minutes)
	step, badStep := numberOf(r.URL.Query(), "step", 1, 1, timeline.Minutes)
	if err := cmp.Or(badMinutes, badStep); err != nil {
		return timeline.Series{}, err
	}
	return s.node.Timeline(time.Now(), minutes, step), nil
}

// Timeline returns the peer's figures of the last minutes.
func (p *Peer) Timeline(ctx context.Context, minutes int) (timeline.Series, error) {
	resp, err := p.get(ctx, fmt.Sprint(PathTimeline, "?minutes=", minutes))
	return decode[timeline.Series](resp, err, p.addr)
}
