package role

import (
	"context"
	"sync"
	"time"

	"baton/admin"
	"baton/node/internal/batons"
	"baton/node/internal/process"
	"baton/node/internal/session"
	"baton/node/internal/term"
	"baton/zkstore/standby"
	"baton/zkstore/znode"
)

// State is what the campaign has last published. It is a copy, and never changes.
type State struct {
	session.Standing
	Term *term.Term // nil on a standby, and without a session
	// Reason says why this process is not the active controller.
	Reason string
	// Vacant is since when there is no active controller. It is zero while there is one.
	Vacant time.Time
	// Claiming is true while this Baton takes the role from a broker. It may own /controller then, and has no term yet.
	Claiming bool

	epoch   int32     // the controller epoch of the last view, also of an earlier session
	movedAt time.Time // when this process has last seen that epoch change
	viewErr error     // why the role view cannot be watched; nil if it can
}

// Current returns the term. It returns nil on a standby, and while the lease has expired, because the image may then be outdated. The lease
// is checked at each call.
func (s State) Current() *term.Term {
	if s.Term == nil || !s.Term.MayAct() {
		return nil
	}
	return s.Term
}

// Busy reports whether the controller is making a large change, as far as this Baton can see. Work that can wait pauses then.
func (s State) Busy() (busy bool) {
	if s.Term != nil {
		return s.Term.Busy()
	}
	if s.Session != nil {
		s.Session.ViewCache(func(c standby.Cache) { busy = c.Behind() })
	}
	return busy
}

// Published has the newest State. Only this package can change it.
type Published struct {
	changed process.Signal
	stopped chan struct{}

	mu    sync.Mutex
	state State
}

// NewPublished returns the state of a process that has not connected to ZooKeeper yet.
func NewPublished() *Published {
	return &Published{stopped: make(chan struct{}), state: State{Reason: "not connected to ZooKeeper yet"}}
}

// State returns the newest state.
func (p *Published) State() State {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state
}

// Standing implements session.Source.
func (p *Published) Standing() session.Standing { return p.State().Standing }

// Changed implements session.Source.
func (p *Published) Changed() <-chan struct{} { return p.changed.Changed() }

// Stopped is closed when the campaign has ended.
func (p *Published) Stopped() <-chan struct{} { return p.stopped }

// Await blocks until a state satisfies ok, and returns that state. With an error, it returns the last one.
func (p *Published) Await(ctx context.Context, ok func(State) bool) (found State, _ error) {
	err := process.Env{Stopped: p.stopped}.Await(ctx, p, func() bool {
		found = p.State()
		return ok(found)
	})
	return found, err
}

// AwaitView blocks until the role view satisfies ok.
func (p *Published) AwaitView(ctx context.Context, ok func(znode.RoleView) bool) error {
	_, err := p.Await(ctx, func(s State) bool { return s.Seen && ok(s.View) })
	return err
}

// update publishes a new state. The watch on the role's znodes changes the view, and the campaign everything else.
func (p *Published) update(change func(*State)) {
	p.mu.Lock()
	change(&p.state)
	p.state.Active = p.state.Term != nil
	p.mu.Unlock()
	p.changed.Notify()
}

// NotActive returns the error for a request that needs the active controller. It says who that is.
func (s State) NotActive(id int32) error { return s.Postpone(id, whereActive(id, s.View)) }

// Postpone takes the error of a request that has changed nothing. It marks it with admin.NotBegun if another Baton can take the request, or
// if a Baton is about to become active.
func (s State) Postpone(id int32, err error) error {
	var expected bool
	switch v := s.View; {
	case s.Session == nil || !s.Session.LeaseValid(): // the view is outdated, and nothing can be passed on
	case session.OtherBatonIsActive(v, id):
		expected = true
	case v.Controller == nil:
		expected = v.Hold == nil && session.WhyUnsafe(v) == ""
	default:
		expected = session.BatonIsActive(v) || s.ReplacedByBroker()
	}
	if expected {
		return admin.NotBegun(err)
	}
	return err
}

// HandsOver reports whether the active Baton has consented to a handover to a running Baton, which has not claimed the role yet.
func (s State) HandsOver() bool {
	h := s.View.Handover
	return h != nil && h.Consent == s.View.Epoch && session.IsMember(s.View, h.To)
}

func whereActive(id int32, v znode.RoleView) error {
	if session.OtherBatonIsActive(v, id) {
		if m := session.Member(v, v.Controller.BrokerID); m != nil && m.Host != "" {
			return admin.Unreachable("this Baton is not the active controller; connect to %s on %s", session.Holder(v), batons.Location(*m))
		}
		return admin.Unreachable("this Baton is not the active controller; connect to %s", session.Holder(v))
	}
	if v.Controller != nil && v.Controller.BrokerID == id {
		return admin.Unreachable("this Baton holds the role, but cannot act now: " +
			"ZooKeeper has not confirmed its session recently, or the claim is not complete; try again")
	}
	return admin.Unreachable("this Baton is not the active controller (%s); this command needs `baton takeover` first",
		session.Holder(v))
}
