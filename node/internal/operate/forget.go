package operate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/admin"
	"baton/analysis/whatif"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/internal/phrase"
	"baton/partition/loss"
	"baton/zkstore/znode"

	"github.com/twmb/franz-go/pkg/kerr"
)

// forgetWait is how long ZooKeeper may take to record that a broker is forgotten.
const forgetWait = 20 * time.Second

// ForgetPlan returns what ForgetBroker would do now.
func (c *Commands) ForgetPlan(ctx context.Context, broker int32) (*whatif.ForgetPlan, error) {
	t, err := c.active(ctx)
	if err != nil {
		return nil, err
	}
	var plan api.ForgetPlan
	var refused string
	err = t.ViewMachine(ctx, func(m *planner.Machine) { plan, refused = m.PlanToForget(broker) })
	switch {
	case err != nil:
		return nil, admin.Unreachable("the controller's event loop does not respond: %w", err)
	case refused != "":
		return nil, admin.Refused("nothing was changed: %s", refused)
	case !plan.Known:
		if err := c.requireSeen(ctx, broker); err != nil {
			return nil, err
		}
	}
	out := whatif.Forget(plan)
	limited, cancel := context.WithTimeout(ctx, zooKeeperWait)
	defer cancel()
	recorded, _ := c.Losses.Read(limited, c.Role.State().Session) // an unreadable record must not prevent a recovery
	entries := make([]loss.Entry, len(recorded.Losses))
	for i, l := range recorded.Losses {
		entries[i] = loss.Entry(l)
	}
	out.AddLosses(entries)
	return out, nil
}

// requireSeen returns an error unless this or an earlier Baton has seen the registration of a broker.
func (c *Commands) requireSeen(ctx context.Context, broker int32) error {
	_, seen := c.Brokers.Hosts()[broker]
	if s := c.Role.State().Session; !seen && s != nil {
		ctx, cancel := context.WithTimeout(ctx, zooKeeperWait)
		defer cancel()
		stored, err := s.ReadHosts(ctx)
		if err != nil && !errors.Is(err, znode.ErrInvalid) { // the verdict reports an unreadable znode
			return admin.Unreachable("nothing was changed: Baton cannot read from ZooKeeper whether broker %d has ever existed: %w", broker, err)
		}
		_, seen = stored[broker]
	}
	if !seen {
		return admin.Usage("unknown broker %d: it has no replicas, and Baton has never seen it", broker)
	}
	return nil
}

// ForgetBroker ends the waits for an offline broker, unless more is at stake than was accepted.
func (c *Commands) ForgetBroker(ctx context.Context, broker int32, accepted []whatif.Stake, req admin.Request) (err error) {
	begun, what := time.Now(), fmt.Sprint("forget-broker ", broker)
	if len(accepted) > 0 {
		what += ", accepting a loss of records in " + phrase.Many(len(accepted), "partition")
	}
	defer recordResult(&err, func() { c.Journal.Command(what, req, begun, err) })
	call := api.ForgetBroker{ID: broker, Who: req.Who, Why: req.Why, Since: begun.UnixMilli()}
	if call.Accepted, err = whatif.Accepted(accepted); err != nil {
		return admin.Usage("%w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, forgetWait)
	defer cancel()
	if _, err := c.ForgetPlan(ctx, broker); err != nil { // the planner does not know the brokers that were seen before the claim
		return err
	}
	t, err := c.active(ctx)
	if err != nil {
		return err
	}
	answer, err := t.Call(ctx, call)
	if err != nil {
		return admin.Unreachable("the outcome is unknown, see `baton status`: %w", err)
	}
	switch r, ok := answer.(api.ForgetBrokerReply); {
	case !ok:
		return fmt.Errorf("unexpected reply type %T", answer)
	case r.Err == nil:
		return nil
	case errors.Is(r.Err, kerr.InvalidRequest):
		return admin.Refused("nothing was changed: %s", r.Message)
	case errors.Is(r.Err, kerr.InvalidUpdateVersion):
		return admin.Refused("nothing was changed: %s. Run the command again to see the new plan", r.Message)
	case errors.Is(r.Err, kerr.NotController):
		return admin.Unreachable("nothing was changed: %s", r.Message)
	case errors.Is(r.Err, kerr.RequestTimedOut):
		return admin.Unreachable("%s; the outcome is unknown, see `baton status`", r.Message)
	default:
		return errors.New(r.Message)
	}
}
