package operate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/admin"
	"baton/controller/planner"
	"baton/internal/phrase"
	"baton/node/internal/session"
	"baton/node/internal/term"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Takeover deletes the hold and claims /controller, even from a broker.
func (c *Commands) Takeover(ctx context.Context, req admin.Request, progress func(string)) (err error) {
	begun := time.Now()
	defer recordResult(&err, func() { c.Journal.Command("takeover", req, begun, err) })
	s, v, err := c.ready(ctx)
	if err != nil {
		return err
	}
	if t := c.Role.State().Current(); t != nil && v.Hold == nil && v.Controller != nil && v.Controller.BrokerID == c.Env.ID() {
		progress("this Baton holds the role already")
		return c.finishTakeover(ctx, s, t, req, progress)
	}
	if err := c.mayTakeOver(ctx, s, v); err != nil {
		return err
	}
	c.Env.Log.Info("takeover requested", zap.String("who", req.Who), zap.String("why", req.Why))
	progress("before the takeover: " + session.Holder(v))
	st, err := c.Campaign.Takeover(ctx, s)
	switch {
	case err != nil:
		return fmt.Errorf("this Baton has not become active: %w (%s). If its claim has removed the hold, a Baton may still take the role: "+
			"ask `baton status`", err, st.Reason)
	case !st.Active:
		return admin.Refused("%s claimed /controller first; use `baton handover`", session.Holder(st.View))
	}
	progress("claimed /controller")
	if v.Hold != nil {
		progress("hold of " + phrase.Printable(v.Hold.Who) + " cleared")
	}
	return c.finishTakeover(ctx, s, st.Term, req, progress)
}

// mayTakeOver returns why this Baton must not claim the role. A controller that works is not interrupted by one that would fail.
func (c *Commands) mayTakeOver(ctx context.Context, s session.Session, v znode.RoleView) error {
	if err := c.Env.Await(ctx, c.Brokers, func() bool { return !c.Brokers.Facts("").Unasked }); err != nil {
		return fmt.Errorf("waiting for the brokers' settings: %w", err)
	}
	if why := c.Campaign.WhyNoClaim(v); why != "" {
		return admin.Refused("not taking over: %s", why)
	}
	if session.OtherBatonIsActive(v, c.Env.ID()) {
		return admin.Refused("%s holds the role; use `baton handover`", session.Holder(v))
	}
	if v.Controller != nil && v.Controller.Baton == nil {
		if err := c.mayReplaceBroker(ctx, s, v); err != nil {
			return err
		}
	}
	return c.passesCheck(ctx, v)
}

// mayReplaceBroker returns an error unless this Baton could work with the brokers and the znodes.
func (c *Commands) mayReplaceBroker(ctx context.Context, s session.Session, v znode.RoleView) error {
	if err := c.Liveness.AwaitTests(ctx); err != nil {
		return fmt.Errorf("waiting for the first connections to the brokers: %w", err)
	}
	why := c.Liveness.WhyNoTakeover()
	if why == "" {
		_, err := s.SurveyOutage(ctx)
		if err == nil {
			return nil
		}
		why = err.Error()
	}
	return admin.Refused("not taking over from %s: this Baton could not be the controller: %s", session.Holder(v), why)
}

// finishTakeover records a takeover, waits until its term has loaded the cluster, and reports the cluster's size.
func (c *Commands) finishTakeover(ctx context.Context, s session.Session, t *term.Term, req admin.Request,
	progress func(string)) error {
	if err := c.Campaign.RecordTakeover(ctx, s, znode.Takeover{Who: req.Who, When: time.Now(), Why: req.Why}); err != nil {
		return admin.Partly("this Baton holds the role, but /baton/takeover could not be written, "+
			"so Batons with controller.mode=observe still only watch: %v; run takeover again", err)
	}
	select {
	case <-t.Ready():
	case <-t.Done():
		return errors.New("the controller role was lost again: " + c.Role.State().Reason)
	case <-ctx.Done():
		return ctx.Err()
	}
	var text string
	err := t.View(ctx, func(v planner.View) {
		text = fmt.Sprintf("leading at epoch %d: %s, %s, %s", v.Fence.Epoch, phrase.Count(v.Image.BrokerCount(), "broker"),
			phrase.Count(v.Image.TopicCount(), "topic"), phrase.Count(v.Image.PartitionCount(), "partition"))
	})
	if err == nil {
		progress(text) // outside of the view: the event loop must not wait for an operator's terminal
		c.reportJob(ctx, s, progress)
	}
	return err
}
