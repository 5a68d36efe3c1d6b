package operate

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"baton/admin"
	"baton/internal/parallel"
	"baton/node/internal/session"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Handback returns the controller role to Kafka's own controller. No Baton claims it again before the next takeover. The order is: pause
// the job, write the hold, complete the writes in flight, delete /controller under the fence, wait until a broker has claimed it and sent
// UpdateMetadata.
func (c *Commands) Handback(ctx context.Context, req admin.Request, progress func(string)) (_ admin.Handback, err error) {
	start := time.Now()
	defer recordResult(&err, func() { c.Journal.Command("handback", req, start, err) })
	s, v, err := c.ready(ctx)
	if err != nil {
		return admin.Handback{}, err
	}
	if session.OtherBatonIsActive(v, c.Env.ID()) {
		st := c.Role.State()
		st.View = v
		return admin.Handback{}, st.Postpone(c.Env.ID(), admin.Refused("%s holds the role: run the command on that Baton", session.Holder(v)))
	}
	c.Env.Log.Info("handback requested", zap.String("who", req.Who), zap.String("why", req.Why))
	if rest := c.handBackJob(ctx, s, req, progress); rest != "" {
		progress(rest)
	}
	done, err := c.Campaign.Handback(ctx, s, znode.Hold{Who: req.Who, When: time.Now(), Why: req.Why})
	if done.Held {
		progress("hold written: no Baton claims until `baton takeover`")
	}
	if done.Ended != 0 {
		progress("writes in flight finished, channels closed")
	}
	if done.Released {
		progress("/controller released")
	}
	if err != nil {
		return admin.Handback{}, err
	}
	if err := s.EndSettledRestore(ctx); err != nil {
		progress("cannot delete /baton/restored: " + err.Error())
	}
	out := admin.Handback{Broker: -1}
	err = c.Role.AwaitView(ctx, func(v znode.RoleView) bool {
		// The view may have the broker's /controller with the previous epoch.
		if v.Controller == nil || v.Controller.Baton != nil || done.Released && v.Epoch <= int32(done.Ended) {
			return false
		}
		out.Broker, out.Epoch = v.Controller.BrokerID, v.Epoch
		return true
	})
	if err != nil {
		return out, admin.Partly("the role is released but no broker has claimed it yet: %v", err)
	}
	if before := v.Controller; before != nil && before.BrokerID == out.Broker && v.Epoch == out.Epoch {
		progress(fmt.Sprintf("broker %d keeps the role, at epoch %d", out.Broker, out.Epoch))
	} else {
		progress(fmt.Sprintf("broker %d claimed at epoch %d (ours was %d)", out.Broker, out.Epoch, cmp.Or(int32(done.Ended), v.Epoch)))
	}
	if err := c.awaitAnnounced(ctx, out.Broker); err != nil {
		return out, admin.Partly("broker %d claimed, but the brokers do not know it as controller yet: %v", out.Broker, err)
	}
	out.Took = time.Since(start)
	progress(fmt.Sprintf("broker %d has informed the brokers", out.Broker))
	return out, nil
}

// awaitAnnounced waits until every reachable broker returns the controller in its metadata. Brokers know it only from that controller's
// UpdateMetadata.
func (c *Commands) awaitAnnounced(ctx context.Context, id int32) error {
	ticker := time.NewTicker(50 * time.Millisecond) // brokers cannot notify us
	defer ticker.Stop()
	for {
		replied, matching := c.askController(ctx, id)
		if replied > 0 && replied == matching {
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("%d of %d responding brokers return it as controller: %w", matching, replied, ctx.Err())
		}
	}
}

// askController sends a Metadata request to every online broker. It counts the brokers that replied, and those that returned id as the
// controller.
func (c *Commands) askController(ctx context.Context, id int32) (replied, matching int32) {
	var replies, matches atomic.Int32
	online := c.View.Endpoints(c.Env.Config().ControllerListener())
	parallel.For(len(online), len(online), func(i int) {
		if got, err := c.Security.Prober(3*time.Second).Controller(ctx, online[i].Addr); err == nil {
			if replies.Add(1); got == id {
				matches.Add(1)
			}
		}
	})
	return replies.Load(), matches.Load()
}
