package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"baton/analysis/verdict"
)

// Judge is the part of a Node that knows its own problems, too.
type Judge interface {
	// Problems returns what is wrong, as far as this Baton knows. unasked is why another Baton, which is active, could not be asked.
	Problems(ctx context.Context, limit int, unasked string) verdict.Report
	// Publish sets the metrics of a report. nil: there is none.
	Publish(*verdict.Report)
}

const (
	// activeWait is how long a standby waits for the report of the active Baton before it makes its own.
	activeWait = 4 * time.Second
	// verdictWait is how long the status and the metrics wait for a report. Prometheus waits for 10 s by default.
	verdictWait = 7 * time.Second
)

func (s *Server) problems(ctx context.Context, r *http.Request) (verdict.Report, error) {
	limit, err := limitOf(r.URL.Query())
	if err != nil {
		return verdict.Report{}, err
	}
	return s.report(ctx, r, limit, r.URL.Query().Get("fresh") == "true")
}

// activePeer returns how to reach the active Baton for a request; see Forwarder.Active.
func (s *Server) activePeer(r *http.Request) (*Peer, error) {
	return s.node.Active(isRemotePlaintext(r))
}

// report returns the report of the active Baton, or else that of this one: an operator needs it most when something is broken.
func (s *Server) report(ctx context.Context, r *http.Request, limit int, fresh bool) (verdict.Report, error) {
	uri := fmt.Sprintf("%s?limit=%d&fresh=%t", PathProblems, limit, fresh)
	theirs, other, unasked := fetchOther[verdict.Report](ctx, s, r, uri, activeWait)
	switch {
	case other && isForwarded(r):
		return theirs, unasked
	case other && unasked == nil && theirs.Control != nil && theirs.Control.NoSession != "":
		return s.secondOpinion(ctx, theirs, limit), nil
	case other && unasked == nil:
		return theirs, nil
	}
	if fresh {
		s.reports.Outdate()
	}
	own, err := s.ownReport(ctx, unasked)
	return own.First(limit), err
}

// secondOpinion returns the report of this Baton instead of that of an active one without a session, if this one still has its own.
func (s *Server) secondOpinion(ctx context.Context, theirs verdict.Report, limit int) verdict.Report {
	s.reports.Outdate()
	own, err := s.ownReport(ctx, errors.New(verdict.ActiveNoSession))
	if err != nil || own.Control == nil || own.Control.NoSession != "" {
		return theirs
	}
	return own.First(limit)
}

func (s *Server) ownReport(ctx context.Context, unasked error) (verdict.Report, error) {
	why := ""
	if unasked != nil {
		why = unasked.Error()
	}
	s.unasked.Store(why)
	return awaitShared(ctx, s.reports)
}

// makeReport computes the report that ownReport shares between requests.
func (s *Server) makeReport(ctx context.Context) (verdict.Report, error) {
	unasked, _ := s.unasked.Load().(string)
	return s.node.Problems(ctx, maxLimit, unasked), nil
}

// serveMetrics computes the verdict only when it is scraped, and not while another Baton is active.
func (s *Server) serveMetrics(w http.ResponseWriter, r *http.Request) {
	var now *verdict.Report
	if active, err := s.activePeer(r); active == nil && err == nil {
		ctx, cancel := context.WithTimeout(r.Context(), verdictWait)
		defer cancel()
		if own, err := s.ownReport(ctx, nil); err == nil {
			now = &own
		}
	}
	s.node.Publish(now)
	if isStranger(r) && !s.node.IsOpen() {
		atOnce(s.unnamedMetrics, w, r)
	} else {
		atOnce(s.metrics, w, r)
	}
}

// Problems returns what is wrong, without the list Report.Problems. With fresh, it is not one that was made for an earlier request.
func (c *Client) Problems(ctx context.Context, fresh bool) (verdict.Report, error) {
	ctx, cancel := context.WithTimeout(ctx, verdictWait)
	defer cancel()
	return fetch[verdict.Report](ctx, c, fmt.Sprintf("%s?limit=0&fresh=%t", PathProblems, fresh))
}
