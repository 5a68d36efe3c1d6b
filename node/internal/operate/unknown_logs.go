package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin"
	"baton/cluster/unknownlogs"
	"baton/controller/api"
)

// ResolveLogs plans to adopt or discard unknown logs, and does so if the plan is the approved one.
func (c *Commands) ResolveLogs(ctx context.Context, r unknownlogs.Request, req admin.Request) (none unknownlogs.Plan, err error) {
	if err := r.Check(); err != nil {
		return none, admin.Usage("%w", err)
	}
	if r.Approved != "" {
		begun, what := time.Now(), fmt.Sprintf("%s-logs %s", r.Action, cmp.Or(r.Topic, "--all"))
		if r.Action == unknownlogs.StopWaiting {
			what = "adopt-logs --stop-waiting"
		}
		defer recordResult(&err, func() { c.Journal.Command(what, req, begun, err) })
	}
	t, err := c.active(ctx)
	if err != nil {
		return none, err
	}
	answer, err := t.Call(ctx, api.ResolveLogs{Request: r})
	if err != nil {
		return none, admin.Unreachable("the outcome is unknown, see `baton status`: %w", err)
	}
	switch reply, ok := answer.(api.ResolveLogsReply); {
	case !ok:
		return none, fmt.Errorf("unexpected reply type %T", answer)
	case reply.Err == nil:
		return reply.Plan, nil
	case errors.Is(reply.Err, kerr.InvalidRequest):
		return none, admin.Refused("nothing was changed: %s", reply.Message)
	case errors.Is(reply.Err, kerr.NotController):
		return none, admin.Unreachable("nothing was changed: %s", reply.Message)
	default:
		return none, admin.Unreachable("%s; repeat the command if `baton status` still names the logs", reply.Message)
	}
}
