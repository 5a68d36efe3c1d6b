package role

import (
	"context"
	"fmt"
	"time"

	"baton/analysis/explain"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// mayTakeFromBroker runs Survey before a takeover from a broker. A Baton that would fail must not interrupt a working controller.
func (c *Campaign) mayTakeFromBroker(ctx context.Context, s session.Session, v znode.RoleView) bool {
	if why := c.Liveness.WhyNoTakeover(); why != "" { // no pause follows, so that the first test that disproves it counts
		c.leaveToBroker(v, why)
		return false
	}
	outage, err := s.SurveyOutage(ctx)
	c.outage = outage
	if err != nil && ctx.Err() == nil {
		c.failures.nextSurvey = time.Now().Add(surveyAgain)
		c.leaveToBroker(v, err.Error())
	}
	return err == nil
}

// mayTakeBack reports whether this Baton takes the role from a broker now, and records that.
func (c *Campaign) mayTakeBack(ctx context.Context, s session.Session, v znode.RoleView) bool {
	try, cancel := context.WithTimeout(ctx, s.Timeout())
	defer cancel()
	last, err := s.ReadReturns(try)
	if now := time.Now().UTC(); err == nil && last.Last.After(now) {
		// The time is from a clock that ran ahead, so the pause counts from now. It is stored, or it would begin again with each read.
		last.Last = now
		err = s.PutReturns(try, last)
	}
	due, next := nextReturn(last, time.Now())
	switch {
	case err != nil:
	case time.Now().Before(due):
		why := fmt.Sprintf("Baton has lost the role again and takes it back from %s at %s", session.Holder(v), explain.Stamp(due))
		if c.setReason(why) {
			c.Env.Log.Warn("not claiming", zap.String("reason", why))
		}
		return false
	case !c.mayTakeFromBroker(ctx, s, v):
		return false
	default:
		write, cancel := context.WithTimeout(ctx, s.Timeout()) // the survey can have taken long
		defer cancel()
		err = s.PutReturns(write, next)
	}
	if err != nil && ctx.Err() == nil {
		c.leaveToBroker(v, err.Error())
	}
	return err == nil
}

// leaveToBroker reports once why this Baton does not take over from a broker.
func (c *Campaign) leaveToBroker(v znode.RoleView, cause string) {
	if why := "not taking over from " + session.Holder(v) + ": " + cause; c.setReason(why) {
		c.Alarms.Raise(record.Alarm{Text: why, Cause: record.Abstained,
			Message: "not claiming", Fields: []zap.Field{zap.String("reason", why)}})
	}
}
