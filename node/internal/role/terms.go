package role

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/admin/metrics"
	"baton/controller"
	"baton/epoch"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/node/internal/term"
	"baton/zkstore"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// claim writes /controller if the role is still as in v, and starts a term. If it fails, the campaign decides again.
func (c *Campaign) claim(ctx, inner context.Context, s session.Session, v znode.RoleView, why string) {
	start, id, log := time.Now(), c.Env.ID(), c.Env.Log
	// The role also becomes free when the whole tree is deleted or overwritten. A usual failover does not wait for this read.
	if (v.EpochVersion < 0 || !session.IsMember(v, id) || c.Memory.HasSeenAbove(v.Epoch)) && c.Memory.Verify(ctx, s) != nil {
		return
	}
	toUs := v.Handover != nil && v.Handover.To == id
	write := writeClaim
	if v.Controller != nil && v.Controller.Baton == nil {
		write = c.replaceBroker
		c.Published.update(func(st *State) { st.Claiming = true })
		defer c.Published.update(func(st *State) { st.Claiming = false })
	}
	fence, err := write(ctx, s, zkstore.Claim{ID: id, Info: c.Batons.Info(), Replace: v.Controller,
		EpochValue: v.Epoch, EpochVersion: v.EpochVersion, Above: c.failures.above(v), Handover: toUs, ClearHold: v.Hold != nil})
	switch {
	case errors.Is(err, zkstore.ErrTaken):
		log.Info("another controller claimed /controller first", zap.String("reason", why))
		return // the watch reports which one
	case ctx.Err() != nil || errors.Is(err, zkstore.ErrSession):
		return // the process stops, or opens another session
	case err != nil:
		log.Warn("cannot claim /controller", zap.Error(err))
		c.setReason("cannot claim /controller: " + err.Error())
		c.failures.failed()
		return
	}
	c.Env.Metrics.ClaimPhase(metrics.PhaseClaim, time.Since(start))
	failed := c.lastActive
	if c.lastActive = 0; toUs || v.Controller == nil && session.IsMember(v, failed) { // it has given up the role
		failed = 0
	} else if failed != 0 && v.Controller == nil {
		why = fmt.Sprintf("the ZooKeeper session of Baton %d has ended without a handover", failed)
	}
	c.Journal.Claim(int32(fence.Epoch), failed, "Baton %d (%s) claimed /controller: %s", id, c.Env.Config().InstanceName, why)
	log.Info("claimed /controller", zap.Stringer("fence", fence), zap.String("reason", why), zap.Duration("took", time.Since(start)))
	c.Alarms.End(record.Abstained)
	if toUs && v.Handover.Moves > 0 {
		c.received(*v.Handover)
	}
	c.predecessor, c.forced = 0, nil // if the predecessor claims again, it still runs
	c.term = c.NewTerm(term.Claim{Session: s, Fence: fence, Cleared: v.Hold})
	c.Published.update(func(st *State) { st.Term, st.Reason = c.term, "" })
	c.term.Start(inner)
}

