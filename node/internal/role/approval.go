package role

import (
	"context"
	"errors"
	"slices"
	"time"

	"baton/node/internal/process"
	"baton/node/internal/session"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// A Baton in mode observe claims nothing until an operator has run `takeover` on any Baton of the cluster, which writes /baton/takeover.

// approvalEvery is how often a Baton in mode observe reads /baton/takeover. It also reads it before every possible claim.
const approvalEvery = 5 * time.Second

// learnApproval reads /baton/takeover in mode observe. It returns false after an error: then this Baton must not claim. In the other modes
// it only matters while a broker is the controller, or another Baton has that mode.
func (c *Campaign) learnApproval(ctx context.Context, s session.Session) bool {
	st, observes := c.Published.State(), c.Env.Mode() == process.Observe
	if st.TakenOver && c.renewed != s.ID() && !time.Now().Before(c.renewAt) {
		c.renewApproval(ctx, s)
	}
	v := st.View
	due := observes && (v.Controller == nil || v.Handover != nil) || time.Since(c.approval) >= approvalEvery
	matters := observes || v.Controller != nil && v.Controller.Baton == nil ||
		slices.ContainsFunc(v.Members, func(m znode.Member) bool { return process.Mode(m.Mode) == process.Observe })
	if !st.Seen || st.TakenOver || !due || !matters {
		return true
	}
	given, err := takenOver(ctx, s)
	if err != nil {
		if ctx.Err() == nil {
			c.Env.Log.Warn("cannot read /baton/takeover", zap.Error(err))
		}
		return !observes
	}
	if c.approval = time.Now(); given {
		c.approve(s)
	}
	return true
}

// renewApproval writes /baton/takeover again if ZooKeeper was restored from a backup that is older than the takeover. This Baton remembers
// that, and claims. But one that restarts would only watch, and a failover would leave the elections after the restore to a broker.
func (c *Campaign) renewApproval(ctx context.Context, s session.Session) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout())
	defer cancel()
	restored, err := s.ReadRestored(ctx)
	if restored != nil || errors.Is(err, znode.ErrInvalid) { // a claim takes an unreadable record for a restore, too
		err = s.RecordTakeover(ctx, znode.Takeover{When: time.Now(), Why: "ZooKeeper was restored from before the takeover"})
	}
	if err != nil {
		c.renewAt = time.Now().Add(time.Minute)
		c.Env.Log.Warn("cannot make sure that ZooKeeper has /baton/takeover", zap.Error(err))
		return
	}
	c.renewed = s.ID()
}

func (c *Campaign) approve(s session.Session) {
	c.approvedIn = s.Mark().ClusterID
	c.Published.update(func(st *State) { st.TakenOver = true })
}

// dropForeignApproval keeps a takeover from counting for another cluster.
func (c *Campaign) dropForeignApproval(s session.Session) {
	if s.Mark().ClusterID != c.approvedIn {
		c.Published.update(func(st *State) { st.TakenOver = false })
	}
}

func takenOver(ctx context.Context, s session.Session) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout())
	defer cancel()
	return s.TakenOver(ctx)
}

// OnlyWatches reports whether a Baton would not accept a handover, because it is in mode observe. Any goroutine may call it.
func (c *Campaign) OnlyWatches(ctx context.Context, s session.Session, m znode.Member) bool {
	if !c.Published.State().OnlyWatches(process.Mode(m.Mode)) {
		return false
	}
	given, err := takenOver(ctx, s)
	return err == nil && !given
}
