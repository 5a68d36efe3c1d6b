package node

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin"
	"baton/internal/phrase"
	"baton/planner"
)

// drainWait is how long ZooKeeper may take to record a change of the drained brokers.
const drainWait = 20 * time.Second

// Drain implements admin.Drainer.
func (n *Node) Drain(ctx context.Context, d admin.Drain, req admin.Request) (err error) {
	begun := time.Now()
	brokers := strings.ReplaceAll(phrase.IDs(d.Brokers), " ", "")
	what, call := "undrain "+brokers, planner.ChangeDrained{Undrain: d.Brokers}
	if d.PerSecond != 0 {
		what, call.Undrain = fmt.Sprintf("drain %s, %d leaders a second", brokers, d.PerSecond), nil
		for _, id := range d.Brokers {
			call.Drain = append(call.Drain, planner.DrainedBroker{ID: id, Who: req.Who, Why: req.Why, Since: begun.UnixMilli(), PerSecond: d.PerSecond})
		}
	}
	defer func() { n.recordCommand(what, req, begun, err) }()
	t, err := n.active()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, drainWait)
	defer cancel()
	answer, err := t.Call(ctx, call)
	if err != nil {
		return admin.Unreachable("the outcome is unknown, see `controller status`: %w", err)
	}
	switch r, ok := answer.(planner.ChangeDrainedReply); {
	case !ok:
		return fmt.Errorf("unexpected reply type %T", answer)
	case r.Err == kerr.BrokerNotAvailable: //nolint:errorlint // the planner returns these values
		return admin.Usage("%s", r.Message)
	case r.Err == kerr.NotController: //nolint:errorlint // likewise
		return admin.Unreachable("%s; the outcome is unknown, see `controller status`", r.Message)
	case r.Err != nil:
		return fmt.Errorf("%s", r.Message)
	}
	return nil
}

// fillDrained adds the drained brokers to a status. It runs on the goroutine of the event loop.
func fillDrained(out *admin.Status, m *planner.Machine) {
	for _, d := range m.Drained() {
		row := admin.DrainedBroker{ID: d.ID, Who: d.Who, Why: d.Why, Since: time.UnixMilli(d.Since).UTC(), PerSecond: d.PerSecond, Leaders: d.Leads, Moving: d.Movable}
		for _, id := range d.Staying {
			row.Staying = append(row.Staying, id.String())
		}
		out.Drained = append(out.Drained, row)
	}
}
