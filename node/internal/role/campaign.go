package role

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"baton/cluster"
	"baton/internal/sleep"
	"baton/node/internal/access"
	"baton/node/internal/backups"
	"baton/node/internal/batons"
	"baton/node/internal/brokers"
	"baton/node/internal/liveness"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/node/internal/term"
	"baton/zkstore"
)

// Options are what a Campaign needs.
type Options struct {
	Env       process.Env
	Published *Published
	Alarms    *record.Alarms
	Journal   record.Journal
	Batons    *batons.Batons
	Brokers   *brokers.Registry
	Access    *access.Access
	Liveness  *liveness.Monitor
	Memory    *backups.Memory
	// Connect opens a ZooKeeper session.
	Connect func(context.Context) (session.Session, error)
	// AwaitResignation returns nil when a broker has answered that it is not the controller.
	AwaitResignation func(context.Context, cluster.Broker) error
	// Duties start and end with each session. Each returns when its context ends.
	Duties []Duty
	// NewTerm returns the term of a claim.
	NewTerm func(term.Claim) *term.Term
}

// Duty is work that needs a session.
type Duty func(context.Context, session.Session)

// Campaign decides whether this process is the active controller. Only the goroutine of Run changes its fields, so it has no lock.
type Campaign struct {
	Options
	requests chan request
	wake     chan struct{} // one slot: there is a new role view or configuration

	term       *term.Term      // nil on a standby
	forced     context.Context // an operator's `takeover` is running until this ends; nil: none was run
	failures   failures
	moves      roleMoves
	outage     bool      // the last survey has found a partition whose in-sync replicas have all failed
	approval   time.Time // when /baton/takeover was last read
	approvedIn string    // the id of the cluster that an operator has taken over
	renewed    int64     // the last session in which renewApproval has succeeded
	renewAt    time.Time // when it is tried again

	sessions    []int64 // the newest sessions of this process
	predecessor int64   // the session of the previous process with this id, which did not respond
	enrolled    bool    // this process has registered its id in some session

	lastActive int32     // the other Baton that has had the role last; 0: another controller has
	handedOver handover  // the last handover that this Baton has agreed to
	barredAt   time.Time // since when the active controller has known of a barrier; zero: there is none
	activeAt   time.Time // when this Baton was last the active controller
	logged     logged
}

// NewCampaign returns a campaign. Run starts it.
func NewCampaign(o Options) *Campaign {
	return &Campaign{Options: o, requests: make(chan request), wake: make(chan struct{}, 1)}
}

// Wake makes the campaign decide again, for example after a reload. It does not block.
func (c *Campaign) Wake() { sleep.Wake(c.wake) }

// campaign takes a step after every change of the role view or of a fact, until the session or ctx ends. inner lasts until the role is
// handed over or released.
func (c *Campaign) campaign(ctx, inner context.Context, s session.Session) error {
	// Some steps are repeated without a change in ZooKeeper: a claim after a back-off, or a release during a lost connection.
	again := time.NewTicker(500 * time.Millisecond)
	defer again.Stop()
	for {
		registered, authorized, observed := c.Brokers.Changed(), c.Access.Changed(), c.Liveness.Changed()
		c.act(ctx, inner, s)
		if why := c.displaced(s); why != "" {
			return errors.New(why)
		}
		c.keepUp(s)
		select {
		case <-ctx.Done():
			c.stop(inner, s)
			return nil
		case <-s.Done():
			return zkstore.ErrSession
		case r := <-c.requests:
			r.serve(ctx, s)
		case <-c.termOver():
		case <-c.wake:
		case <-registered:
		case <-authorized:
		case <-observed:
		case <-again.C:
		}
	}
}

// followAfter is how long a Baton that was the controller waits before it reads its standby cache. ZooKeeper has work from the next
// controller then.
const followAfter = 2 * time.Second

// keepUp does what follows from the role: it updates the term's settings, or starts the standby cache, which the next claim ends.
func (c *Campaign) keepUp(s session.Session) {
	settings, st := c.Env.Config(), c.Published.State()
	if c.term != nil {
		c.activeAt = time.Now()
		c.term.FollowSettings() // the protocol of an offline broker stops counting without an event
	} else if st.Seen && time.Since(c.activeAt) >= followAfter && settings.StandbyImage == "warm" {
		s.StartCache(settings.StandbyImageReads)
	}
	c.publishMetrics(s, st)
}

