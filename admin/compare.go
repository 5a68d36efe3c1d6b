package admin

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"baton/analysis/compare"
)

// PathCompare has the comparison with Kafka's controller.
const PathCompare = "/api/v1/compare"

// Comparer is the part of a Node that compares the decisions of Kafka's controller with its own.
type Comparer interface {
	Compare(ctx context.Context, q compare.Query) (compare.Report, error)
}

func (s *Server) compare(ctx context.Context, r *http.Request) (compare.Report, error) {
	query := r.URL.Query()
	f, _, err := filterOf(url.Values{"since": query["since"]})
	if err != nil {
		return compare.Report{}, err
	}
	return s.node.Compare(ctx, compare.Query{Since: f.Since, All: query.Get("all") == "true"})
}

// Compare returns the comparison with Kafka's controller.
func (c *Client) Compare(ctx context.Context, q compare.Query) (compare.Report, error) {
	v := url.Values{}
	if !q.Since.IsZero() {
		v.Set("since", q.Since.Format(time.RFC3339Nano))
	}
	if q.All {
		v.Set("all", "true")
	}
	return fetch[compare.Report](ctx, c, PathCompare+"?"+v.Encode())
}