// writeClaim limits the time of a claim. Without a connection, its outcome stays unknown. The campaign must not wait for it, because it
// also handles a stop and the metrics. If the claim succeeded, the role view shows it.
func writeClaim(ctx context.Context, s session.Session, claim zkstore.Claim) (epoch.Fence, error) {
	limit := s.Timeout()
	if claim.AwaitResignation != nil {
		limit += ResignTime
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return s.Claim(ctx, claim)
}

// termOver returns a channel that is closed when the term has ended by itself. On a standby it blocks for ever.
func (c *Campaign) termOver() <-chan struct{} {
	if c.term == nil {
		return nil
	}
	return c.term.Over()
}

// checkTerm handles a term that has ended by itself, and forgets earlier failures once a term has lasted.
func (c *Campaign) checkTerm(ctx context.Context, s session.Session) {
	select {
	case <-c.termOver():
		c.termEnded(ctx, s)
	default:
		if c.term != nil && time.Since(c.term.Claimed()) >= stableTerm {
			c.failures.stable()
		}
	}
}

// errEnded is the cause when this process ended a term on purpose.
var errEnded = errors.New("ended")

// endTerm ends the term and returns it, or nil if there is none. When it returns, no more frames are written.
func (c *Campaign) endTerm(ctx context.Context, s session.Session, reason error, drain bool) *term.Term {
	t := c.term
	if t != nil {
		t.End(fmt.Errorf("%w: %w", errEnded, reason), drain)
		c.termEnded(ctx, s)
	}
	return t
}

// termEnded handles the end of the term. If its epoch was too low, this Baton claims again and replaces its own znode. After any other
// failure, it deletes /controller, so that another process can claim it. If the role was lost, there is nothing to do.
func (c *Campaign) termEnded(ctx context.Context, s session.Session) {
	t, err, log := c.term, c.term.Err(), c.Env.Log
	c.term = nil
	if errors.Is(err, epoch.ErrFenced) || errors.Is(err, zkstore.ErrRoleLost) {
		c.replaced(t)
	}
	c.Journal.RoleChange(int32(t.Fence().Epoch), "Baton %d (%s) is no longer the active controller: %v",
		c.Env.ID(), c.Env.Config().InstanceName, whyEnded(err))
	c.Published.update(func(st *State) { st.Term = nil })
	switch {
	case errors.Is(err, errEnded) || isLost(err):
		log.Info("no longer the active controller", zap.Error(err))
	case errors.Is(err, controller.ErrReclaim):
		c.failures.epochTooLow(t.Fence().Epoch, err)
		c.Env.Metrics.Reclaim()
		c.Alarms.Raise(record.Alarm{Text: err.Error(),
			Message: "claiming /controller again with a higher epoch", Fields: []zap.Field{zap.Error(err)}})
	default:
		c.failures.failed()
		c.failures.why = err.Error()
		c.Alarms.Raise(record.Alarm{Text: err.Error(),
			Message: "controller failed, releasing /controller", Fields: []zap.Field{zap.Error(err)}})
		ctx, cancel := context.WithTimeout(ctx, s.Timeout())
		defer cancel()
		if err := s.Release(ctx, t.Fence()); err != nil {
			log.Warn("cannot delete /controller", zap.Error(err))
		}
	}
}

// whyEnded describes the end of a term for operators.
func whyEnded(err error) string {
	switch {
	case errors.Is(err, errEnded):
	case errors.Is(err, epoch.ErrFenced):
		return "another controller has taken the role"
	case errors.Is(err, zkstore.ErrSession), errors.Is(err, context.Canceled):
		return "its ZooKeeper session has ended"
	}
	return fmt.Sprint(err)
}

// isLost reports whether a term ended because this process had lost the controller role.
func isLost(err error) bool {
	return errors.Is(err, epoch.ErrFenced) || errors.Is(err, zkstore.ErrRoleLost) || errors.Is(err, zkstore.ErrSession) ||
		errors.Is(err, context.Canceled)
}

// replaced records that another controller has taken the role from a term, unless that was a handover.
func (c *Campaign) replaced(t *term.Term) {
	if c.handedOver.epoch != t.Fence().Epoch {
		c.Published.update(func(st *State) { st.ReplacedAt = time.Now() })
	}
}

// resign ends the term after another controller has claimed the role.
func (c *Campaign) resign(ctx context.Context, s session.Session, v znode.RoleView, why string) {
	if h := c.handedOver; h.epoch == c.term.Fence().Epoch && session.BatonIsActive(v) && v.Controller.BrokerID == h.to {
		c.endTerm(ctx, s, fmt.Errorf("handed over to %d", h.to), false)
		return
	}
	c.Env.Log.Warn("resigning the controller role", zap.String("reason", why))
	c.Journal.RoleChange(v.Epoch, "Baton %d resigns the controller role: %s", c.Env.ID(), why)
	c.replaced(c.endTerm(ctx, s, errors.New(why), false))
	c.setReason(why)
}

// release deletes /controller, which this session owns, and ends the term if there is one. After a failure, the next step repeats it.
func (c *Campaign) release(ctx context.Context, s session.Session, v znode.RoleView, why string) {
	if c.setReason(why) {
		c.Env.Log.Warn("releasing /controller", zap.String("reason", why))
	}
	c.endTerm(ctx, s, errors.New(why), true)
	err := s.Release(ctx, epoch.Fence{Epoch: epoch.Controller(v.Epoch), Version: v.EpochVersion})
	if err != nil && !isLost(err) {
		c.Env.Log.Warn("cannot delete /controller, retrying", zap.Error(err))
	}
}
