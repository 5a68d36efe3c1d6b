package role

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"baton/controller"
	"baton/epoch"
	"baton/node/internal/process"
	"baton/node/internal/process/processtest"
	"baton/node/internal/session"
	"baton/zkstore"
	"baton/zkstore/znode"
)

// idleSession is a session that only ends.
type idleSession struct {
	session.Session
	done chan struct{}
}

func (s idleSession) Done() <-chan struct{} { return s.done }
func (idleSession) Timeout() time.Duration  { return 6 * time.Second }

func TestARequestThatMustNotBegin(t *testing.T) {
	for name, c := range map[string]struct {
		happens func(c *Campaign, s idleSession, giveUp func())
		want    error
	}{
		"its caller gives up while the campaign is busy": {func(_ *Campaign, _ idleSession, giveUp func()) { giveUp() }, context.Canceled},
		"its caller gives up as the campaign takes it": {func(c *Campaign, s idleSession, giveUp func()) {
			r := <-c.requests
			giveUp()
			r.serve(context.Background(), s)
		}, context.Canceled},
		"the campaign has another session": {func(c *Campaign, _ idleSession, _ func()) {
			(<-c.requests).serve(context.Background(), idleSession{})
		}, zkstore.ErrSession},
		"the session ends":  {func(_ *Campaign, s idleSession, _ func()) { close(s.done) }, zkstore.ErrSession},
		"the process stops": {func(c *Campaign, _ idleSession, _ func()) { close(c.Published.stopped) }, process.ErrStopping},
	} {
		synctest.Test(t, func(t *testing.T) {
			campaign, s := NewCampaign(Options{Published: NewPublished()}), idleSession{done: make(chan struct{})}
			ctx, giveUp := context.WithCancel(t.Context())
			defer giveUp()
			go c.happens(campaign, s, giveUp)
			err := campaign.ask(ctx, s, func(context.Context) error { return errors.New("it has begun") })
			if !errors.Is(err, c.want) || len(campaign.requests) > 0 {
				t.Errorf("%s: %v, and %d requests are queued", name, err, len(campaign.requests))
			}
		})
	}
}

// A request that waits for ZooKeeper does not hold up a stop.
func TestARequestEndsWithTheProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := NewCampaign(Options{Published: NewPublished()}), idleSession{}
		running, stop := context.WithTimeout(t.Context(), time.Second)
		defer stop()
		go func() { (<-c.requests).serve(running, s) }()
		if err := c.ask(t.Context(), s, func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }); err == nil {
			t.Error("no error")
		}
	})
}

// endingSession is a session that ends just after it has written a request for the role.
type endingSession struct {
	session.Session
	request znode.Handover
}

func (s *endingSession) PutHandover(_ context.Context, h znode.Handover) error {
	s.request = h
	return zkstore.ErrSession
}

// A Baton without a session cannot withdraw its request. If the request stayed, the role would move long after the command has failed.
func TestARequestForTheRoleEndsWithItsSession(t *testing.T) {
	c, s := NewCampaign(Options{Env: processtest.New(t).Env, Published: NewPublished()}), &endingSession{}
	if err := c.HandOver(t.Context(), s, processtest.ID+1, processtest.ID); !errors.Is(err, zkstore.ErrSession) || !s.request.Ephemeral {
		t.Errorf("the request is %+v, and the error is %v", s.request, err)
	}
}

// A write that hangs does not stop the campaign for as long as its caller is willing to wait.
func TestARequestHasATimeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s, began := NewCampaign(Options{Published: NewPublished()}), idleSession{}, time.Now()
		go func() { (<-c.requests).serve(t.Context(), s) }()
		err := c.ask(t.Context(), s, func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() })
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != 18*time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

// If only brokers know a higher controller epoch, the claims try larger and larger steps, and then back off.
func TestEpochsThatAreTooLow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b failures
		for step := epoch.Controller(10); step <= 10_000_000; step *= 10 {
			if b.epochTooLow(5, controller.ErrReclaim); b.above(znode.RoleView{}) != 5+step || time.Until(b.until) != raisePause {
				t.Errorf("step %d: %+v", step, b)
			}
		}
		floor := b.floor
		for _, pause := range []time.Duration{500 * time.Millisecond, time.Second} {
			if b.epochTooLow(5, controller.ErrReclaim); b.floor != floor || time.Until(b.until) != pause {
				t.Errorf("after the last step: %+v", b)
			}
		}
		if b.retry(); b != (failures{floor: floor}) {
			t.Errorf("after a takeover: %+v", b)
		}
		if b.epochTooLow(epoch.MaxController, controller.ErrReclaim); b.floor != epoch.MaxController {
			t.Errorf("at the highest epoch: %+v", b)
		}
		b.failed()
		if b.stable(); b.count != 0 || b.raises != 0 {
			t.Errorf("after a stable term: %+v", b)
		}
	})
}

