package role

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/cluster/job"
	"baton/epoch"
	"baton/internal/phrase"
	"baton/node/internal/liveness"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

const (
	// handoverTime limits a handover that the campaign begins by itself: to a better connected Baton, or at a stop.
	handoverTime = 3 * time.Second
	// stopTime limits what a stop does about the role.
	stopTime = 10 * time.Second
	// clearTime limits the withdrawal of a handover, so that a stop does not hang while ZooKeeper is offline.
	clearTime = 2 * time.Second
)

// handover is a term's consent that another Baton claims the role.
type handover struct {
	// epoch is the controller epoch of that term.
	epoch epoch.Controller
	to    int32
}

// consent allows the Baton that has requested a handover to claim. The write is fenced, and the term continues until that Baton has
// claimed.
func (c *Campaign) consent(ctx context.Context, s session.Session, v znode.RoleView, why string) {
	h := *v.Handover
	h.From, h.Consent = c.Env.ID(), v.Epoch
	c.Env.Log.Info("consenting to a handover", zap.String("reason", why))
	c.term.Finish(ctx)
	ctx, cancel := context.WithTimeout(ctx, s.Timeout())
	defer cancel()
	if err := s.PutHandoverConsent(ctx, c.term.Fence(), h); err != nil {
		c.Env.Log.Warn("cannot write the consent to a handover", zap.Error(err))
		c.term.ResumeCalls()
		return
	}
	c.handedOver = handover{c.term.Fence().Epoch, h.To}
}

// withdraw deletes the consent for a Baton that is offline. Otherwise a Baton that starts with that id later would claim unexpectedly.
func (c *Campaign) withdraw(ctx context.Context, s session.Session, why string) {
	c.Env.Log.Info("withdrawing the consent to a handover", zap.String("reason", why))
	ctx, cancel := context.WithTimeout(ctx, s.Timeout())
	defer cancel()
	if err := s.ClearHandover(ctx); err != nil {
		c.Env.Log.Warn("cannot withdraw the consent to a handover", zap.Error(err))
		return
	}
	c.keepRole()
}

// keepRole continues the term after a handover has failed.
func (c *Campaign) keepRole() {
	if c.handedOver = (handover{}); c.term != nil {
		c.term.ResumeCalls()
	}
}

// offer writes a handover together with the consent. This Baton stays the active controller until the other one has claimed.
func (c *Campaign) offer(ctx context.Context, s session.Session, h znode.Handover) error {
	if c.term == nil {
		return errors.New("not the active controller")
	}
	if !c.term.Finishing() {
		c.term.Finish(ctx)
	}
	fence := c.term.Fence()
	h.From, h.When, h.Consent = c.Env.ID(), time.Now(), int32(fence.Epoch)
	if err := s.OfferHandover(ctx, fence, h); err != nil {
		c.term.ResumeCalls()
		return err
	}
	c.handedOver = handover{fence.Epoch, h.To}
	return nil
}

// awaitSuccessor waits until a Baton has claimed the role. If that one stops or ctx ends first, it withdraws the handover. before is the
// view from before the handover was written, because the Baton may have stopped during that write. Any goroutine may call it.
func (c *Campaign) awaitSuccessor(ctx context.Context, s session.Session, to int32, before znode.RoleView) error {
	ran, stopped := session.IsMember(before, to), false // the view may not have a Baton yet that has just started
	err := c.Published.AwaitView(ctx, func(v znode.RoleView) bool {
		if session.BatonIsActive(v) && v.Controller.BrokerID == to {
			return true
		}
		running := session.IsMember(v, to)
		ran, stopped = ran || running, ran && !running
		return stopped
	})
	if stopped {
		err = errors.New("it has stopped")
	} else if err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), clearTime)
	defer cancel()
	return errors.Join(fmt.Errorf("%d did not take over: %w", to, err), s.ClearHandover(ctx))
}

// clearLateRequest removes a request that was written after the successor's claim, as when two operators ask at once. It would keep the
// standbys from replacing that Baton when it ends, and would give it the role back after the next failover.
func (c *Campaign) clearLateRequest(ctx context.Context, s session.Session, to int32) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), clearTime)
	defer cancel()
	v, err := s.ReadRole(ctx)
	if err == nil && v.Handover != nil && v.Handover.To == to && session.BatonIsActive(v) && v.Controller.BrokerID == to {
		err = s.ClearHandover(ctx)
	}
	if err != nil {
		c.Env.Log.Warn("cannot check that the request for the handover is removed", zap.Error(err))
	}
}

