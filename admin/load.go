package admin

import (
	"context"
	"fmt"
	"net/http"

	"baton/analysis/snapshot"
	"baton/analysis/usage"
)

// PathLoad has the load of the brokers and their disks, with the busiest partitions up to ?limit=N.
const PathLoad = "/api/v1/load"

func (s *Server) load(ctx context.Context, r *http.Request) (usage.Report, error) {
	limit, err := limitOf(r.URL.Query())
	if err != nil {
		return usage.Report{}, err
	}
	report, err := awaitShared(ctx, s.loads)
	if wantsLastTraffic(r) {
		report = report.WithLastTraffic()
	}
	return report.First(limit), err
}

// wantsLastTraffic reports whether a request asks for measured traffic instead of moving averages.
func wantsLastTraffic(r *http.Request) bool { return r.URL.Query().Get("last") == "true" }

// summarizeLoad computes the report that requests share.
func (s *Server) summarizeLoad(ctx context.Context) (usage.Report, error) {
	return withSnapshot(ctx, s, nil, func(d *snapshot.Document) (usage.Report, error) {
		report, err := usage.Summarize(d, maxLimit)
		if err != nil {
			return report, Refused("%w", err)
		}
		return report, nil
	})
}

// Load returns the load, with at most limit partitions.
func (c *Client) Load(ctx context.Context, limit int) (usage.Report, error) {
	return fetch[usage.Report](ctx, c, fmt.Sprintf("%s?limit=%d", PathLoad, limit))
}
