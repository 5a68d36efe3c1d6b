package operate

import (
	"context"
	"fmt"
	"time"

	"baton/admin"
	"baton/internal/version"
	"baton/node/internal/session"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Handover moves the controller role to another Baton. If this one is not active, it requests the handover from the active one.
func (c *Commands) Handover(ctx context.Context, to int32, req admin.Request, progress func(string)) (err error) {
	begun := time.Now()
	defer recordResult(&err, func() { c.Journal.Command(fmt.Sprintf("handover to %d", to), req, begun, err) })
	s, v, err := c.ready(ctx)
	if err != nil {
		return err
	}
	if v.Controller == nil || v.Controller.Baton == nil {
		return admin.Refused("%s; a handover goes from Baton to Baton, use `baton takeover`", session.Holder(v))
	}
	id := c.Env.ID()
	holds := v.Controller.BrokerID
	if to == admin.AnyMember {
		to = anyOther(v, holds, id)
	}
	switch {
	case to == holds:
		return admin.Refused("%d holds the role already", to)
	case to < 0 || !session.IsMember(v, to):
		return admin.Refused("no other live Baton to hand over to (asked for %d)", to)
	case version.TooOld(session.Member(v, to).Version):
		return admin.Refused("Baton %d %s", to, version.UpgradeFirst)
	case c.Campaign.OnlyWatches(ctx, s, *session.Member(v, to)):
		return admin.Refused("Baton %d only watches (controller.mode=observe): "+
			"run `baton takeover` on Baton %d, which keeps the role, and then hand over", to, holds)
	}
	if why := session.WhyUnfit(v, to); why != "" {
		return admin.Refused("Baton %d could not work with the brokers: %s", to, why)
	}
	if version.TooOld(v.Controller.Baton.Version) { // no refusal, because the handover ends its term
		progress(fmt.Sprintf("warning: Baton %d is older than %s, so the handover may fail", holds, version.OldestPeer))
	}
	c.Env.Log.Info("handover requested", zap.Int32("to", to), zap.String("who", req.Who), zap.String("why", req.Why))
	progress(fmt.Sprintf("handing over from %d to %d", holds, to))
	if err := c.Campaign.HandOver(ctx, s, holds, to); err != nil {
		return err
	}
	progress(fmt.Sprintf("%d holds the role", to))
	return nil
}

// anyOther returns this process if it is a standby, else the first other Baton.
func anyOther(v znode.RoleView, holds, self int32) int32 {
	if holds != self {
		return self
	}
	for _, m := range v.Members {
		if m.ID != holds {
			return m.ID
		}
	}
	return -1
}