// A claim after a migration that was rolled back exceeds the epoch of the KRaft controller, which brokers may have seen.
func TestEpochAfterARollback(t *testing.T) {
	v := view(func(v *znode.RoleView) {
		v.KRaft = &znode.Migration{ControllerID: 3000, ControllerEpoch: 50, MetadataEpoch: 50, Offset: 334}
	})
	for floor, want := range map[epoch.Controller]epoch.Controller{0: 50, 70: 70} {
		if got := (&failures{floor: floor}).above(v); got != want {
			t.Errorf("floor %d: %d, want %d", floor, got, want)
		}
	}
}

// These cases differ from those of TestNext in one fact.
func TestNextByASingleFact(t *testing.T) {
	const us, other = 2_000_001, 2_000_002
	free := func(v *znode.RoleView) { v.Controller = nil }
	ours := func(v *znode.RoleView) { v.Controller = baton(us, 11, "a") }
	offered := func(c *znode.Registration, h znode.Handover) func(*znode.RoleView) {
		return func(v *znode.RoleView) { v.Controller, v.Handover = c, &h }
	}
	own, theirs := baton(us, 11, "a"), baton(other, 12, "b")
	cut, away, failed := [obstacles]string{connections: "x"}, [obstacles]string{stuckReplica: "x"}, [obstacles]string{failedTerm: "x"}
	holder := ownState{holding: true, version: 5}
	for name, c := range map[string]struct {
		own    ownState
		change func(*znode.RoleView)
		want   step
	}{
		"brokers could not connect to it":   {ownState{mode: process.Active, whyNotLead: away}, nil, wait},
		"it has failed after a takeover":    {ownState{mode: process.Active, taken: true, whyNotLead: failed}, nil, takeBack},
		"untested, but the role stays free": {ownState{untested: true}, free, claim},
		"untested, but an operator asks":    {ownState{untested: true, leavesFreeRole: true, force: true}, free, claim},
		"untested, but a Baton has ended": {ownState{untested: true, leavesFreeRole: true, ended: 12},
			func(v *znode.RoleView) { v.Controller = theirs }, claim},
		"an observer is asked to take over":     {ownState{mode: process.Observe, force: true}, nil, claim},
		"an observer owns the znode":            {ownState{mode: process.Observe}, ours, claim},
		"cut off, but the offered role is free": {ownState{whyNotLead: cut}, offered(nil, znode.Handover{To: us, Consent: 5}), claim},
		"cut off, and its claim has succeeded":  {ownState{whyNotLead: cut}, offered(own, znode.Handover{To: us, Consent: 5}), claim},
		"the role is offered to a third one":    {ownState{}, offered(theirs, znode.Handover{To: 3, Consent: 5}), wait},
		"an old offer does not keep it free":    {ownState{}, offered(nil, znode.Handover{To: other, Consent: 4}), claim},
		"a request names the holder":            {holder, offered(own, znode.Handover{To: us}), keep},
		"the epoch has changed twice":           {ownState{holding: true, version: 3, raising: 5}, ours, resign},
		"another hold of the same operator": {ownState{holding: true, version: 5, cleared: &znode.Hold{Who: "x"}},
			func(v *znode.RoleView) { ours(v); v.Hold = &znode.Hold{Who: "x", When: time.Unix(1, 0)} }, release},
		"a migration is prepared after a takeover": {ownState{taken: true},
			func(v *znode.RoleView) {
				v.KRaft = &znode.Migration{ControllerID: -1, ControllerEpoch: -1, MetadataEpoch: -1, Offset: -1}
			}, wait},
	} {
		c.own.id, c.own.session, c.own.seen = us, 11, true
		if got, why := next(view(c.change), c.own); got != c.want {
			t.Errorf("%s: step %d (%s), want %d", name, got, why, c.want)
		}
	}
}