// act takes one step. Its ZooKeeper requests end with ctx, so that a stop does not wait for offline servers. A term that it starts lasts as
// long as inner.
func (c *Campaign) act(ctx, inner context.Context, s session.Session) {
	c.checkTerm(ctx, s)
	if ctx.Err() != nil || !c.learnApproval(ctx, s) {
		return
	}
	st := c.Published.State()
	v, own := st.View, c.ownState(ctx, s, st)
	if session.OtherBatonIsActive(v, own.id) && (v.Handover == nil || v.Handover.Consent != v.Epoch) {
		c.lastActive = v.Controller.BrokerID
	} else if v.Controller != nil {
		c.lastActive = 0
	}
	todo, why := next(v, own)
	if todo == idle {
		c.reportUnwatched(st.viewErr)
		return
	}
	c.logLeftover(v)
	switch todo {
	case resign:
		c.resign(ctx, s, v, why)
	case consent:
		c.consent(ctx, s, v, why)
	case withdraw:
		c.withdraw(ctx, s, why)
	case release:
		if own.holding && own.whyNotLead[brokerSettings] != "" { // a standby reports it when it refuses to claim
			c.Alarms.Raise(record.Alarm{Text: "releasing the controller role: " + why,
				Message: "a broker's settings do not allow Baton to be the controller", Fields: []zap.Field{zap.String("reason", why)}})
		}
		c.release(ctx, s, v, why)
	case handOverToBetter:
		c.handOverToBetter(ctx, s, v, own.transfer)
	case returnToBrokers:
		c.returnToBrokers(ctx, s, v, own.transfer)
	case leaveToBroker:
		c.leaveToBroker(v, why)
	case takeFromBroker:
		if c.mayTakeFromBroker(ctx, s, v) {
			c.claim(ctx, inner, s, v, why)
		}
	case takeBack:
		if c.mayTakeBack(ctx, s, v) {
			c.claim(ctx, inner, s, v, why)
		}
	case claim:
		c.claim(ctx, inner, s, v, why)
	case refuse:
		if c.setReason(why) {
			c.Alarms.Raise(record.Alarm{Text: "refusing to claim: " + why, Cause: record.Refused,
				Message: "refusing to claim", Fields: []zap.Field{zap.String("reason", why)}})
		}
	case wait:
		if c.setReason(why) {
			c.Env.Log.Info("not claiming", zap.String("reason", why))
		}
	case keep, later:
	}
}

// ownState collects the facts of the other parts for next.
func (c *Campaign) ownState(ctx context.Context, s session.Session, st State) ownState {
	now, registered, links := time.Now(), c.brokerFacts(), c.Liveness.Observe(st.View, c.term != nil)
	awaitsACLs, _ := c.Access.AwaitsACLs()
	own := ownState{
		id: c.Env.ID(), session: s.ID(), former: append([]int64{c.predecessor}, c.sessions...), mode: c.Env.Mode(),
		seen: st.Seen, taken: st.TakenOver, force: c.isForced(),
		whyNotLead: [obstacles]string{
			brokerSettings: c.whyBrokersForbid(st, registered), failedTerm: c.failures.why,
			connections: links.WhyCutOff, stuckReplica: links.WhyLeftToBrokers,
		},
		early:    now.Before(c.failures.until) || !s.LeaseValid() || awaitsACLs,
		unasked:  registered.Unasked || links.Incomplete || now.Before(c.failures.nextSurvey),
		untested: links.Untested, leavesFreeRole: st.Vacant.IsZero() || now.Sub(st.Vacant) < freeRoleTime, ended: links.EndedSession,
		resting: now.Before(c.moves.until), transfer: links.Transfer,
	}
	if t := c.term; t == nil {
		c.barredAt = time.Time{}
	} else {
		own.holding, own.version, own.raising, own.cleared = true, t.Fence().Version, int32(t.Raising()), t.Cleared()
		own.finishesElections = c.finishesElections(ctx, registered, now)
	}
	return own
}

// isForced reports whether an operator's `takeover` is running.
func (c *Campaign) isForced() bool { return c.forced != nil && c.forced.Err() == nil }

// setReason publishes why this process is not the active controller, and reports whether that is new.
func (c *Campaign) setReason(why string) (changed bool) {
	if c.Published.State().Reason == why {
		return false
	}
	c.Published.update(func(s *State) { s.Reason = why })
	return true
}
