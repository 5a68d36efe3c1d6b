package admin

import (
	"context"
	"net/http"
	"strings"

	"baton/cluster/restart"
)

// PathRestart has the record of the last rolling restart. A Baton only stores it, and restarts nothing.
const PathRestart = "/api/v1/restart"

// restartKeeper is the part of a Node that keeps this record in ZooKeeper, in any role.
type restartKeeper interface {
	Restart(context.Context) (restart.Record, error)
	SaveRestart(context.Context, restart.Record) error
}

func (s *Server) restart(ctx context.Context, _ *http.Request) (restart.Record, error) {
	r, err := s.node.Restart(ctx)
	r.Brokers = orEmpty(r.Brokers)
	return r, err
}

// saveRestart is called every few seconds as a sign of life, so it neither waits for other commands nor logs.
func (s *Server) saveRestart(w http.ResponseWriter, r *http.Request) {
	b, err := readBody(r.Body)
	if err != nil {
		refuseBody(w, r, err)
		return
	}
	last := Line{Done: true}
	if err := s.storeRestart(r.Context(), b.Restart); err != nil {
		last.Error, last.Kind = bodyOf(err).Error, KindOf(err)
	}
	newStream(w).write(last)
}

func (s *Server) storeRestart(ctx context.Context, r *restart.Record) error {
	switch {
	case r == nil:
		return Usage("restart: expected a record as %s returns it", PathRestart)
	case r.Check() != nil:
		return Usage("restart: %w", r.Check())
	}
	return s.node.SaveRestart(ctx, *r)
}

// Restart returns the record of the last rolling restart.
func (c *Client) Restart(ctx context.Context) (restart.Record, error) {
	return fetch[restart.Record](ctx, c, PathRestart)
}

// SaveRestart replaces that record. It is refused if another process has written it meanwhile.
func (c *Client) SaveRestart(ctx context.Context, r restart.Record) error {
	err := c.command(ctx, PathRestart, body{Restart: &r}, nil, nil)
	// The response has only the text of the error.
	if err != nil && strings.Contains(err.Error(), restart.ErrReplaced.Error()) {
		return Refused("%w", restart.ErrReplaced)
	}
	return err
}
