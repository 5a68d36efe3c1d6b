package admin

import (
	"context"

	"baton/cluster/unknownlogs"
)

// PathUnknownLogs plans what happens to logs that ZooKeeper does not know, and carries out such a plan.
const PathUnknownLogs = "/api/v1/unknown-logs"

// LogResolver is the part of a Node that adopts and discards unknown logs.
type LogResolver interface {
	// ResolveLogs returns the plan of a request. It carries that out if the request has its digest.
	ResolveLogs(ctx context.Context, r unknownlogs.Request, req Request) (unknownlogs.Plan, error)
}

func (s *Server) resolveLogs(ctx context.Context, b body, _ func(string)) (any, error) {
	if b.Logs == nil {
		return nil, Usage("logs: expected an object with an action")
	}
	return s.node.ResolveLogs(ctx, *b.Logs, b.Request)
}

// ResolveLogs runs the command; see LogResolver.
func (c *Client) ResolveLogs(ctx context.Context, r unknownlogs.Request, req Request) (plan unknownlogs.Plan, err error) {
	err = c.command(ctx, PathUnknownLogs, body{Request: req, Logs: &r}, nil, &plan)
	return plan, err
}
