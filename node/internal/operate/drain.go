package operate

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/internal/phrase"
)

// drainWait is how long ZooKeeper may take to record a change of the drained brokers.
const drainWait = 20 * time.Second

// Drain moves the leaders away from brokers and keeps them away, or ends that.
func (c *Commands) Drain(ctx context.Context, d admin.Drain, req admin.Request) (err error) {
	begun := time.Now()
	ids := strings.ReplaceAll(phrase.IDs(d.Brokers), " ", "")
	what, call := "undrain "+ids, api.ChangeDrained{Undrain: d.Brokers}
	var about news.About
	if d.PerSecond != 0 {
		about.What = news.Started
		what, call.Undrain = fmt.Sprintf("drain %s, %d leaders a second", ids, d.PerSecond), nil
		for _, id := range d.Brokers {
			call.Drain = append(call.Drain,
				api.DrainedBroker{ID: id, Who: req.Who, Why: req.Why, Since: begun.UnixMilli(), PerSecond: d.PerSecond})
		}
	}
	defer recordResult(&err, func() { c.Journal.CommandAbout(what, about, req, begun, err) })
	t, err := c.active(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, drainWait)
	defer cancel()
	answer, err := t.Call(ctx, call)
	if err != nil {
		return admin.Unreachable("the outcome is unknown, see `baton status`: %w", err)
	}
	switch r, ok := answer.(api.ChangeDrainedReply); {
	case !ok:
		return fmt.Errorf("unexpected reply type %T", answer)
	case r.Err == kerr.BrokerNotAvailable: // the planner returns these values
		return admin.Usage("%s", r.Message)
	case r.Err == kerr.NotController: // likewise
		return admin.Unreachable("nothing was changed: %s", r.Message)
	case r.Err == kerr.RequestTimedOut:
		return admin.Unreachable("%s; the outcome is unknown, see `baton status`", r.Message)
	case r.Err != nil:
		return fmt.Errorf("%s", r.Message)
	}
	return nil
}
