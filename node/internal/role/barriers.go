package role

// This file applies the barriers of package check to the campaign.

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"baton/admin/check"
	"baton/controller/planner"
	"baton/internal/phrase"
	"baton/internal/waits"
	"baton/node/internal/brokers"
	"baton/node/internal/session"
	"baton/zkstore/znode"
)

func (c *Campaign) brokerFacts() brokers.Facts { return c.Brokers.Facts(c.Access.OwnPrincipal()) }

// WhyNoClaim returns why this Baton may not claim in a role view, "" if it may. Any goroutine may call it.
func (c *Campaign) WhyNoClaim(v znode.RoleView) string {
	return cmp.Or(session.WhyUnsafe(v), c.whyBrokersForbid(c.Published.State(), c.brokerFacts()))
}

// whyBrokersForbid returns why registered brokers do not allow this Baton to be the controller, "" if they do.
func (c *Campaign) whyBrokersForbid(st State, f brokers.Facts) string {
	barriers := f.Barriers
	if st.Active || session.BatonIsActive(st.View) && st.View.Controller.BrokerID == c.Env.ID() {
		barriers = endingTerm(f)
	}
	_, failure := c.Access.AwaitsACLs()
	return cmp.Or(f.IDInUse, describe(barriers), failure)
}

// Barred returns the barriers for which the active controller gives up the role, "" if there are none. Any goroutine may call it.
func (c *Campaign) Barred() string { return describe(endingTerm(c.brokerFacts())) }

func describe(all []check.Barrier) string {
	return strings.Join(phrase.Each(all, check.Barrier.String), "; ")
}

// endingTerm returns the barriers for which the active controller gives up the role. Brokers that begin to hide their settings are none of
// them, because an authorizer also denies while it fails. What they have shown before counts then.
func endingTerm(f brokers.Facts) []check.Barrier {
	return slices.DeleteFunc(slices.Clone(f.Barriers), func(b check.Barrier) bool { return b.Kind == check.HiddenBarrier && f.Shown })
}

// statsTime limits how long the campaign waits for the event loop.
const statsTime = time.Second

// finishesElections reports whether the active controller keeps the role in spite of a barrier, because Kafka's controller would elect
// leaders without comparing logs. That is of no use if Baton cannot authorize the requests of brokers.
func (c *Campaign) finishesElections(ctx context.Context, f brokers.Facts, now time.Time) bool {
	barriers := endingTerm(f)
	if len(barriers) == 0 {
		c.barredAt = time.Time{}
		return false
	}
	if c.barredAt.IsZero() {
		c.barredAt = now
	}
	wait := c.Env.Config().LogComparisonWait
	if f.IDInUse != "" || wait == 0 || now.Sub(c.barredAt) >= wait+waits.UnmeasuredLogMS*time.Millisecond ||
		slices.ContainsFunc(barriers, func(b check.Barrier) bool { return b.Kind == check.AuthorizerBarrier }) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, statsTime)
	defer cancel()
	needsLogs := make(chan bool, 1)
	if !c.term.Loaded() || c.term.ViewMachine(ctx, func(m *planner.Machine) { needsLogs <- m.Stats().NeedsLogs }) != nil {
		return true // it is not known yet
	}
	return <-needsLogs
}