// handOver gives the role to another Baton, and ends the term when that has claimed it.
func (c *Campaign) handOver(ctx context.Context, s session.Session, h znode.Handover) error {
	c.term.Finish(ctx) // this does not count as the successor's time
	ctx, cancel := context.WithTimeout(ctx, handoverTime)
	defer cancel()
	before := c.Published.State().View
	if err := c.offer(ctx, s, h); err != nil {
		return err
	}
	if err := c.awaitSuccessor(ctx, s, h.To, before); err != nil {
		c.keepRole()
		return err
	}
	c.endTerm(ctx, s, fmt.Errorf("handed over to %d", h.To), false)
	return nil
}

// stop resigns cleanly. It hands over to another Baton if there is one, so that no broker claims /controller. Otherwise it deletes the
// znode.
func (c *Campaign) stop(ctx context.Context, s session.Session) {
	ctx, cancel := context.WithTimeout(ctx, stopTime)
	defer cancel()
	if c.checkTerm(ctx, s); c.term == nil {
		return
	}
	st, fit, log := c.Published.State(), c.Liveness.WhyNoHandover() == "", c.Env.Log
	for _, m := range st.Others(c.Env.ID()) {
		v := c.Published.State().View // other Batons may be stopping, too
		if !session.IsMember(v, m.ID) || fit && session.WhyUnfit(v, m.ID) != "" || c.OnlyWatches(ctx, s, m) {
			continue
		}
		err := c.handOver(ctx, s, znode.Handover{To: m.ID})
		if err == nil {
			log.Info("handed over the controller role", zap.Int32("to", m.ID))
			return
		}
		log.Warn("cannot hand over the controller role", zap.Int32("to", m.ID), zap.Error(err))
	}
	if err := s.Release(ctx, c.endTerm(ctx, s, errors.New("stopping"), true).Fence()); err != nil {
		log.Warn("cannot delete /controller", zap.Error(err))
	}
	c.warnOfJob(ctx, s)
}

// warnOfJob says what remains of a job when the last Baton stops. Its steps are not taken back, because most stops are restarts.
func (c *Campaign) warnOfJob(ctx context.Context, s session.Session) {
	if h, _ := s.ReadJobHead(ctx); h != nil && h.State != job.Ended {
		c.Env.Log.Warn("stopping during a job: Kafka's controller finishes its running steps, and their throttles stay until a Baton is "+
			"active again, or until `baton job cancel --config FILE`", zap.String("job", h.Command))
	}
}

// handOverToBetter hands the role over to a Baton that is better connected.
func (c *Campaign) handOverToBetter(ctx context.Context, s session.Session, v znode.RoleView, t liveness.Transfer) {
	c.moves = c.moves.next(time.Now())
	c.Env.Log.Error("handing over the controller role, because another Baton is better connected",
		zap.Int32("to", t.To), zap.String("reason", t.Why))
	c.Journal.RoleChange(v.Epoch, "%s hands over the controller role to Baton %d, because its own connections fail: %s",
		phrase.Baton(c.Env.ID(), c.Env.Config().InstanceName), t.To, t.Why)
	if err := c.handOver(ctx, s, znode.Handover{To: t.To, Moves: c.moves.count, Why: t.Why}); err != nil {
		c.Env.Log.Warn("cannot hand over the controller role", zap.Int32("to", t.To), zap.Error(err))
	} else if t.Replica != nil {
		c.Liveness.HandedOverFor(t.Replica)
	}
}

// returnToBrokers returns the role to the brokers, because no Baton can work with them.
func (c *Campaign) returnToBrokers(ctx context.Context, s session.Session, v znode.RoleView, t liveness.Transfer) {
	c.moves = c.moves.next(time.Now())
	if t.Replica != nil {
		c.Liveness.ReleasedFor(t.Replica, t.Why, v.Epoch)
	}
	c.Env.Log.Error("returning the controller role to the brokers", zap.String("reason", t.Why))
	c.Journal.RoleChange(v.Epoch, "%s returns the controller role to the brokers: %s",
		phrase.Baton(c.Env.ID(), c.Env.Config().InstanceName), t.Why)
	c.release(ctx, s, v, "this Baton could not work with the brokers: "+t.Why)
}

// received continues the pauses of the Baton that has handed over the role because of its connections.
func (c *Campaign) received(h znode.Handover) {
	c.moves = movesAfter(h.Moves, time.Now())
	c.Alarms.Raise(record.Alarm{Cause: record.Received,
		Text: fmt.Sprintf("Baton %d has handed the role over, because its connections failed: %s", h.From, h.Why)})
}
